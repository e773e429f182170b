{{- /* Creates no object. It rejects values that contradict each other, or that would break the running cluster. */}}

{{- $name := include "etcd-ts.name" . }}
{{- $replicas := int .Values.replicas }}
{{- if not .Values.image }}
  {{- fail "image is required, because no public registry has etcd-ts. Push it to yours, and pass --set image=REGISTRY/etcd:TAG" }}
{{- end }}
{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name)) }}
  {{- fail (printf "%s cannot name a StatefulSet and a Service. Set fullnameOverride to a DNS label that starts with a letter and has at most 52 characters" $name) }}
{{- end }}
{{- range $side, $tls := .Values.tls }}
  {{- if ne (eq $tls.source "secret") (not (empty $tls.secretName)) }}
    {{- fail (printf "tls.%s.source=secret and tls.%s.secretName must be set together" $side $side) }}
  {{- end }}
{{- end }}
{{- with .Values.tls.client }}
  {{- if and .issuerRef (ne .source "cert-manager") }}
    {{- fail "tls.client.issuerRef needs tls.client.source=cert-manager" }}
  {{- end }}
  {{- if not (or (and (ne .source "none") .requireCertificate) $.Values.auth.rootPassword.secretName $.Values.auth.allowAnonymous) }}
    {{- fail "every pod could read and change all keys. Require client certificates, set auth.rootPassword.secretName, or accept that with auth.allowAnonymous=true" }}
  {{- end }}
{{- end }}
{{- with .Values.backup }}
  {{- if and .claimName .url }}
    {{- fail "set only one of backup.claimName and backup.url" }}
  {{- end }}
  {{- if and .continuous (not (or .claimName .url)) }}
    {{- fail "backup.continuous needs backup.claimName or backup.url" }}
  {{- end }}
  {{- if and .restore (not (or .claimName .url)) }}
    {{- fail "backup.restore needs backup.claimName or backup.url" }}
  {{- end }}
{{- end }}

{{- /* The rest compares with the running StatefulSet, which `helm template` cannot see. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $container := first .spec.template.spec.containers }}
  {{- $env := dict }}
  {{- range $container.env }}
    {{- $_ := set $env .name (.value | default "") }}
  {{- end }}
  {{- $members := int .spec.replicas }}
  {{- with $env.ETCD_INITIAL_CLUSTER }}
    {{- $members = len (splitList "," .) }}
    {{- $old := splitList "," . | first }}
    {{- $new := include "etcd-ts.initialCluster" $ | splitList "," | first }}
    {{- if ne $old $new }}
      {{- fail (printf "the peer URLs would change from %s to %s, which splits the cluster. Keep tls.peer.source and clusterDomain as they were" $old $new) }}
    {{- end }}
  {{- end }}
  {{- if le (mul 2 (add $replicas $.Values.retiringPods)) $members }}
    {{- fail (printf "stopping %d of %d members at once would lose quorum for good. First upgrade with retiringPods=%d, then with retiringPods=0" (sub $members $replicas) $members (sub $members $replicas)) }}
  {{- end }}
  {{- /* A retiring member stays ready until it has been removed. */}}
  {{- $isRolledOut := and (eq (int .status.observedGeneration) (int .metadata.generation)) (eq (int .status.updatedReplicas) (int .spec.replicas)) }}
  {{- $hasRetired := and $isRolledOut (le (int .status.readyReplicas) $members) }}
  {{- if and (le (mul 2 (add $replicas $.Values.retiringPods)) (int .spec.replicas)) (not $hasRetired) }}
    {{- fail "the retiring pods are still members, and stopping them would lose quorum for good. Wait until `etcdctl member list` no longer shows them" }}
  {{- end }}
  {{- if and $.Values.backup.restore (not .spec.template.spec.initContainers) }}
    {{- fail "backup.restore is for a new release with empty volumes. Uninstall this one and delete its volumes first" }}
  {{- end }}
  {{- if hasKey $env "ETCD_ON_K8S" }}
    {{- if dig "lifecycle" "preStop" "" $container }}
      {{- fail "Bitnami's pods have a preStop hook, which removes each member when it stops. First upgrade that release with removeMemberOnContainerTermination=false" }}
    {{- end }}
    {{- if or (ne $replicas $members) $.Values.retiringPods }}
      {{- fail (printf "adopt Bitnami's release with replicas=%d, and resize it afterwards" $members) }}
    {{- end }}
    {{- if ne (hasPrefix "jwt" ($env.ETCD_AUTH_TOKEN | default "")) (not (empty $.Values.auth.jwtKey.secretName)) }}
      {{- fail "all members must issue the same kind of token. Set auth.jwtKey.secretName if, and only if, Bitnami's release uses JWTs" }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Helm deletes the objects of the previous chart that this one lacks. */}}
{{- range list .Values.auth.rootPassword.secretName .Values.auth.jwtKey.secretName | compact }}
  {{- $secret := lookup "v1" "Secret" $.Release.Namespace . }}
  {{- $annotations := dig "metadata" "annotations" dict $secret }}
  {{- $isOfRelease := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name }}
  {{- if and $.Chart.IsRoot $isOfRelease (ne (get $annotations "helm.sh/resource-policy") "keep") }}
    {{- fail (printf "Helm would delete the Secret %s, which belongs to the previous chart. First run: kubectl annotate secret %s helm.sh/resource-policy=keep" . .) }}
  {{- end }}
{{- end }}

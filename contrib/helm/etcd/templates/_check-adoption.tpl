{{/*
Checks of the upgrade from Bitnami's chart to this one. Helm replaces or deletes every object of that chart, so the
values must repeat what the release has. These templates take the same dict as those in _check-running.tpl.
*/}}

{{- define "etcd-ts.checkAdoption" -}}
{{- $values := .chart.Values }}
{{- $name := .set.metadata.name }}
{{- $namespace := .set.metadata.namespace }}
{{- $settings := include "etcd-ts.previousSettings" . | fromJson }}
{{- if .chart.Chart.IsRoot }}
  {{- range $kind := list "Deployment" "StatefulSet" "DaemonSet" }}
    {{- range (lookup "apps/v1" $kind $namespace "").items }}
      {{- $isOfRelease := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.chart.Release.Name }}
      {{- if and $isOfRelease (ne .metadata.uid $.set.metadata.uid) (ne (get .metadata.annotations "helm.sh/resource-policy") "keep") }}
        {{- fail (printf "Helm would delete the %s %s, which belongs to this release. If Bitnami's chart is a dependency of another chart, replace it there. Otherwise annotate that object with helm.sh/resource-policy=keep" $kind .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if dig "lifecycle" "preStop" "" .container }}
  {{- fail "Bitnami's pods have a preStop hook, which removes each member when it stops. First upgrade that release with removeMemberOnContainerTermination=false" }}
{{- end }}
{{- if or (ne (int $values.replicas) .members) $values.retiringPods }}
  {{- fail (printf "adopt Bitnami's release with replicas=%d, and resize it afterwards" .members) }}
{{- end }}
{{- if ne (hasPrefix "jwt" ($settings.ETCD_AUTH_TOKEN | default "")) (not (empty $values.auth.jwtKey.secretName)) }}
  {{- fail "all members must issue the same kind of token. Set auth.jwtKey.secretName if, and only if, Bitnami's release uses JWTs" }}
{{- end }}
{{- with regexFind "sign-method=(ES|HS|Ed)[^,]*" ($settings.ETCD_AUTH_TOKEN | default "") }}
  {{- fail (printf "the members would not start, because this chart signs JWTs with an RSA key, and the release has %s. First upgrade that release with auth.token.signMethod=RS256 and such a key" .) }}
{{- end }}
{{- include "etcd-ts.checkSecrets" .chart }}
{{- $dataDir := "" }}
{{- range .container.volumeMounts }}
  {{- if eq .name "data" }}{{ $dataDir = print .mountPath "/data" | clean }}{{ end }}
{{- end }}
{{- if or $settings.ETCD_WAL_DIR (ne ($settings.ETCD_DATA_DIR | default $dataDir | clean) (clean $dataDir)) }}
  {{- fail (printf "the members would not find their data, because it is not all in %s. Restore a snapshot into a new release" $dataDir) }}
{{- end }}
{{- with $settings.ETCD_LISTEN_CLIENT_URLS }}
  {{- if not (regexMatch ":2379(,|$)" .) }}
    {{- fail (printf "the members listen at %s, but in this chart they use port 2379. First upgrade that release with containerPorts.client=2379" .) }}
  {{- end }}
  {{- $hasTls := ne $values.tls.client.source "none" }}
  {{- /* A trusted CA alone makes etcd require certificates. */}}
  {{- $needsCertificate := or (eq (toString $settings.ETCD_CLIENT_CERT_AUTH) "true") (not (empty $settings.ETCD_TRUSTED_CA_FILE)) }}
  {{- if or (ne (hasPrefix "https" .) $hasTls) (and $hasTls (ne $needsCertificate $values.tls.client.requireCertificate)) }}
    {{- fail (printf "clients connect to %s %s a certificate. Set tls.client.source and tls.client.requireCertificate to match" . (ternary "with" "without" $needsCertificate)) }}
  {{- end }}
  {{- /* Clients cannot verify the certificates of --auto-tls, so they accept any other. */}}
  {{- $isVerified := or $needsCertificate (ne (toString $settings.ETCD_AUTO_TLS) "true") }}
  {{- if and $hasTls $isVerified (ne $values.tls.client.source "secret") (not $values.tls.client.issuerRef) }}
    {{- fail "the chart would create a new CA, which the clients do not trust. Copy the release's certificates into a Secret and set tls.client.source=secret, or name their issuer in tls.client.issuerRef" }}
  {{- end }}
{{- end }}
{{- if gt (int .members) 1 }}
  {{- if eq (toString $settings.ETCD_PEER_AUTO_TLS) "true" }}
    {{- fail "the peers have self-signed certificates (useAutoTLS), which a restarted member would reject. Restore a snapshot into a new release" }}
  {{- end }}
  {{- if not (has $values.tls.peer.source (list "secret" "none")) }}
    {{- fail "the chart would create a new CA, which the other members do not trust. Copy the peers' certificates into a Secret and set tls.peer.source=secret" }}
  {{- end }}
{{- end }}
{{- with lookup "v1" "PersistentVolumeClaim" $namespace (print $name "-snapshotter") }}
  {{- if ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .) "keep" }}
    {{- fail (printf "Helm would delete the claim %s with its snapshots. First run: kubectl annotate pvc %s helm.sh/resource-policy=keep" .metadata.name .metadata.name) }}
  {{- end }}
{{- end }}
{{- if and (lookup "batch/v1" "CronJob" $namespace (print $name "-snapshotter")) (not (or $values.backup.claimName $values.backup.url)) }}
  {{- fail (printf "the CronJob %s-snapshotter would be deleted, which ends the backups. Set backup.claimName or backup.url" $name) }}
{{- end }}
{{- include "etcd-ts.checkMonitoring" . }}

{{- $kept := include "etcd-ts.valuesOfPods" . | fromJson }}
{{- if eq (dig "podSecurityContext" "runAsUser" "" $kept | toString) "0" }}
  {{- fail "the release runs as root, and this chart's pods may not. Restore a snapshot into a new release" }}
{{- end }}
{{- $_ := set $kept "env" (pick $settings "ETCD_AUTO_COMPACTION_MODE" "ETCD_AUTO_COMPACTION_RETENTION" "ETCD_QUOTA_BACKEND_BYTES" "ETCD_MAX_REQUEST_BYTES" "ETCD_MAX_TXN_OPS" "ETCD_HEARTBEAT_INTERVAL" "ETCD_ELECTION_TIMEOUT" "ETCD_CIPHER_SUITES" "ETCD_TLS_MIN_VERSION" "ETCD_CLIENT_CRL_FILE" "ETCD_PEER_CRL_FILE" "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME" "ETCD_PEER_CERT_ALLOWED_HOSTNAME" "ETCD_PEER_CERT_ALLOWED_CN") }}
{{- $_ := set $kept "service" (include "etcd-ts.valuesOfService" . | fromJson) }}
{{- $_ := set $kept "networkPolicy" (include "etcd-ts.valuesOfPolicy" . | fromJson) }}
{{- $missing := dict }}
{{- range $name, $wanted := $kept }}
  {{- $given := get $values $name }}
  {{- /* Further entries of a map do no harm. Numbers are compared as JSON, because their types differ. */}}
  {{- if kindIs "map" $wanted }}
    {{- $given = $given | default dict }}
    {{- range $key, $value := $wanted }}
      {{- $own := get $given $key }}
      {{- if ne (toJson $own | trimAll "\"") (toJson $value | trimAll "\"") }}
        {{- $_ := set $missing $name (set (get $missing $name | default dict) $key $value) }}
      {{- end }}
    {{- end }}
  {{- else if ne (toJson $given) (toJson $wanted) }}
    {{- $_ := set $missing $name $wanted }}
  {{- end }}
{{- end }}
{{- with $missing }}
  {{- fail (printf "the adoption would change the release's Service, NetworkPolicy or pods. Add these values, and change them afterwards if you wish:\n%s\n" (toYaml .)) }}
{{- end }}
{{- end -}}

{{/* Bitnami's chart lets a Secret's entries have any names. One that does not exist yet may come with a parent chart. */}}
{{- define "etcd-ts.checkSecrets" -}}
{{- $needs := list }}
{{- range list .Values.auth.rootPassword .Values.auth.jwtKey }}
  {{- $needs = append $needs (list .secretName .key) }}
{{- end }}
{{- range .Values.tls }}
  {{- $needs = append $needs (list .secretName "tls.crt" "tls.key" "ca.crt") }}
{{- end }}
{{- range $need := $needs }}
  {{- with and (first $need) (lookup "v1" "Secret" $.Release.Namespace (first $need)).data }}
    {{- $entries := keys . | sortAlpha }}
    {{- range rest $need }}
      {{- if not (has . $entries) }}
        {{- fail (printf "the pods need the entry %s of the Secret %s, which has only %s" . (first $need) (join ", " $entries)) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The PodMonitor is in another namespace by default, which Helm may be unable to read. The annotation comes with it. */}}
{{- define "etcd-ts.checkMonitoring" -}}
{{- $values := .chart.Values }}
{{- $objects := dict }}
{{- range list "PodMonitor" "PrometheusRule" }}
  {{- if $.chart.Capabilities.APIVersions.Has (print "monitoring.coreos.com/v1/" .) }}
    {{- $_ := set $objects . (lookup "monitoring.coreos.com/v1" . $.set.metadata.namespace $.set.metadata.name) }}
  {{- end }}
{{- end }}
{{- $losesAnnotation := and (eq (dig "spec" "template" "metadata" "annotations" "prometheus.io/scrape" "" .set) "true") (not (hasKey ($values.podAnnotations | default dict) "prometheus.io/scrape")) }}
{{- if and (or $objects.PodMonitor $losesAnnotation) (not $values.monitoring.serviceMonitor) }}
  {{- fail "the release's PodMonitor and scrape annotations would be deleted, which ends the monitoring. Set monitoring.serviceMonitor=true. If it has no PodMonitor, you can instead set the podAnnotations prometheus.io/scrape=true and prometheus.io/port=2381" }}
{{- end }}
{{- if and $objects.PrometheusRule (not $values.monitoring.alerts) }}
  {{- fail (printf "the PrometheusRule %s would be deleted, which ends the alerts. Copy the rules that you still need to another object, and set monitoring.alerts=true" .set.metadata.name) }}
{{- end }}
{{- end -}}

{{/* The next three templates print, as JSON, the values that keep an object as it is. */}}

{{- define "etcd-ts.valuesOfPods" -}}
{{- $pod := .set.spec.template }}
{{- $kept := pick $pod.spec "nodeSelector" "tolerations" "priorityClassName" }}
{{- $affinity := dict }}
{{- range $kind, $rules := $pod.spec.affinity }}
  {{- /* The value `spread` takes the place of Bitnami's default, which prefers separate nodes. */}}
  {{- if and $rules (or (ne $kind "podAntiAffinity") $rules.requiredDuringSchedulingIgnoredDuringExecution) }}
    {{- $_ := set $affinity $kind $rules }}
  {{- end }}
{{- end }}
{{- /* Only their owner can read the members' files. */}}
{{- $ids := pick ($pod.spec.securityContext | default dict) "runAsUser" "fsGroup" }}
{{- range $name, $id := pick (.container.securityContext | default dict) "runAsUser" }}
  {{- $_ := set $ids $name $id }}
{{- end }}
{{- $annotations := dict }}
{{- range $name, $value := $pod.metadata.annotations }}
  {{- if not (regexMatch "^(checksum|prometheus.io|kubectl.kubernetes.io)/" $name) }}
    {{- $_ := set $annotations $name $value }}
  {{- end }}
{{- end }}
{{- $labels := dict }}
{{- range $name, $value := $pod.metadata.labels }}
  {{- if not (or (hasKey $.set.spec.selector.matchLabels $name) (regexMatch "^(helm.sh/chart|app.kubernetes.io/(managed-by|version|component))$" $name)) }}
    {{- $_ := set $labels $name $value }}
  {{- end }}
{{- end }}
{{- merge $kept (dict "affinity" $affinity "podSecurityContext" $ids "podLabels" $labels "podAnnotations" $annotations) | toJson }}
{{- end -}}

{{- define "etcd-ts.valuesOfService" -}}
{{- $kept := dict }}
{{- with lookup "v1" "Service" .set.metadata.namespace .set.metadata.name }}
  {{- if ne .spec.type "ClusterIP" }}
    {{- $_ := set $kept "type" .spec.type }}
  {{- end }}
  {{- range .spec.ports }}
    {{- if and (not $kept.port) (has (toString .targetPort) (list "client" "2379")) }}
      {{- $kept = merge $kept (pick . "port" "nodePort") }}
    {{- end }}
  {{- end }}
  {{- with omit (.metadata.annotations | default dict) "meta.helm.sh/release-name" "meta.helm.sh/release-namespace" "kubectl.kubernetes.io/last-applied-configuration" }}
    {{- $_ := set $kept "annotations" . }}
  {{- end }}
  {{- $extra := pick .spec "externalIPs" "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges" "sessionAffinityConfig" }}
  {{- $spec := .spec }}
  {{- range $field, $value := dict "externalTrafficPolicy" "Local" "sessionAffinity" "ClientIP" "clusterIP" "None" }}
    {{- if eq (get $spec $field) $value }}
      {{- $_ := set $extra $field $value }}
    {{- end }}
  {{- end }}
  {{- with $extra }}
    {{- $_ := set $kept "extraSpec" . }}
  {{- end }}
{{- end }}
{{- toJson $kept }}
{{- end -}}

{{- define "etcd-ts.valuesOfPolicy" -}}
{{- $kept := dict }}
{{- with (lookup "networking.k8s.io/v1" "NetworkPolicy" .set.metadata.namespace .set.metadata.name).spec }}
  {{- /* The Go etcd serves its metrics on the client port, and may have another port for them. */}}
  {{- $clientPorts := list "2379" "client" }}
  {{- $metricsUrl := (include "etcd-ts.previousSettings" $ | fromJson).ETCD_LISTEN_METRICS_URLS | default "" }}
  {{- $metricsPorts := concat $clientPorts (list "metrics" (regexFind "[0-9]+$" $metricsUrl)) }}
  {{- $policy := . }}
  {{- range $name, $ports := dict "clientsFrom" $clientPorts "metricsFrom" $metricsPorts }}
    {{- $from := list }}
    {{- $isOpen := false }}
    {{- range $policy.ingress }}
      {{- $applies := empty .ports }}
      {{- range .ports }}
        {{- $applies = or $applies (has (toString .port) $ports) }}
      {{- end }}
      {{- if $applies }}
        {{- $from = concat $from (.from | default list) }}
        {{- $isOpen = or $isOpen (empty .from) }}
      {{- end }}
    {{- end }}
    {{- if not $isOpen }}
      {{- $_ := set $kept $name ($from | default (list (dict "podSelector" $policy.podSelector))) }}
    {{- end }}
  {{- end }}
  {{- /* The rule {} allows everything, which must stay so in a namespace that denies egress by default. */}}
  {{- $hasOthers := gt (len (lookup "networking.k8s.io/v1" "NetworkPolicy" $.set.metadata.namespace "").items) 1 }}
  {{- if and .egress (or $hasOthers (not (has dict .egress))) }}
    {{- $_ := set $kept "egress" .egress }}
  {{- end }}
{{- else }}
  {{- /* Policies add up, so this chart's policy would open what another one has closed. */}}
  {{- if (lookup "networking.k8s.io/v1" "NetworkPolicy" .set.metadata.namespace "").items }}
    {{- $kept = dict "enabled" false }}
  {{- end }}
{{- end }}
{{- toJson $kept }}
{{- end -}}

{{/*
Checks of an upgrade against the running StatefulSet. Each takes a dict of the chart's context, the StatefulSet, its
container, that container's variables, and the number of listed members.
*/}}

{{/* Helm changes the Services before the API server rejects a change of the StatefulSet, so that must be foreseen. */}}
{{- define "etcd-ts.checkIdentity" -}}
{{- $values := .chart.Values }}
{{- $spec := .set.spec }}
{{- with .env.ETCD_INITIAL_CLUSTER }}
  {{- $old := splitList "," . | first }}
  {{- $new := include "etcd-ts.initialCluster" $.chart | splitList "," | first }}
  {{- if ne $old $new }}
    {{- fail (printf "the peer URLs would change from %s to %s, which splits the cluster. Keep tls.peer.source and clusterDomain as they were" $old $new) }}
  {{- end }}
{{- end }}
{{- if not (deepEqual $spec.selector.matchLabels (include "etcd-ts.selector" .chart | fromYaml)) }}
  {{- fail (printf "a StatefulSet cannot change its selector, and the Services would lose their pods. Set selectorLabels: %s" (toJson $spec.selector.matchLabels)) }}
{{- end }}
{{- $claims := $spec.volumeClaimTemplates | default list }}
{{- $hasLayout := and (eq (len $claims) 1) (eq (first $claims).metadata.name "data") (eq $spec.serviceName (print .set.metadata.name "-headless")) }}
{{- if not (and $hasLayout (eq $spec.podManagementPolicy "Parallel")) }}
  {{- fail "this StatefulSet cannot be upgraded in place, because it needs one claim template named data, its own headless Service and podManagementPolicy=Parallel. Restore a snapshot into a new release" }}
{{- end }}
{{- $claim := (first $claims).spec }}
{{- if ne ($claim.storageClassName | default "") ($values.storage.className | default "" | trimPrefix "-") }}
  {{- fail (printf "a StatefulSet cannot change its StorageClass. Set storage.className=%q" ($claim.storageClassName | default "")) }}
{{- end }}
{{- if ne (include "etcd-ts.bytes" $claim.resources.requests.storage) (include "etcd-ts.bytes" $values.storage.size) }}
  {{- fail (printf "a StatefulSet cannot change the size of its volumes. Set storage.size=%s, or follow docs/helm.md#growing-the-volumes" $claim.resources.requests.storage) }}
{{- end }}
{{- if and $values.backup.restore (not (include "etcd-ts.hasStep" (list .set "restore"))) }}
  {{- fail "backup.restore is for a new release with empty volumes. Follow docs/helm-recovery.md#restore" }}
{{- end }}
{{- end -}}

{{/* Takes a StatefulSet and a name, and prints something if its pods have that init container. */}}
{{- define "etcd-ts.hasStep" -}}
{{- range (first .).spec.template.spec.initContainers }}{{ if eq .name (last $) }}true{{ end }}{{ end }}
{{- end -}}

{{/* Takes a quantity. The API server stores 1.5Gi as 1536Mi. */}}
{{- define "etcd-ts.bytes" -}}
{{- $number := regexFind "^[0-9.]+" . }}
{{- $unit := trimPrefix $number . | upper }}
{{- $bytes := float64 $number }}
{{- range until (get (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5) (trunc 1 $unit) | default 0) }}
  {{- $bytes = mulf $bytes (hasSuffix "I" $unit | ternary 1024 1000) }}
{{- end }}
{{- hasSuffix "m" . | ternary (float64 $number | mulf 0.001) $bytes | printf "%.0f" }}
{{- end -}}

{{/* `etcdctl check rollout` applies the same rules where this template is not rendered. */}}
{{- define "etcd-ts.checkQuorum" -}}
{{- $values := .chart.Values }}
{{- $name := .set.metadata.name }}
{{- $replicas := int $values.replicas }}
{{- $pods := add $replicas $values.retiringPods }}
{{- /*
During a resize, the StatefulSet's list is ahead of the cluster, so the ready pods tell how many members there can be.
A retiring member is on no list, but stays ready until it has been removed.
*/}}
{{- $members := 0 }}
{{- $first := dig "spec" "ordinals" "start" 0 .set | int }}
{{- $ready := list }}
{{- /*
The StatefulSet's status spares the permission to read pods in two states, so that a user who can start a rollout can take
it back. Either every pod is ready and updated, which a terminating one is not. Or a rollout waits for one pod, which is
then the last that it has reached.
*/}}
{{- $status := .set.status | default dict }}
{{- $size := int .set.spec.replicas }}
{{- $updated := int $status.updatedReplicas }}
{{- $unready := sub $size (int $status.readyReplicas) }}
{{- $isObserved := and (eq (int $status.observedGeneration) (int .set.metadata.generation)) (le (int $status.replicas) $size) }}
{{- $isSettled := and $isObserved (eq $unready 0) (eq $updated $size) }}
{{- $isUnderway := and (eq .set.spec.updateStrategy.type "RollingUpdate") (ne (toString $status.currentRevision) (toString $status.updateRevision)) }}
{{- $isWaiting := and $isObserved $isUnderway (le $unready 1) (eq $pods $size) (not $values.survivor) }}
{{- range $i := untilStep $first (add $first $size | int) 1 }}
  {{- $isAwaited := and (eq $unready 1) (eq $i (sub (add $first $size) (max $updated 1))) }}
  {{- $pod := dict "metadata" dict "spec" $.set.spec.template.spec "status" (dict "conditions" (list (dict "type" "Ready" "status" (ternary "False" "True" $isAwaited)))) }}
  {{- if not (or $isSettled $isWaiting) }}
    {{- $pod = lookup "v1" "Pod" $.set.metadata.namespace (printf "%s-%d" $name $i) }}
  {{- end }}
  {{- range dig "status" "conditions" list $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}
      {{- $ready = append $ready $i }}
      {{- $members = max $members (add1 $i) }}
      {{- range (first $pod.spec.containers).env }}
        {{- if eq .name "ETCD_INITIAL_CLUSTER" }}
          {{- $members = max $members (.value | default "" | splitList "," | len) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $members = $members | default (max .members .set.spec.replicas) }}

{{- /* Before version 0.11.0 of the chart, a survivor had a flag instead of a step. */}}
{{- if or (include "etcd-ts.hasStep" (list .set "recover")) (has "--force-new-cluster=$(IS_RECOVERING)" (.container.args | default list)) }}
  {{- $survivor := printf "%s-%d" $name $first }}
  {{- if $values.retiringPods }}
    {{- fail "a retiring pod cannot join the survivor. Complete the recovery with retiringPods=0, and shrink the cluster afterwards" }}
  {{- end }}
  {{- $isKept := empty $values.survivor | ternary (lt $first $pods) (eq (toString $values.survivor) $survivor) }}
  {{- if and $ready (not $isKept) }}
    {{- fail (printf "the cluster has continued with the data of %s, and this upgrade would stop that pod" $survivor) }}
  {{- end }}
{{- else if $values.survivor }}
  {{- with $ready }}
    {{- fail (printf "survivor is for a cluster that has lost quorum, but %s-%d is ready" $name (first .)) }}
  {{- end }}
{{- else }}
  {{- if le (mul 2 $pods) $members }}
    {{- if and (gt (int .set.spec.replicas) .members) (ge $pods .members) }}
      {{- fail "the retiring pods are still members, and stopping them would lose quorum for good. Wait until `etcdctl member list` no longer shows them" }}
    {{- end }}
    {{- fail (printf "stopping %d of %d members at once would lose quorum for good. First upgrade with retiringPods=%d, then with retiringPods=0" (sub $members $replicas) $members (sub $members $replicas)) }}
  {{- end }}

  {{- /* Kubernetes restarts the pods from the last to the first, and waits only for those that it has restarted. */}}
  {{- $running := 0 }}
  {{- $restartedFirst := 0 }}
  {{- $down := list }}
  {{- range $i := until (min $members $pods | int) | reverse }}
    {{- if has $i $ready }}
      {{- $running = add1 $running }}
    {{- else if $running }}
      {{- $down = prepend $down (printf "%s-%d" $name $i) }}
    {{- else }}
      {{- $restartedFirst = add1 $restartedFirst }}
    {{- end }}
  {{- end }}
  {{- $quorum := div $members 2 | add1 }}
  {{- $checksum := dig "metadata" "annotations" "etcd-ts/pod-checksum" "" .set }}
  {{- $isRolling := and (ne (toString $values.updateStrategy) "OnDelete") (or (eq .set.spec.updateStrategy.type "OnDelete") (ne $checksum (include "etcd-ts.memberPod" .chart | sha256sum))) }}
  {{- if lt (len $ready) $quorum }}
    {{- /* There is no quorum to lose, and the upgrade may be the repair. */}}
  {{- else if lt $running $quorum }}
    {{- fail (printf "only %d of the members that stay are ready, and the quorum is %d. Repair the others before you shrink the cluster" $running $quorum) }}
  {{- else if and $isRolling $down (le (add $running $restartedFirst) $quorum) }}
    {{- fail (printf "%s is not ready, so restarting another member would lose quorum. Repair it first. If this upgrade is the repair, follow docs/helm-recovery.md#while-a-member-is-down" (first $down)) }}
  {{- end }}
{{- end }}
{{- end -}}

{{/*
Takes the chart's context, and prints something if the release began with version 0.1.0 of the chart and has not set
rolloutCheck. That version needed no Job, so the deployer's role may not cover one, and no rollback would work.
*/}}
{{- define "etcd-ts.predatesCheckJob" -}}
{{- if not (kindIs "bool" .Values.rolloutCheck) }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "etcd-ts.name" .) }}
    {{- $annotations := .metadata.annotations | default dict }}
    {{- $isOurs := has "--auto-join" ((first .spec.template.spec.containers).args | default list) }}
    {{- if or (hasKey $annotations "etcd-ts/predates-check-job") (and $isOurs (not (hasKey $annotations "etcd-ts/pod-checksum"))) }}true{{ end }}
  {{- end }}
{{- end }}
{{- end -}}

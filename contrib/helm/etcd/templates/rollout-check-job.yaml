{{- /*
`helm rollback` and Argo CD apply manifests without the checks of _check-running.tpl. They do run hooks, so this Job
asks the members whether the cluster survives the change to this revision. Argo CD also runs it before the first sync,
so it needs no other object of the chart. It also runs before an upgrade that stops pods, because only the members
know whether an earlier shrink has completed.
*/}}
{{- if and (ne (toString .Values.rolloutCheck) "false") (not (include "etcd-ts.predatesCheckJob" .)) }}
{{- $name := include "etcd-ts.name" . }}
{{- $pods := add .Values.replicas .Values.retiringPods }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isChecked := and $running (ge $pods (int $running.spec.replicas)) }}
{{- $kind := eq (toString .Values.updateStrategy) "OnDelete" | ternary "on-delete" "rolling" }}
{{- if .Values.survivor }}
  {{- $kind = "force-new-cluster" }}
{{- else if .Values.backup.restore }}
  {{- $kind = "restore" }}
{{- end }}
{{- $jobs := list (dict "name" "check" "kind" $kind "hooks" (empty $isChecked | ternary "pre-upgrade,pre-rollback" "pre-rollback")) }}
{{- /* A survivor is the choice for one outage, so a rollback needs a stricter check. A Job cannot tell which hook runs it. */}}
{{- if .Values.survivor }}
  {{- $jobs = append $jobs (dict "name" "survivor" "kind" "force-again" "hooks" "pre-rollback") }}
{{- end }}
{{- range $jobs }}
{{- $spec := include "etcd-ts.checkJob" (list $ .kind) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd-ts.hookName" (list $ .name $spec) }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
    app.kubernetes.io/component: check
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec: {{- $spec | nindent 2 }}
{{- end }}
{{- end }}

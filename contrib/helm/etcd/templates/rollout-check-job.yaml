{{- /*
`helm rollback` and Argo CD apply manifests without the checks of _check-running.tpl. They do run hooks, so this Job
asks the members whether the cluster survives the change to this revision. Argo CD also runs it before the first sync,
so it needs no other object of the chart. It also runs before an upgrade that stops pods, because only the members
know whether an earlier shrink has completed.
*/}}
{{- if ne (toString .Values.rolloutCheck) "false" }}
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
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .name }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Argo CD would wait forever for a pod that cannot be scheduled, or whose image does not exist.
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels:
        {{- $labels := include "etcd-ts.jobPodLabels" (list $ "check") | fromYaml }}
        {{- /* A sidecar would keep the Job from completing. */}}
        {{- set $labels "sidecar.istio.io/inject" "false" | toYaml | nindent 8 }}
    spec:
      {{- include "etcd-ts.pod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: check
          {{- include "etcd-ts.jobContainer" $ | nindent 10 }}
          command: [etcdctl, check, rollout]
          args:
            - http://{{ $name }}-%d.{{ include "etcd-ts.domain" $ }}.:2381
            - {{ quote $pods }}
            - {{ .kind }}
            {{- with $.Values.survivor }}
            - {{ splitList "-" . | last | quote }}
            {{- end }}
{{- end }}
{{- end }}

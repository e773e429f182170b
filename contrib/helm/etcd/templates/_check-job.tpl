{{/* The spec of a Job that runs `etcdctl check rollout`. Takes the chart's context, and the kind of the rollout. */}}

{{- define "etcd-ts.checkJob" -}}
{{- $chart := first . -}}
backoffLimit: 0
# Argo CD would wait forever for a pod that cannot be scheduled, or whose image does not exist.
activeDeadlineSeconds: 240
ttlSecondsAfterFinished: 600
template:
  metadata:
    labels:
      {{- $labels := include "etcd-ts.jobPodLabels" (list $chart "check") | fromYaml }}
      {{- /* A sidecar would keep the Job from completing. */}}
      {{- set $labels "sidecar.istio.io/inject" "false" | toYaml | nindent 6 }}
  spec:
    {{- include "etcd-ts.pod" $chart | nindent 4 }}
    restartPolicy: Never
    containers:
      - name: check
        {{- include "etcd-ts.jobContainer" $chart | nindent 8 }}
        command: [etcdctl, check, rollout]
        args:
          - http://{{ include "etcd-ts.name" $chart }}-%d.{{ include "etcd-ts.domain" $chart }}.:2381
          - {{ add $chart.Values.replicas $chart.Values.retiringPods | quote }}
          - {{ last . }}
          {{- with $chart.Values.survivor }}
          - {{ splitList "-" . | last | quote }}
          {{- end }}
{{- end -}}

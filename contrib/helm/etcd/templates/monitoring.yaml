{{- $name := include "etcd-ts.name" . }}
{{- /* The alerts treat a job as one cluster, so each release needs a job name of its own. */}}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- $labels := merge (include "etcd-ts.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "etcd-ts.headlessLabels" . | nindent 6 }}
  endpoints:
    - port: metrics
      relabelings:
        - {targetLabel: job, replacement: {{ quote $job }}}
        # A pod's address changes with every restart, and its name does not.
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec: {{- .Files.Get "files/alerts.yml" | replace `job="etcd"` (printf "job=%q" $job) | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  etcd-ts.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}

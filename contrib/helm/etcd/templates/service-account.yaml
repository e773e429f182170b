{{- /* It has no permissions. Kubernetes would keep the account of an adopted StatefulSet even if the chart named none. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "etcd-ts.name" . }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false

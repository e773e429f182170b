{{/* The pod template of the Jobs that run `etcdctl check formed`. They call only the API server. */}}

{{- define "etcd-ts.formedPod" -}}
{{- $name := include "etcd-ts.name" . -}}
metadata:
  labels: {{- include "etcd-ts.jobPodLabels" (list . "formed") | nindent 4 }}
spec:
  serviceAccountName: {{ $name }}-formed
  {{- include "etcd-ts.pod" . | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: formed
      {{- include "etcd-ts.jobContainer" . | nindent 6 }}
      command: [etcdctl, check, formed]
      args: {{ list "/etc/etcd/api" .Release.Namespace $name (print $name "-formed") | toJson }}
      env:
        - name: RECORD_OWNERS
          value: /apis/apps/v1/namespaces/{{ .Release.Namespace }}/statefulsets/{{ $name }},/api/v1/namespaces/{{ .Release.Namespace }}/serviceaccounts/{{ $name }}
      volumeMounts:
        - {name: api, mountPath: /etc/etcd/api, readOnly: true}
  volumes:
    - name: api
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
{{- end -}}

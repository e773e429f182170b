{{/* The spec of the Job that runs `etcdctl check formed`. It calls only the API server. */}}

{{- define "etcd-ts.formedJob" -}}
{{- $name := include "etcd-ts.name" . -}}
template:
  metadata:
    labels:
      {{- /* A sidecar would keep the Job from completing. */}}
      {{- set (include "etcd-ts.jobPodLabels" (list . "formed") | fromYaml) "sidecar.istio.io/inject" "false" | toYaml | nindent 6 }}
  spec:
    serviceAccountName: {{ $name }}-formed
    {{- include "etcd-ts.pod" . | nindent 4 }}
    restartPolicy: OnFailure
    containers:
      - name: formed
        {{- include "etcd-ts.jobContainer" . | nindent 8 }}
        command: [etcdctl, check, formed]
        args: {{ list "/etc/etcd/api" .Release.Namespace $name (print $name "-formed") | toJson }}
        volumeMounts:
          - {name: api, mountPath: /etc/etcd/api, readOnly: true}
    volumes:
      - name: api
        projected:
          sources:
            - serviceAccountToken: {path: token}
            - configMap: {name: kube-root-ca.crt}
{{- end -}}

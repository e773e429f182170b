{{- if .Values.auth.rootPassword.secretName }}
{{- $hasTls := ne .Values.tls.client.source "none" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd-ts.name" . }}-auth
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    metadata:
      labels: {{- include "etcd-ts.jobPodLabels" (list . "auth") | nindent 8 }}
    spec:
      serviceAccountName: {{ include "etcd-ts.name" . }}
      {{- include "etcd-ts.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: auth
          {{- include "etcd-ts.container" . | nindent 10 }}
          command: [etcdctl, auth, enable]
          args:
            - --root-password-file=/etc/etcd/password/{{ .Values.auth.rootPassword.key }}
            - --dial-timeout=2m
            - --command-timeout=2m
          env:
            - name: ETCDCTL_ENDPOINTS
              value: {{ include "etcd-ts.scheme" .Values.tls.client }}://{{ include "etcd-ts.serviceHost" . }}:{{ include "etcd-ts.servicePort" . }}
            {{- include "etcd-ts.etcdctlTls" . | nindent 12 }}
          volumeMounts:
            - {name: password, mountPath: /etc/etcd/password, readOnly: true}
            {{- if $hasTls }}
            - {name: server, mountPath: /etc/etcd/server, readOnly: true}
            {{- end }}
      volumes:
        - name: password
          secret: {secretName: {{ quote .Values.auth.rootPassword.secretName }}}
        {{- if $hasTls }}
        - name: server
          secret: {secretName: {{ include "etcd-ts.serverSecret" . | quote }}}
        {{- end }}
{{- end }}

{{- /*
The members enable authentication themselves before they serve. This Job makes Helm wait for that, and fails if the
Secret no longer has root's password.
*/}}
{{- if .Values.auth.rootPassword.secretName }}
{{- $hook := include "etcd-ts.authJob" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd-ts.hookName" (list . "auth" $hook) }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
    app.kubernetes.io/component: auth
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  ttlSecondsAfterFinished: 86400
  {{- $hook | nindent 2 }}
{{- end }}

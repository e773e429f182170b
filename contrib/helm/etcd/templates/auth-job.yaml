{{- if .Values.auth.rootPassword.secretName }}
{{- $name := include "etcd-ts.name" . }}
{{- $hook := include "etcd-ts.authJob" (list . "2m") }}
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

{{- /*
Helm does not run that hook if it times out while it waits for the members. They would start later, and accept anyone.
So until one is ready, a Job that is no hook waits for them. A Job can neither change nor run again, as it must
after a restore, so its name follows its spec and the revision.
*/}}
{{- $needsCertificate := and (ne .Values.tls.client.source "none") .Values.tls.client.requireCertificate }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $ready := dig "status" "readyReplicas" 0 $running }}
{{- if not (or $needsCertificate $ready) }}
{{- $spec := include "etcd-ts.authJob" (list . "480h") }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd-ts.jobName" (list (print $name "-auth") (print $spec .Release.Revision)) }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
    app.kubernetes.io/component: auth
spec: {{- $spec | nindent 2 }}
{{- end }}

{{- /*
If an upgrade stops requiring certificates, the first restarted member would serve the data to anyone. So the password
is set before that, with the certificate that the running members have. Helm also rolls back to a revision whose
upgrade failed in this Job, so the Job runs then too. If that upgrade succeeded, the members may have no TLS any more.
*/}}
{{- $pod := dig "spec" "template" "spec" dict $running }}
{{- range $pod.volumes }}
{{- if and (eq .name "server") (not $needsCertificate) (has "--client-cert-auth" ((first $pod.containers).args | default list)) }}
{{- $values := deepCopy $.Values }}
{{- $_ := set $values.tls "client" (dict "source" "secret" "secretName" .secret.secretName "requireCertificate" true) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-auth-first
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
    app.kubernetes.io/component: auth
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    # It runs after the Job that may reject the change.
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{- include "etcd-ts.authJob" (list (dict "Values" $values "Release" $.Release "mayLackTls" (eq $.Values.tls.client.source "none")) "2m") | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

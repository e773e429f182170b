{{- range $side, $certificates := include "etcd-ts.certificates" . | fromYaml }}
{{- $tls := get $.Values.tls $side }}
{{- if eq $tls.source "cert-manager" }}
{{- $caName := printf "%s-%s-ca" (include "etcd-ts.name" $) $side }}
{{- if not $tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $caName }}-self-signed
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $caName }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
spec:
  secretName: {{ $caName }}
  commonName: {{ $caName }}
  isCA: true
  duration: 87600h
  # With the same key, certificates stay valid when the CA's own certificate is renewed.
  privateKey: {rotationPolicy: Never}
  issuerRef: {name: {{ $caName }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $caName }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
spec:
  ca: {secretName: {{ $caName }}}
{{- end }}
{{- range $certificates }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .secret }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
spec:
  secretName: {{ .secret }}
  commonName: {{ .commonName }}
  {{- with .dnsNames }}
  dnsNames: {{ toJson . }}
  {{- end }}
  {{- with .ipAddresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  # The alerts warn 30 days before a certificate expires, which is when the default of 90 days would be renewed.
  duration: 8760h
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: {{ $tls.issuerRef | default (dict "name" $caName) | toJson }}
{{- end }}
{{- end }}
{{- end }}

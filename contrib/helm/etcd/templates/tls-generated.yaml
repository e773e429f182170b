{{- /*
Creates each CA and certificate unless its Secret exists. The Secrets outlive the release, as its volumes do. A
certificate whose Secret has been deleted is issued again by the same CA.
*/}}
{{- $days := 3650 }}
{{- range $side, $certificates := include "etcd-ts.certificates" . | fromYaml }}
{{- if eq (get $.Values.tls $side).source "generated" }}
  {{- $caName := printf "%s-%s-ca" (include "etcd-ts.name" $) $side }}
  {{- $caData := (lookup "v1" "Secret" $.Release.Namespace $caName).data }}
  {{- if not $caData }}
    {{- $new := genCA $caName $days }}
    {{- $caData = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
  {{- end }}
  {{- $caCert := get $caData "tls.crt" }}
  {{- $secrets := dict $caName $caData }}
  {{- range $certificates }}
    {{- $data := (lookup "v1" "Secret" $.Release.Namespace .secret).data }}
    {{- if not $data }}
      {{- $ca := buildCustomCert $caCert (get $caData "tls.key") }}
      {{- $new := genSignedCert .commonName nil .dnsNames $days $ca }}
      {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) "ca.crt" $caCert }}
    {{- else if ne (get $data "ca.crt") $caCert }}
      {{- fail (printf "the Secret %s is not from the CA in the Secret %s. Restore that Secret, or use tls.%s.source=secret" .secret $caName $side) }}
    {{- end }}
    {{- $_ := set $secrets .secret $data }}
  {{- end }}
  {{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data: {{ toJson $data }}
  {{- end }}
{{- end }}
{{- end }}

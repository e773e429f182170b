{{- /*
Creates each CA and certificate unless its Secret exists. The Secrets outlive the release, as its volumes do. A
certificate is issued again by the same CA if its Secret has been deleted, or if it lacks one of the release's names.
Helm cannot read IP addresses from a certificate, so an annotation lists them.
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
  {{- $addresses := dict }}
  {{- range $certificates }}
    {{- $secret := lookup "v1" "Secret" $.Release.Namespace .secret }}
    {{- $data := $secret.data }}
    {{- $_ := set $addresses .secret (join "," .ipAddresses) }}
    {{- $hasAddresses := eq (dig "metadata" "annotations" "etcd-ts/ip-addresses" "" $secret) (get $addresses .secret) }}
    {{- if and $data (ne (get $data "ca.crt") $caCert) }}
      {{- fail (printf "the Secret %s is not from the CA in the Secret %s. Restore that Secret, or use tls.%s.source=secret" .secret $caName $side) }}
    {{- end }}
    {{- if or (not $data) (not $hasAddresses) (include "etcd-ts.missingNames" (list (get $data "tls.crt") .dnsNames)) }}
      {{- $ca := buildCustomCert $caCert (get $caData "tls.key") }}
      {{- $new := genSignedCert .commonName (.ipAddresses | default list) .dnsNames $days $ca }}
      {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) "ca.crt" $caCert }}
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
    {{- with get $addresses $name }}
    etcd-ts/ip-addresses: {{ quote . }}
    {{- end }}
data: {{ toJson $data }}
  {{- end }}
{{- end }}
{{- end }}

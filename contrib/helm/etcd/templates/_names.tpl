{{/*
Names, labels and URLs. A StatefulSet cannot change its selector or its Service, and a member cannot change its peer
URL, so these equal those of a release of Bitnami's chart, which can therefore be upgraded to this one.

`helm upgrade --reuse-values` renders the chart with the values of its previous version, so every template must
tolerate the absence of a value that was added after 0.1.0.
*/}}

{{- define "etcd-ts.name" -}}
{{- $suffix := ternary "" "-etcd" (contains "etcd" .Release.Name) -}}
{{- .Values.fullnameOverride | default (print .Release.Name $suffix) -}}
{{- end -}}

{{/*
Takes the beginning of a Job's name, and its spec. A Job cannot change, and `kubectl apply` does not delete a hook
first, so each spec gets a name of its own.
*/}}
{{- define "etcd-ts.jobName" -}}
{{ first . | trunc 57 }}-{{ last . | sha256sum | trunc 5 }}
{{- end -}}

{{/* Takes the chart's context, and the component and spec of a hook's Job. */}}
{{- define "etcd-ts.hookName" -}}
{{- $name := print (include "etcd-ts.name" (first .)) "-" (index . 1) -}}
{{ if (first .).Values.fixedJobNames }}{{ $name }}{{ else }}{{ include "etcd-ts.jobName" (list $name (last .)) }}{{ end }}
{{- end -}}

{{- define "etcd-ts.labels" -}}
app.kubernetes.io/name: etcd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the members' pods, and not those of the Jobs. */}}
{{- define "etcd-ts.selector" -}}
{{- with .Values.selectorLabels -}}
{{ toYaml . }}
{{- else -}}
{{ include "etcd-ts.labels" . }}
app.kubernetes.io/component: etcd
{{- end -}}
{{- end -}}

{{/* Takes a selector and a pod's labels, and prints something if they match. */}}
{{- define "etcd-ts.selects" -}}
{{- if and (first .) (deepEqual (merge (deepCopy (first .)) (last .)) (last .)) }}true{{ end -}}
{{- end -}}

{{/*
The labels that the pods of all Jobs have. Other selectorLabels, or an anti-affinity, may consist of the name and the
instance alone. A Job that such an anti-affinity matches would take a member's node, or find none.
*/}}
{{- define "etcd-ts.jobLabels" -}}
app.kubernetes.io/name: {{ or .Values.selectorLabels (.Values.affinity).podAntiAffinity | empty | ternary "etcd" "etcd-job" }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the headless Service, also if the release has two copies of this chart. */}}
{{- define "etcd-ts.headlessLabels" -}}
{{ include "etcd-ts.labels" . }}
app.kubernetes.io/component: headless
etcd-ts/cluster: {{ include "etcd-ts.name" . | quote }}
{{- end -}}

{{- define "etcd-ts.servicePort" -}}
{{ (.Values.service).port | default 2379 | int }}
{{- end -}}

{{- define "etcd-ts.serviceHost" -}}
{{ include "etcd-ts.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Each member is POD.DOMAIN. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Takes tls.client or tls.peer. */}}
{{- define "etcd-ts.scheme" -}}
{{ eq .source "none" | ternary "http" "https" }}
{{- end -}}

{{/* Prints something if a client needs a certificate or a password. */}}
{{- define "etcd-ts.needsCredentials" -}}
{{- $tls := .Values.tls.client -}}
{{- if or (and (ne $tls.source "none") $tls.requireCertificate) .Values.auth.rootPassword.secretName }}true{{ end -}}
{{- end -}}

{{- define "etcd-ts.peerUrl" -}}
{{ include "etcd-ts.scheme" .Values.tls.peer }}://$(POD_NAME).{{ include "etcd-ts.domain" . }}:2380
{{- end -}}

{{- define "etcd-ts.initialCluster" -}}
{{- range $i := until (int .Values.replicas) -}}
{{- $pod := printf "%s-%d" (include "etcd-ts.name" $) $i -}}
{{ if $i }},{{ end }}{{ $pod }}={{ include "etcd-ts.peerUrl" $ | replace "$(POD_NAME)" $pod }}
{{- end -}}
{{- end -}}

{{- define "etcd-ts.serverSecret" -}}
{{ .Values.tls.client.secretName | default (print (include "etcd-ts.name" .) "-server") }}
{{- end -}}

{{- define "etcd-ts.peerSecret" -}}
{{ .Values.tls.peer.secretName | default (print (include "etcd-ts.name" .) "-peer") }}
{{- end -}}

{{/*
The certificates that the chart creates, by the CA that signs them. RBAC does not apply at the peer port, so peers have
a CA of their own. The wildcard lets the cluster grow without new certificates.
*/}}
{{- define "etcd-ts.certificates" -}}
{{- $name := include "etcd-ts.name" . -}}
{{- $members := print "*." (include "etcd-ts.domain" .) -}}
{{- $namespace := .Release.Namespace -}}
{{- $extra := .Values.tls.client.extraNames | default list -}}
{{- /* Another issuer may reject a certificate with an address. */}}
{{- if not .Values.tls.client.issuerRef }}
  {{- $extra = append $extra ((.Values.service).extraSpec).loadBalancerIP | compact | uniq }}
{{- end }}
{{- $addresses := list }}
{{- range $extra }}
  {{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ end }}
{{- end -}}
client:
  - secret: {{ $name }}-server
    commonName: {{ $name }}-server
    dnsNames:
      - {{ $members | quote }}
      - {{ include "etcd-ts.serviceHost" . }}
      - {{ $name }}.{{ $namespace }}.svc
      - {{ $name }}.{{ $namespace }}
      - {{ $name }}
      - localhost
      {{- range $extra }}
      {{- if not (has . $addresses) }}
      - {{ quote . }}
      {{- end }}
      {{- end }}
    ipAddresses: {{ toJson $addresses }}
  - secret: {{ $name }}-root
    commonName: root
    dnsNames: []
peer:
  - secret: {{ $name }}-peer
    commonName: {{ $name }}-peer
    dnsNames: [{{ $members | quote }}]
{{- end -}}

{{/*
Takes the tls.crt of a Secret and a list of DNS names, and prints those that the certificate lacks. Helm cannot parse
certificates, but DER has each name as plain text, after a byte with its length if that is below 128.
*/}}
{{- define "etcd-ts.missingNames" -}}
{{- $der := regexReplaceAll "-----[A-Z ]+-----|\\s" (first . | b64dec) "" | b64dec -}}
{{- range last . -}}
{{- if not (contains (lt (len .) 128 | ternary (printf "%c%s" (len .) .) .) $der) }}{{ . }} {{ end -}}
{{- end -}}
{{- end -}}

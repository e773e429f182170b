{{/*
Prints, as JSON, the settings that the members of Bitnami's release run with. Each has the name of its environment
variable, wherever it comes from. Later sources override earlier ones. Takes the same dict as _check-running.tpl.
*/}}
{{- define "etcd-ts.previousSettings" -}}
{{- $namespace := .set.metadata.namespace }}
{{- $settings := dict }}
{{- range $source := .container.envFrom }}
  {{- range $name, $value := include "etcd-ts.entries" (list $namespace .configMapRef .secretRef) | fromJson }}
    {{- $_ := set $settings (print ($source.prefix | default "") $name) $value }}
  {{- end }}
{{- end }}
{{- range .container.env }}
  {{- $from := .valueFrom | default dict }}
  {{- $entries := include "etcd-ts.entries" (list $namespace $from.configMapKeyRef $from.secretKeyRef) | fromJson }}
  {{- $_ := set $settings .name (.value | default (get $entries (($from.configMapKeyRef | default $from.secretKeyRef).key | default ""))) }}
{{- end }}

{{- $options := dict }}
{{- $line := concat (.container.command | default list) (.container.args | default list) | join " " }}
{{- range regexFindAll `--[a-z-]+(=\S*| [^-\s]\S*)?` $line -1 }}
  {{- $words := append (regexSplit "[= ]" (trimPrefix "--" .) 2) "true" }}
  {{- $_ := set $options (first $words) (index $words 1) }}
{{- end }}
{{- range .set.spec.template.spec.volumes }}
  {{- if has .name (list "configuration" "etcd-config") }}
    {{- range include "etcd-ts.entries" (list $namespace .configMap nil) | fromJson }}
      {{- $file := fromYaml . }}
      {{- $options = mergeOverwrite $options $file (get $file "client-transport-security" | default dict) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $name, $value := $options }}
  {{- if kindIs "slice" $value }}
    {{- $value = join "," $value }}
  {{- else if and $value (not (kindIs "string" $value)) }}
    {{- $value = toJson $value }}
  {{- end }}
  {{- $_ := set $settings (print "ETCD_" $name | upper | replace "-" "_") $value }}
{{- end }}

{{- range $name, $value := $settings }}
  {{- if not $value }}{{ $_ := unset $settings $name }}{{ end }}
{{- end }}
{{- toJson $settings }}
{{- end -}}

{{/* Takes a namespace, and references to a ConfigMap and a Secret, which may be nil. Prints their entries as JSON. */}}
{{- define "etcd-ts.entries" -}}
{{- $entries := dict }}
{{- with index . 1 }}
  {{- $entries = (lookup "v1" "ConfigMap" (first $) .name).data | default dict }}
{{- end }}
{{- with index . 2 }}
  {{- range $name, $value := (lookup "v1" "Secret" (first $) .name).data }}
    {{- $_ := set $entries $name (b64dec $value) }}
  {{- end }}
{{- end }}
{{- toJson $entries }}
{{- end -}}

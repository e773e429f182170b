{{/*
Checks of the values that this chart does not read. A parent chart may keep its own and Bitnami's beside ours, so the
schema leaves open the maps that Bitnami's chart has too. Both checks take the chart's context.
*/}}

{{/* A release of its own may have no other key. Below a parent, a key may not resemble one of ours. */}}
{{- define "etcd-ts.checkKeys" -}}
{{- range $path, $known := include "etcd-ts.openValues" . | fromYaml }}
  {{- $prefix := eq $path "." | ternary "" (print $path ".") }}
  {{- $meant := dict }}
  {{- range $key := $known }}
    {{- range include "etcd-ts.spellings" $key | splitList " " }}{{ $_ := set $meant . $key }}{{ end }}
  {{- end }}
  {{- range $key, $_ := eq $path "." | ternary $.Values (get $.Values $path | default dict) }}
    {{- $name := print $prefix $key }}
    {{- if has $key $known }}
    {{- else if $.Chart.IsRoot }}
      {{- fail (printf "this chart has no value %s. Its values.yaml lists them all" $name) }}
    {{- else if not (has $name (list "service.ports" "service.nodePorts")) }}
      {{- range include "etcd-ts.spellings" $key | splitList " " }}
        {{- with get $meant . }}
          {{- fail (printf "the chart %s has no value %s. Did you mean %s%s?" $.Chart.Name $name $prefix .) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end -}}

{{/*
Takes a key, and prints words of which it shares one with each key that differs only in case, punctuation, the order
of the letters, or one letter. Short keys keep all their letters, or `path` would resemble `auth`.
*/}}
{{- define "etcd-ts.spellings" -}}
{{- $word := regexReplaceAll "[^a-z0-9]" (lower .) "" }}
{{- $words := list $word (splitList "" $word | sortAlpha | join "") }}
{{- if gt (len $word) 4 }}
  {{- range $i := until (len $word) }}
    {{- $words = append $words (print (substr 0 $i $word) (substr (add1 $i | int) (len $word) $word)) }}
  {{- end }}
{{- end }}
{{- join " " $words }}
{{- end -}}

{{/* Rejects the values of Bitnami's chart that protect the data or that clients rely on, unless ours say the same. */}}
{{- define "etcd-ts.checkBitnamiValues" -}}
{{- $values := .Values }}
{{- $service := $values.service | default dict }}
{{- $policy := $values.networkPolicy | default dict }}
{{- $problems := list }}

{{- /* Each row has Bitnami's name and value, and then ours. */}}
{{- $pairs := list
  (list "replicaCount" $values.replicaCount "replicas" $values.replicas)
  (list "service.ports.client" ($service.ports).client "service.port" $service.port)
  (list "service.nodePorts.client" ($service.nodePorts).client "service.nodePort" $service.nodePort)
}}
{{- $variables := list
  (list "autoCompactionMode" $values.autoCompactionMode "ETCD_AUTO_COMPACTION_MODE")
  (list "autoCompactionRetention" $values.autoCompactionRetention "ETCD_AUTO_COMPACTION_RETENTION")
}}
{{- range $values.extraEnvVars }}
  {{- $variables = append $variables (list "extraEnvVars" (empty .valueFrom | ternary .value "VALUE") .name) }}
{{- end }}
{{- range $variables }}
  {{- $pairs = append $pairs (list (first .) (index . 1) (print "env." (last .)) (get ($values.env | default dict) (last .))) }}
{{- end }}
{{- range $pairs }}
  {{- /* Numbers are compared as JSON, because their types differ. */}}
  {{- $wanted := index . 1 | toJson | trimAll "\"" }}
  {{- if and (index . 1) (ne $wanted (last . | toJson | trimAll "\"")) }}
    {{- $problems = append $problems (printf "%s: set %s=%s" (first .) (index . 2) $wanted) }}
  {{- end }}
{{- end }}

{{- /* The volumes may have grown since. */}}
{{- with ($values.persistence).size }}
  {{- if gt (toString . | include "etcd-ts.bytes" | float64) (include "etcd-ts.bytes" $values.storage.size | float64) }}
    {{- $problems = append $problems (printf "persistence.size: set storage.size=%v" .) }}
  {{- end }}
{{- end }}

{{- /* Each row has Bitnami's name, whether it asks for something, whether our values give that, and the remedy. */}}
{{- $auth := $values.auth }}
{{- $hasTls := ne $values.tls.client.source "none" }}
{{- $rbac := $auth.rbac | default dict }}
{{- $features := list
  (list "persistence.storageClass" ($values.persistence).storageClass $values.storage.className "set storage.className")
  (list "auth.rbac" (or $rbac.enabled (dig "create" (or $rbac.rootPassword $rbac.existingSecret) $rbac)) $auth.rootPassword.secretName "set auth.rootPassword.secretName")
  (list "auth.client.secureTransport" ($auth.client).secureTransport $hasTls "set tls.client.source")
  (list "auth.client.enableAuthentication" ($auth.client).enableAuthentication (and $hasTls $values.tls.client.requireCertificate) "set tls.client.source and tls.client.requireCertificate")
  (list "auth.peer.secureTransport" ($auth.peer).secureTransport (ne $values.tls.peer.source "none") "set tls.peer.source")
  (list "networkPolicy.allowExternal" (eq (toString $policy.allowExternal) "false") $policy.clientsFrom "set networkPolicy.clientsFrom")
  (list "disasterRecovery" ($values.disasterRecovery).enabled (or $values.backup.claimName $values.backup.url) "set backup.claimName or backup.url")
  (list "startFromSnapshot" ($values.startFromSnapshot).enabled false "disable it, and use backup.restore")
}}
{{- range list "configuration" "existingConfigmap" "extraEnvVarsCM" "extraEnvVarsSecret" "args" }}
  {{- $features = append $features (list . (get $values .) false "clear it, and put its settings into env") }}
{{- end }}
{{- range $features }}
  {{- if and (index . 1) (not (index . 2)) }}
    {{- $problems = append $problems (printf "%s: %s" (first .) (last .)) }}
  {{- end }}
{{- end }}

{{- with $problems }}
  {{- fail (printf "these values below %s are those of Bitnami's chart, and would have no effect. Set this chart's values to match, or clear those that you do not want:\n%s\n" $.Chart.Name (join "\n" .)) }}
{{- end }}
{{- end -}}

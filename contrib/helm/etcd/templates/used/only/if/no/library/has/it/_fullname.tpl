{{/*
A parent that was written for Bitnami's chart, such as APISIX's, calls this helper of Bitnami's library chart for the
name of the etcd release. All charts of a release share their helpers, and Helm takes the definition with the fewest
directories in its path. This file lies so deep that it never replaces the library of another dependency.
*/}}
{{- define "common.names.fullname" -}}
{{- if not (hasKey .Values "retiringPods") }}
  {{- fail (printf "the chart %s uses Bitnami's library chart common. Add that to its dependencies" .Chart.Name) }}
{{- end }}
{{- include "etcd-ts.name" . }}
{{- end -}}

{{- /*
The ID with which the survivor runs `etcdutl recover --once`. The kubelet reads it at each start of that step, so a pod
that outlasts the recovery, as with OnDelete, finds it empty. Helm gives each outage a new ID. Without a view of the
cluster, as with Argo CD, the ID follows the values, so that an old commit does not recover again.
It is no ConfigMap, because Helm's user may lack the permission for those.
*/}}
{{- $name := print (include "etcd-ts.name" .) "-recovery" }}
{{- $id := "" }}
{{- with .Values.survivor }}
  {{- $id = printf "%s/%d/" . (($.Values.recovery).number | default 1 | int) }}
  {{- with lookup "v1" "Secret" $.Release.Namespace $name }}
    {{- $current := dig "data" "id" "" . | default "" | b64dec }}
    {{- $id = hasPrefix $id $current | ternary $current (print $id .metadata.resourceVersion) }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
data:
  id: {{ b64enc $id | quote }}

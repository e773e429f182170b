{{- /*
The survivor's pod can outlast the recovery, as with OnDelete or in a stalled rollout. If its container forced a new
cluster again, the writes that only the other members have would be lost. The kubelet reads this value at each start of
the container. It is no ConfigMap, because Helm's user may lack the permission for those.
*/}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "etcd-ts.name" . }}-recovery
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
data:
  is-recovering: {{ not (empty .Values.survivor) | toString | b64enc | quote }}

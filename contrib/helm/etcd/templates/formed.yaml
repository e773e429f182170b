{{- /*
Records outside the volumes that the cluster exists, so that pods without data never form it a second time. A Job
fills this Secret once a pod is ready. Neither is a hook, so they work alike with Helm, Argo CD and `kubectl apply`,
and an uninstall deletes the record. If Helm finds the record or a ready pod, it writes the record itself, because a
forced upgrade replaces the Secret. It then needs no permission for the Job's role.
*/}}
{{- if not (hasKey (.Values.env | default dict) "ETCD_INITIAL_CLUSTER_STATE") }}
{{- $set := include "etcd-ts.name" . }}
{{- $name := print $set "-formed" }}
{{- $isRecorded := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "initial-cluster-state" "" }}
{{- $isReady := lookup "apps/v1" "StatefulSet" .Release.Namespace $set | dig "status" "readyReplicas" 0 }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
{{- if or $isRecorded $isReady }}
{{- /* Unlike an entry of `data`, this one stays after a rollback to a revision without it. */}}
stringData:
  initial-cluster-state: existing
{{- else }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $set }}], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote $name }}], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
{{- $spec := include "etcd-ts.formedJob" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd-ts.jobName" (list $name $spec) }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
    app.kubernetes.io/component: formed
spec: {{- $spec | nindent 2 }}
{{- end }}
{{- end }}

{{/* The keys of the maps in which values.schema.json accepts any key. _check-values.tpl checks the others. */}}

{{- define "etcd-ts.openValues" -}}
.: [image, imagePullSecrets, replicas, retiringPods, survivor, recovery, updateStrategy, rolloutCheck,
  fixedJobNames, storage, service, networkPolicy, tls, auth, backup, prefixQuotas, auditLog, monitoring, env,
  resources, spread, nodeSelector, tolerations, priorityClassName, podAnnotations, podLabels, affinity,
  serviceAccount, extraVolumes, extraVolumeMounts, openShift, selectorLabels, podSecurityContext, fullnameOverride,
  clusterDomain, global, enabled]
service: [type, port, nodePort, annotations, extraSpec]
networkPolicy: [enabled, clientsFrom, metricsFrom, egress]
auth: [rootPassword, jwtKey, allowAnonymous]
serviceAccount: [annotations]
{{- end -}}

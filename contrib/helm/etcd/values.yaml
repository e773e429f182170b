# docs/helm.md is the guide to this chart, and values.schema.json rejects misspelt values.

# Required: the etcd-ts image in your registry, with its tag.
image: ""
# The names of Secrets with the registry's credentials.
imagePullSecrets: []

# The number of members.
replicas: 3
# Pods that are kept after `replicas` has been lowered, so that the cluster shrinks without losing quorum.
retiringPods: 0

# Kubernetes does not allow changing these in an existing release.
storage:
  size: 8Gi
  # Empty means the default StorageClass.
  className: ""

# Each `source` is one of:
#   generated     Helm creates a CA and certificates, once. This does not work with `helm template`.
#   cert-manager  cert-manager issues and renews the certificate.
#   secret        The Secret `secretName` has tls.crt, tls.key and ca.crt.
#   none          No TLS.
tls:
  client:
    source: generated
    secretName: ""
    # For cert-manager. If empty, the release gets a CA of its own.
    issuerRef: {}
    # Clients must present a certificate of the CA (mTLS).
    requireCertificate: true
  # Peers always use mTLS, unless the source is none. An existing release cannot change to or from none.
  peer:
    source: generated
    secretName: ""

auth:
  # If a Secret is named, a Job gives the user root this password and enables authentication.
  rootPassword:
    secretName: ""
    key: password
  # If a Secret is named, logins get JWTs that are signed with this RSA key, and survive restarts.
  jwtKey:
    secretName: ""
    key: jwt-token.pem
  # Must be true for a cluster that requires neither a certificate nor a password.
  allowAnonymous: false

# Scheduled backups, to either a volume or S3.
backup:
  # An existing PersistentVolumeClaim that all members can mount (ReadWriteMany).
  claimName: ""
  # s3://BUCKET/PREFIX, and a Secret with the AWS_ variables.
  url: ""
  credentialsSecretName: ""
  interval: 1h
  keep: 24
  # Also archives every write between those backups.
  continuous: false
  # none or gzip, and the public keys of age (age1...) to encrypt to.
  compression: none
  recipients: []
  # A Secret whose entry `identity` is the private key. Only the restore step mounts it.
  identitySecretName: ""
  # What a new release starts from: the name of a backup there, or HISTORY@REVISION of a continuous backup.
  # Clear it after the install.
  restore: ""

# Writes the audit log to stdout. The other log lines go to stderr.
auditLog: false

monitoring:
  # A ServiceMonitor and a PrometheusRule, which need the Prometheus Operator.
  serviceMonitor: false
  alerts: false
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard: false
  # Labels by which Prometheus selects those objects.
  labels: {}

# Further settings of the members, such as ETCD_AUTO_COMPACTION_RETENTION: 1h.
env: {}

resources:
  requests:
    cpu: 100m
    memory: 256Mi

# required: no node gets a second member while another eligible node has none. preferred: it may.
spread: required
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

# On OpenShift, which assigns them, set these three to null.
podSecurityContext:
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001

# Replaces the name of the objects, which is RELEASE-etcd, or RELEASE if that contains "etcd".
fullnameOverride: ""
clusterDomain: cluster.local

# These values also make Bitnami's real chart (--bitnami-chart) run the plain Go etcd, which lacks its scripts.
global: { security: { allowInsecureImages: true } }
image: { registry: registry.example, repository: go/etcd, tag: "1" }
replicaCount: 3
command: [etcd]
customReadinessProbe: { httpGet: { port: 2379, path: /health }, periodSeconds: 2, timeoutSeconds: 5 }
auth: { rbac: { rootPassword: sesame } }

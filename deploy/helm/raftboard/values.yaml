# No image is published. Build one from deploy/Dockerfile and name it here.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# 1, 3, 5 or 7. Before you lower it, remove the last nodes with `raftboard node remove`.
replicas: 3
# Set this to the new value of replicas to confirm that you have removed them.
confirmScaleDownTo: 0
# helm upgrade refuses to begin while the cluster cannot lose a node. Its message names the number that allows that one upgrade.
confirmRepair: 0
# If false, the scheduler prefers separate hosts but does not insist on them.
requireSeparateHosts: false
clusterDomain: cluster.local

resources:
  cpu: 500m # a request without a limit, because throttling delays heartbeats
  memory: 2Gi # request and limit, in Mi or Gi; GOMEMLIMIT is 80 % of it

persistence:
  # Kubernetes does not let an upgrade change size or storageClass.
  # Empty: a new release gets 96Gi, which suits 2Gi of memory, and an existing one keeps its size.
  # Argo CD and `helm template` cannot tell the two apart and get 10Gi, so give them a size.
  size: ""
  storageClass: "" # empty: the cluster's default
  retention: # Retain or Delete
    whenDeleted: Retain
    whenScaled: Retain

# Every node takes its own backups, in /var/lib/raftboard/backups.
backups:
  enabled: true
  every: 6h
  keep: 8
  compress: false # with zstd; the names then end in .snap.zst, which your copies must include
  # Without a size, the backups share the node's volume. To add a volume to an existing release, see docs/kubernetes.md.
  volume:
    size: ""
    storageClass: "" # empty: the cluster's default

# The store of attached files: a bucket or a shared volume. Without one, only a cluster of one node takes files.
attachments:
  bucket: "" # s3://BUCKET/PREFIX
  endpoint: "" # such as https://s3.example.com; empty: Amazon S3
  region: ""
  existingSecret: "" # a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; empty: the role of the pod
  existingClaim: "" # instead of a bucket: a PersistentVolumeClaim with ReadWriteMany

tls:
  # A Secret with tls.crt, tls.key and ca.crt. You need one with Argo CD or `helm template`.
  # Without it the chart creates an authority once, and issues a new certificate at every upgrade.
  existingSecret: ""
  days: 730
  extraDNSNames: []
  extraIPs: []

# More variables for the nodes. Every flag of `raftboard serve` has one, such as RAFTBOARD_LOG_LEVEL.
env: {}

# For commands that need a stopped node.
maintenance:
  enabled: false # stops every node and keeps the volumes
  command: "" # runs once in a Job, such as "recover --dry-run"
  ordinal: null # the number of the pod whose volume the command gets

# Only nodes may reach the Raft port. The admin port has no authentication, so only adminFrom may reach it.
networkPolicy:
  enabled: true
  adminFrom:
    - podSelector: {}
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}

# These two need the Prometheus Operator.
serviceMonitor:
  enabled: false
prometheusRule:
  enabled: false
  docsURL: docs # where your copy of the manual is, for the links to runbooks

# A ConfigMap for Grafana's dashboard sidecar. One dashboard covers all releases.
grafanaDashboard:
  enabled: false

# This needs Gateway API 1.4 and a gateway that supports BackendTLSPolicy.
httpRoute:
  enabled: false
  parentRefs: []
  hostnames: []
  caConfigMap: "" # with tls.existingSecret: a ConfigMap that holds ca.crt

# Changes to any resource, as NAME: {merge: {...}, patch: [...]}. See docs/kubernetes.md.
overrides: {}

# More manifests, as objects or strings. They may use templates.
extraResources: []

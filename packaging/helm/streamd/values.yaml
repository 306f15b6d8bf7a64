# docs/kubernetes.md explains these values.
image: streamd
imagePullPolicy: IfNotPresent
imagePullSecrets: []
# The name of the pods and the Service, if not that of the release. It cannot change later.
fullnameOverride: ""

# Nodes, at least 3. Change the number with `helm upgrade`, which moves the data.
replicas: 3
# Shards, and replicas of each shard. Both count only for a new cluster.
shards: 1
replicasPerShard: 3
# auto: spread the pods over zones if there are any. required: leave a pod pending rather than
# crowd a zone. none: ignore zones.
zones: auto
# The cluster replaces the replicas of a node that has been down for this long; "0" never.
repairAfter: 10m

# The chart refuses an upgrade that would stop a healthy pod while another one is broken. Its error
# has a revision number for one of these values, which therefore count for one upgrade only.
rollout:
  # Restart no pod. A pod gets the new values when you delete it.
  hold: 0
  # Restart the pods, even if that takes the majority.
  force: 0

# A Secret with the key "password".
passwordSecret: streamd

cpu: 500m
# Request and limit. The server refuses writes before it reaches the limit.
memory: 2Gi
# Old entries beyond this size move to disk: auto (a third of memory), a size, or "0" for never.
streamMemory: auto
storage:
  size: 10Gi
  className: ""

# Certificates between nodes: a Secret with the files of `streamd cluster certs`, or cert-manager.
nodeCertificates:
  secret: streamd-certs
  certManager: false
  # With cert-manager, pods mount the certificates of this many nodes, so scaling restarts none.
  maxReplicas: 15

# TLS for clients: a Secret with tls.crt, tls.key and ca.crt. With issuerRef, cert-manager fills it.
tls:
  secret: ""
  issuerRef: {}
  dnsNames: []

# Access to the bucket, for backup and restore.
s3:
  endpoint: ""
  region: ""
  # A Secret with the key "credentials", in the form of ~/.aws/credentials.
  credentialsSecret: ""
  # Or use the role of serviceAccountName.
  machineRole: false
backup:
  target: ""
  keep: 7d
  # Public keys of age.
  recipients: []
# The backup from which a new cluster starts. Volumes with data stay as they are.
restore:
  from: ""
  # A Secret with the key "identity", for an encrypted backup.
  identitySecret: ""
  # Flags of `streamd restore`, such as [--with-users].
  flags: []

monitoring:
  # The metrics that need no login: totals, or streams for the figures of each queue too.
  withoutLogin: totals
  # Make a PodMonitor and a PrometheusRule for the Prometheus Operator, with these labels.
  prometheusOperator: false
  labels: {}

# Further settings of the server, such as {maxclients: 20000}. The Service follows
# standalone-port, which is 6380 unless another setting has that port; 0 removes it.
settings: {}

serviceAccountName: ""
podAnnotations: {}
podLabels: {}
priorityClassName: ""
# The jobs take only its nodeAffinity.
affinity: {}
nodeSelector: {}
tolerations: []

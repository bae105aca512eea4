# docs/operate/kubernetes.md explains these values.

# The number of members, from 1 to 7. 0 stops the cluster, and keeps its members and data.
replicas: 3

# raft or paxos. Only a restore can change it.
protocol: raft

# Any of postgres, queues, files and zookeeper. Keys, Consul and the dashboard are always on.
capabilities: []

# Flags of `synod start` for every member, such as `quota-backend-bytes: 8GiB`.
settings: {}

image:
  # Build the image from deploy/containers/Containerfile.
  repository: synod
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Your own Secret, with the keys `cluster.key` and, if you like, `root-password`. Default: the members create a key.
existingSecret: ""

storage:
  # For each member.
  size: 50Gi
  # Default: the default storage class.
  className: ""

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# false lets members share a node, as a trial on one node needs.
onePerNode: true

zones:
  # Spreads the pods over the zones of the nodes, and tells each member its zone. It needs a ClusterRole to read nodes.
  enabled: false

backups:
  # s3://BUCKET/PREFIX, or a directory in /mnt/backups. Default: no backups.
  target: ""
  interval: 6h
  # Such as last=4,daily=7,weekly=4. Default: that of the flag backup-keep.
  keep: ""
  # With cluster.key. Nobody can restore such a backup without that key.
  encrypt: false
  # A ReadWriteMany claim, which every pod mounts at /mnt/backups. A restore can use it too.
  existingClaim: ""
  # A Secret with variables for S3, such as AWS_ACCESS_KEY_ID. A restore can use it too.
  existingSecret: ""

# Counts only while all volumes are empty.
restore:
  # As backups.target.
  target: ""
  # Default: the newest backup.
  backup: ""
  # Makes a copy that may run beside its original. See docs/operate/practice-restore.md.
  asCopy: false
  # For a copy of encrypted backups: a Secret with the original's `cluster.key`.
  keySecret: ""

# podMonitor and rules need the Prometheus Operator.
monitoring:
  podMonitor: false
  rules: false
  # A ConfigMap that Grafana's sidecar finds.
  dashboard: false
  # For these three objects, such as the label by which your Prometheus selects them.
  labels: {}

service:
  type: ClusterIP
  annotations: {}
  # Further names and addresses for the certificates, such as a load balancer's.
  hosts: []
  # Such as those of namespaces: [{ name: shop, port: 2479 }].
  extraPorts: []

clusterDomain: cluster.local

serviceAccount:
  annotations: {}

# Any user id works. On OpenShift the chart leaves the three ids out.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

# A pod that must stop waits until the others can do without it. A member that leaves first hands over its data.
terminationGracePeriodSeconds: 3600

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# docs/operate/kubernetes.md explains these values. A value that you leave empty has its default.
# Only in resources, podSecurityContext and onePerNode, null removes the default.

# The number of members, from 1 to 7. 0 stops the cluster, and keeps its members and data.
replicas: 3

# raft or paxos. Only a restore can change it.
protocol: raft

# Any of postgres, queues, files and zookeeper. Keys, Consul and the dashboard are always on.
capabilities: []

# Flags of `synod start` for every member, such as `quota-backend-bytes: 8GiB`.
settings: {}
# The same, without the check of names and values. For a flag that only your image knows.
uncheckedSettings: {}

# The objects are named RELEASE-synod, or RELEASE if that contains synod. Neither value can change after the install.
# Replaces `synod` in that rule.
nameOverride: ""
# The whole name.
fullnameOverride: ""

# For all objects of the chart, and for the pods.
commonLabels: {}
# For all objects of the chart.
commonAnnotations: {}

image:
  # Goes before the repository, such as registry.example.com.
  registry: ""
  # Build the image from deploy/containers/Containerfile.
  repository: synod
  # Default: the chart's appVersion.
  tag: ""
  # Such as sha256:0123…. It decides which image runs, whatever the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Your own Secret, with the keys `cluster.key` and, if you like, `root-password`. Default: the members create a key.
existingSecret: ""

tls:
  # Secrets of the type kubernetes.io/tls. Every client port serves their certificates for their names.
  secrets: []

# Kubernetes cannot change these in a StatefulSet. See "Grow the volumes" in docs/operate/kubernetes.md.
storage:
  # For each member.
  size: 50Gi
  # Default: the default storage class.
  className: ""
  labels: {}
  annotations: {}

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# The size of /dev/shm, for PostgreSQL's parallel queries.
sharedMemory: 256Mi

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
  labels: {}
  annotations: {}
  # Further names and addresses for the certificates, such as a load balancer's.
  hosts: []
  # Such as those of namespaces: [{ name: shop, port: 2479 }].
  extraPorts: []
  # By the name of the port, such as { clients: 32379 }. Default: Kubernetes chooses.
  nodePorts: {}
  # As in a Service. Each counts only for the types that have it.
  loadBalancerSourceRanges: []
  loadBalancerClass: ""
  loadBalancerIP: ""
  externalTrafficPolicy: ""
  ipFamilyPolicy: ""
  # true keeps the UDP ports in a load balancer, which some clouds refuse. false moves them to the Service NAME-dns.
  # Default: false, unless Helm finds that the load balancer already works with both protocols.
  mixProtocols: ""
  # The Service NAME-dns.
  dns:
    # LoadBalancer makes a second one, for UDP alone, with the class and the source ranges of the first.
    type: ClusterIP
    # Default for a load balancer: service.annotations.
    annotations: {}
    loadBalancerIP: ""

networkPolicy:
  # Lets only the members reach each other's ports, and others only the ports for clients.
  enabled: false
  # Who may reach the ports for clients, as `from` in a NetworkPolicy. Default: everybody.
  from: []

clusterDomain: cluster.local

serviceAccount:
  # false uses an account that exists.
  create: true
  # Default: the name of the other objects.
  name: ""
  annotations: {}

rbac:
  # false leaves the roles to you. The members do not start without those in templates/rights.yaml.
  create: true

podDisruptionBudget:
  # A drain takes one ready member at a time. It may always take one that is not ready.
  enabled: true

# Any user id works. On OpenShift the chart leaves the three ids out.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

# Overrides fields of the member's context, which drops all capabilities and has a read-only root.
containerSecurityContext: {}

# Override fields of the probes, such as failureThreshold.
livenessProbe: {}
readinessProbe: {}

# As in a StatefulSet, such as { type: OnDelete }.
updateStrategy: {}

# A pod that must stop waits until the others can do without it. A member that leaves first hands over its data.
terminationGracePeriodSeconds: 3600

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# onePerNode adds its rule to yours.
affinity: {}
# One without a labelSelector gets that of the members. One for zones replaces that of zones.enabled.
topologySpreadConstraints: []
priorityClassName: ""
schedulerName: ""
runtimeClassName: ""
dnsConfig: {}
hostAliases: []

# A container without an image or a securityContext gets the member's. The member's volume is named `data`.
initContainers: []
extraContainers: []

extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# Further objects, such as a Certificate of cert-manager. They may use templates.
extraObjects: []

image:
  repository: ghcr.io/wheelmq/wheelmq
  tag: "" # default: the chart's appVersion

# Without groups the chart runs one server. With them, such as [a, b], it runs three brokers for each group, and three
# name servers that are also the controllers. That needs Kubernetes 1.28 and three nodes.
groups: []

# The host:port in the routes of one server. Default: the Service's name inside the cluster.
advertise: ""

# The text of broker.conf, for all pods. It is stored in a Secret.
config: ""

service:
  type: ClusterIP

storage:
  size: 10Gi
  className: ""

resources:
  requests: {cpu: 100m, memory: 128Mi}

# The keys below, up to serviceMonitor, apply only with groups.

nameServers:
  storage:
    size: 1Gi
  resources:
    requests: {cpu: 50m, memory: 64Mi}

# The pods of a group never share a value of this label. "preferred" lets them, for a trial on fewer than three nodes.
antiAffinity:
  rule: required
  topologyKey: kubernetes.io/hostname

# How long a master that is stopped goes on as a slave and forwards sends. Clients fetch their routes every 30 s.
stopLingerSeconds: 35

# Needs the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

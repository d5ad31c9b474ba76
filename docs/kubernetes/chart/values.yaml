# The guide is docs/operate/kubernetes.md. NAME stands for the name of the release, followed by
# "-ringbin" unless it contains that word. For a dependency with an alias, it is RELEASE-ALIAS.

# Replaces NAME. The volumes are found by that name, so changing it starts a new, empty cluster.
fullnameOverride: ""

# 1, or 3 and more. Each pod needs its own Kubernetes node.
replicas: 3

image:
  repository: ringbin
  tag: "" # default: the chart's version
  pullSecrets: [] # names of secrets

# You create the secrets. The chart only mounts them, so it cannot replace or delete one.
secrets:
  cluster: "" # has the file cluster.secret; default: NAME
  init: "" # optional; has the RINGBIN_INIT_* variables; default: NAME-init
  files: [] # names of further secrets, each mounted at /secrets/SECRET

# The volume for the data directory.
storage:
  size: 100Gi
  storageClass: "" # default: the default storage class

# Volumes for large blobs, mounted at /drives/1, /drives/2 and so on, such as {size: 4Ti, storageClass: hdd}.
drives: []

# Node options by name, such as "log-level: debug"; see docs/reference/options.md.
# Quote any text that looks like a number or a boolean, or use --set-string, because Helm would alter it.
options: {}

# Serve a trusted network without TLS, instead of running behind a proxy that terminates it.
plainHTTP: false

service:
  type: ClusterIP # NodePort and LoadBalancer need plainHTTP, or a proxy in options.trusted-proxies
  port: 80
  annotations: {}

ingress:
  enabled: false
  hosts: []
  className: "" # default: the default ingress class
  tlsSecret: "" # default: the certificate of the ingress controller
  annotations: {}

# The only namespace that can reach the admin port. If it is "", the port listens on the pod's loopback.
monitoringNamespace: monitoring

# Requires the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {} # by which your Prometheus selects it

# The memory limit is required, because a node without one sizes its caches for the whole host.
resources:
  requests: {cpu: 250m} # the memory request defaults to the limit
  limits: {memory: 1Gi}

# Choose the user before the first installation, because existing files keep their owner.
podSecurityContext:
  enabled: true # false: the platform assigns all three ids, as OpenShift does
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001 # lets the user write to the volumes and read the secrets

podAnnotations: {}
nodeSelector: {}
tolerations: []

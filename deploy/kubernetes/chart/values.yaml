# A value that would have no effect, such as replicas in pop mode, is an error.

# cluster: a StatefulSet behind one Service, for managed Kubernetes.
# pop: one node per host on the host network, for points of presence. The nodes join an
# existing cluster with the token in join.secret.
mode: cluster

# Region of the nodes: one Helm release is one region. Default: the host's label
# topology.kubernetes.io/region, which requires Kubernetes 1.35.
region: ""
# Cluster name, included in every certificate.
cluster: starling
# Number of nodes in cluster mode. Three nodes tolerate the loss of one.
replicas: 3

# These two apply when this release creates the cluster.
otherRegions: [] # regions whose releases will join
demoApp: true # create the app demo with a new cluster; the setting STARLING_OPEN_APP: "true" makes it open

image:
  repository: ghcr.io/starling-im/edge-node
  tag: "" # default: "v" and the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Joins an existing cluster: a Secret whose key "token" holds the output of edge-node join-token create.
# Pop mode needs a token with --many. Cluster mode uses the token once, for pod 0.
join:
  secret: ""

# Gives each pod a Service with a public address, which other regions and sites connect to.
peering:
  type: LoadBalancer # or NodePort, where the port of each address is the node port
  annotations: {} # of all these Services
  loadBalancerClass: ""
  loadBalancerSourceRanges: [] # these addresses also accept clients
  # One entry per pod, up to replicas or autoscaling.max, such as
  # {address: "fra-0.example.org:7400", annotations: {}, loadBalancerIP: ""}
  pods: []

# The audio and video of a call must reach one particular pod, so they cannot use the shared Service.
# They use the peering addresses. If there are none, or clients cannot reach them, these values give
# each pod a Service for calls. They have the same meaning as in peering.
calls:
  type: LoadBalancer
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  pods: []

service:
  type: LoadBalancer
  port: 443 # used for both UDP and TCP
  nodePort: null # used for both UDP and TCP if type is NodePort
  annotations: {}
  labels: {}
  externalTrafficPolicy: Local # Local preserves client addresses
  sessionAffinity: None # ClientIP keeps all requests of a client on one pod
  sessionAffinityConfig: {}
  ipFamilyPolicy: "" # SingleStack, PreferDualStack or RequireDualStack
  ipFamilies: []
  # These three apply if type is LoadBalancer.
  loadBalancerClass: ""
  loadBalancerIP: ""
  loadBalancerSourceRanges: []

# Routes for WebSocket, server-sent events and the API. They carry no QUIC, and reach the pods without TLS.
ingress:
  hosts: []
  className: ""
  annotations: {}
  tlsSecret: ""
httpRoute: # Gateway API
  parentRefs: []
  hostnames: []
  annotations: {}
  timeouts: true # turns the request timeout off; use false if the gateway rejects the field "timeouts"
# The Service to which both routes lead.
httpService:
  annotations: {}
  # For GKE's own Ingress or Gateway: sets its health check and timeout, and omits httpRoute's timeouts.
  gke: false
# Networks of the proxy's pods, such as 10.244.0.0/16. Required for ingress and httpRoute.
trustedProxies: []

# A CronJob backs up the whole cluster, so set this in only one of its releases.
backup:
  to: "" # s3://BUCKET/PREFIX, or with claim a folder on that volume
  claim: "" # an existing PersistentVolumeClaim
  endpoint: "" # of an S3-compatible service; default: AWS
  keySecret: "" # a Secret whose key "key" holds the output of edge-node backup key
  schedule: "0 * * * *"
  keep: 48 # 0 keeps all backups
  extraArgs: [] # for edge-node backup create, such as --region=fra
  env: [] # such as the bucket's credentials
  envFrom: []
  resources: {}
  # Runs a Job that restores from the archive. Meanwhile no backups are made, and only the peering addresses admit clients.
  restore: false
  restoreArgs: [] # for edge-node backup restore, such as --live or --at=NAME

# The annotations can grant a cloud role for S3, such as eks.amazonaws.com/role-arn.
serviceAccount:
  create: null # default: true in cluster mode, false in pop mode
  name: "" # default: the release's name if the account is created, otherwise "default"
  annotations: {}

# Certificate for browsers: a Secret of type kubernetes.io/tls. If issuer is set, cert-manager
# creates it. Nodes reload a renewed certificate without a restart.
web:
  secret: ""
  issuer: "" # a ClusterIssuer
  names: [] # public DNS names; clients reconnect to the first name when their pod stops

# The name and port at which clients reach this region, such as fra.chat.example.org:443. With it,
# clients move here from the shared name if this region is their nearest. For one name per node, put
# $(POD_NAME), or in pop mode $(HOST_NAME), before the first dot. web.issuer's certificate covers it.
publicAddress: ""

storage:
  size: 10Gi # to change it later, see the README
  class: "" # default: the default StorageClass
  hostPath: /var/lib/starling # pop mode only
  # Share of the disk that a node leaves free, because the kubelet evicts pods when its host's disk runs low.
  # Default: 15 in pop mode, otherwise 0. Set it if the volumes are folders on the host's disk.
  reservePercent: null
  annotations: {} # of the volume claims; cannot change after installation

# Size limit of the temporary folder /tmp.
tmpSize: 1Gi

# Environment variables for "edge-node run", such as STARLING_LOG_LEVEL: info. Values must be strings.
# STARLING_MAX_FEATURE_LEVEL: "1" holds the feature level, so that an upgrade can be rolled back.
# A value may contain $(POD_NAME), $(HOST_IP) and, in pop mode, $(HOST_NAME).
settings: {}

# Additions to the pod, in the syntax of Kubernetes. Use extraEnv or envFrom for values from Secrets.
extraEnv: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
extraContainers: []

commonLabels: {} # added to every object
podLabels: {}
podAnnotations: {}

podSecurityContext: {} # overrides the chart's fields, such as runAsUser: 65532; null removes a field
securityContext: {} # the same for the node's container, whose root file system is read-only

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

# Time allowed for a pod to drain or hand over its replicas before it is killed.
terminationGracePeriodSeconds: 300

nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
topologySpreadConstraints: [] # cluster mode only; replaces the default spread across zoneKey
zoneKey: topology.kubernetes.io/zone # pods are spread across the values of this label

networkPolicy:
  enabled: true

# Scrape configuration and alert rules for the Prometheus Operator.
monitoring:
  enabled: false
  rules: true # enable in only one Helm release per Prometheus
  labels: {} # labels that your Prometheus selects, such as release: kube-prometheus-stack

# Scales by the number of sessions per pod. See docs/guide/scaling.md.
autoscaling:
  enabled: false
  # keda: a ScaledObject, which queries the Prometheus below.
  # hpa: a HorizontalPodAutoscaler on external metrics, which your metrics adapter serves.
  scaler: keda
  min: 3
  max: 9
  sessions: 5000
  prometheus: http://prometheus-operated.monitoring:9090
  # Also follows the nodes' forecast, once that has 14 days of history and beats the naive rule.
  # It only adds pods. Changing this, or min and sessions while it is on, restarts the pods.
  predictive:
    enabled: false
    lead: 30m # how long before the load a pod is added: 5m to 360m in steps of 5m, or 1h to 6h

# Excludes the nodes' port from the Istio service mesh, whose proxies do not carry UDP.
istio:
  enabled: false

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

image:
  repository: ghcr.io/starling-im/edge-node
  tag: "" # default: "v" and the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Pop mode only: a Secret whose key "token" holds the output of edge-node join-token create --many.
join:
  secret: ""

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

storage:
  size: 10Gi
  class: "" # default: the default StorageClass
  hostPath: /var/lib/starling # pop mode only
  annotations: {} # of the volume claims; cannot change after installation

# Environment variables for "edge-node run", such as STARLING_LOG_LEVEL: info. Values must be strings.
# STARLING_MAX_FEATURE_LEVEL: "1" holds the feature level, so that an upgrade can be rolled back.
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

# Additions to the pod, the Service and the ServiceAccount.
region: fra
extraEnv:
  - name: AWS_SECRET_ACCESS_KEY
    valueFrom: {secretKeyRef: {name: s3, key: secret}}
envFrom: [{secretRef: {name: s3}}]
extraVolumes: [{name: keys, secret: {secretName: content-keys}}]
extraVolumeMounts: [{name: keys, mountPath: /keys, readOnly: true}]
initContainers: [{name: prepare, image: example.org/prepare}]
extraContainers: [{name: agent, image: example.org/agent}]
commonLabels: {team: chat}
podLabels: {tier: edge}
podAnnotations: {example.org/logs: json}
podSecurityContext: {runAsUser: 1000, fsGroup: null}
securityContext: {readOnlyRootFilesystem: false}
priorityClassName: high
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: chat, operator: Exists}]}]
serviceAccount: {create: true, name: nodes, annotations: {example.org/role: chat}}
topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule}]
storage: {annotations: {example.org/backup: daily}}
monitoring: {enabled: true, labels: {release: prometheus}}
service:
  labels: {public: "true"}
  externalTrafficPolicy: Cluster
  sessionAffinity: ClientIP
  sessionAffinityConfig: {clientIP: {timeoutSeconds: 600}}
  ipFamilyPolicy: PreferDualStack
  ipFamilies: [IPv6, IPv4]
  loadBalancerClass: example.org/balancer
  loadBalancerIP: 203.0.113.1
  loadBalancerSourceRanges: [203.0.113.0/24]

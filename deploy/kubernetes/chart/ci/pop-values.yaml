mode: pop
join: {secret: pops}
monitoring: {enabled: true, rules: false}
web: {secret: chat-tls}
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

# Everything that a cluster can have.
region: fra
image: {tag: 1.2.3}
imagePullSecrets: [{name: registry}]
service: {type: NodePort, nodePort: 30443, annotations: {example.org/balancer: near}}
web: {secret: chat-tls, issuer: letsencrypt, names: [chat.example.org, www.example.org]}
storage: {class: fast, size: 20Gi}
settings: {STARLING_LOG_LEVEL: debug}
nodeSelector: {kubernetes.io/arch: arm64}
tolerations: [{key: chat, operator: Exists}]
monitoring: {enabled: true}
autoscaling: {enabled: true, predictive: {enabled: true}}
istio: {enabled: true}

# The first of several regions, with backups and routes.
region: fra
otherRegions: [iad]
demoApp: false
peering:
  annotations: {example.org/balancer: network}
  pods:
    - {address: "fra-0.example.org:7400", annotations: {example.org/name: fra-0}}
    - {address: "203.0.113.2:7400", loadBalancerIP: 203.0.113.2}
    - {address: "[2001:db8::3]:7400"}
trustedProxies: [10.244.0.0/16]
ingress: {hosts: [chat.example.org], className: traefik, tlsSecret: chat-tls, annotations: {example.org/buffering: "off"}}
httpRoute: {parentRefs: [{name: public, namespace: gateways}], hostnames: [api.example.org]}
backup:
  to: s3://backups/chat
  endpoint: https://s3.example.org
  keySecret: backup-key
  envFrom: [{secretRef: {name: s3}}]
  resources: {limits: {memory: 1Gi}}

# One shared name, and one name per pod.
region: fra
web: {secret: chat-tls, issuer: letsencrypt, names: [chat.example.org]}
publicAddress: $(POD_NAME).fra.chat.example.org:7400
peering:
  pods: [{address: "203.0.113.1:7400"}, {address: "203.0.113.2:7400"}, {address: "203.0.113.3:7400"}]

suite: a certificate that browsers trust
release: {name: chat, namespace: im}
set: {region: fra, web: {secret: chat-tls, issuer: letsencrypt, names: [chat.example.org]}}
tests:
  - it: is made by cert-manager
    template: certificate.yaml
    asserts:
      - equal: {path: spec.secretName, value: chat-tls}
      - equal: {path: spec.dnsNames, value: [chat.example.org]}

  - it: is shown by the nodes, whose clients come back to its name
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    asserts:
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: STARLING_WEB_CERT, value: /web/tls.crt}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: STARLING_ADVERTISE_CLIENTS, value: "chat.example.org:443"}}
      - equal: {path: "spec.template.spec.volumes[1].secret.secretName", value: chat-tls}

  - it: has a name and a place, if it is to be made
    set: {web.secret: ""}
    asserts:
      - failedTemplate: {}

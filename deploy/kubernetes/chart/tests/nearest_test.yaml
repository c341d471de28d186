suite: one name for all regions
release: {name: starling, namespace: im}
values: [../ci/nearest-values.yaml]
tests:
  - it: gives each pod a name, after the variable that it uses
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].env[0].name", value: POD_NAME}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: STARLING_PUBLIC_ADDRESS, value: "$(POD_NAME).fra.chat.example.org:7400"}}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: STARLING_ADVERTISE_CLIENTS, value: "chat.example.org:443"}}

  - it: gives each host a name, after the variable that it uses
    template: daemonset.yaml
    set: {mode: pop, join.secret: ticket, peering.pods: [], publicAddress: "$(HOST_NAME).chat.example.org:7400"}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].env[0].name", value: HOST_NAME}
      - contains: {path: "spec.template.spec.containers[0].env", content: {name: STARLING_PUBLIC_ADDRESS, value: "$(HOST_NAME).chat.example.org:7400"}}

  - it: sets no address with the values of an older release
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    set: {publicAddress: null}
    asserts:
      - notContains: {path: "spec.template.spec.containers[0].env", any: true, content: {name: STARLING_PUBLIC_ADDRESS}}

  - it: orders the name of a region
    template: certificate.yaml
    set: {publicAddress: "fra.chat.example.org:443"}
    asserts: [{equal: {path: spec.dnsNames, value: [chat.example.org, fra.chat.example.org]}}]

  - it: orders a wildcard for the pods, and no name that it covers
    template: certificate.yaml
    set: {web.names: [chat.example.org, www.fra.chat.example.org, fra.chat.example.org]}
    asserts: [{equal: {path: spec.dnsNames, value: [chat.example.org, fra.chat.example.org, "*.fra.chat.example.org"]}}]

  - it: refuses an address without a port
    template: statefulset.yaml
    set: {publicAddress: fra.chat.example.org}
    asserts: [{failedTemplate: {errorPattern: "must be a lowercase DNS name and a port"}}]

  - it: refuses a port that is too high
    template: statefulset.yaml
    set: {publicAddress: "fra.chat.example.org:74000"}
    asserts: [{failedTemplate: {errorPattern: "must be a lowercase DNS name and a port"}}]

  - it: refuses a variable that no wildcard covers
    template: statefulset.yaml
    set: {publicAddress: "fra.$(POD_NAME).example.org:7400"}
    asserts: [{failedTemplate: {errorPattern: "before the first dot"}}]

  - it: refuses a port that the pods' Services lack
    template: statefulset.yaml
    set: {publicAddress: "$(POD_NAME).example.org:443"}
    asserts: [{failedTemplate: {errorPattern: "whose addresses all have its port"}}]

  - it: refuses names for pods without Services
    template: statefulset.yaml
    set: {peering.pods: []}
    asserts: [{failedTemplate: {errorPattern: "needs peering.pods or calls.pods"}}]

  - it: refuses host names in cluster mode
    template: statefulset.yaml
    set: {publicAddress: "$(HOST_NAME).example.org:7400"}
    asserts: [{failedTemplate: {errorPattern: "only in pop mode"}}]

  - it: refuses one name for all hosts
    template: statefulset.yaml
    set: {mode: pop, join.secret: ticket, peering.pods: [], publicAddress: "fra.example.org:7400"}
    asserts: [{failedTemplate: {errorPattern: "must contain ..HOST_NAME"}}]

  - it: refuses a regional name that calls would use
    template: statefulset.yaml
    set: {web: {issuer: "", names: []}, publicAddress: "fra.example.org:443"}
    asserts: [{failedTemplate: {errorPattern: "needs the shared name in web.names"}}]

  - it: refuses a second public address
    template: statefulset.yaml
    set: {settings.STARLING_PUBLIC_ADDRESS: "fra.example.org:443"}
    asserts: [{failedTemplate: {errorPattern: "has no effect with publicAddress"}}]

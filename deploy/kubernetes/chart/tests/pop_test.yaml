suite: points of presence
release: {name: pops, namespace: im}
set: {mode: pop, region: sin, join.secret: ticket}
tests:
  - it: is a node on each machine, at an address that others reach
    template: daemonset.yaml
    asserts:
      - equal: {path: spec.template.spec.hostNetwork, value: true}
      - contains: {path: "spec.template.spec.containers[0].args", content: "--advertise=[$(HOST_IP)]:7400"}
      - contains: {path: spec.template.spec.volumes, content: {name: join, secret: {secretName: ticket}}}

  - it: has no balancer, no volumes and no rights
    templates: [statefulset.yaml, account.yaml, networkpolicy.yaml, istio.yaml]
    set: {istio.enabled: true}
    release: {upgrade: true} # an installation refuses that value
    asserts:
      - hasDocuments: {count: 0}

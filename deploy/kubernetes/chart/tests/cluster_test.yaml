suite: a cluster behind one Service
release: {name: chat, namespace: im}
set: {region: fra}
tests:
  - it: takes UDP and TCP at the same port, and sees from where they come
    template: services.yaml
    documentSelector: {path: metadata.name, value: chat-starling}
    set: {service.type: NodePort, service.nodePort: 30443}
    asserts:
      - equal:
          path: spec.ports
          value:
            - {name: https, protocol: TCP, port: 443, targetPort: https, nodePort: 30443}
            - {name: quic, protocol: UDP, port: 443, targetPort: quic, nodePort: 30443}
      - equal: {path: spec.externalTrafficPolicy, value: Local}

  - it: spreads its nodes over zones
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    asserts:
      - equal: {path: "spec.template.spec.topologySpreadConstraints[0].topologyKey", value: topology.kubernetes.io/zone}
      - equal: {path: spec.replicas, value: 3}
      - contains:
          path: "spec.template.spec.containers[0].env"
          content: {name: STARLING_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}

  - it: gives up one node at a time, when machines are drained
    template: statefulset.yaml
    documentSelector: {path: kind, value: PodDisruptionBudget}
    asserts:
      - equal: {path: spec.maxUnavailable, value: 1}
      - equal: {path: spec.selector.matchLabels, value: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: chat}}

  - it: has each node hand over what it has before it ends
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    asserts:
      - equal: {path: "spec.template.spec.containers[0].lifecycle.preStop.exec.command", value: [/edge-node, pod, stop, --data=/data/node]}
      - greaterOrEqual: {path: spec.template.spec.terminationGracePeriodSeconds, value: 90}

  - it: is where its machines are, if nobody says where
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    set: {region: ""}
    asserts:
      - contains:
          path: "spec.template.spec.containers[0].env"
          content: {name: REGION, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/region']"}}}

  - it: grants access to the join Secret, the volume claims, the pods and its StatefulSet and Service only
    template: account.yaml
    documentSelector: {path: kind, value: Role}
    asserts:
      - equal:
          path: rules
          value:
            - {apiGroups: [""], resources: [secrets], resourceNames: [chat-starling-cluster], verbs: [get, patch, delete]}
            - {apiGroups: [""], resources: [secrets], verbs: [create]}
            - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}
            - {apiGroups: [apps], resources: [statefulsets], resourceNames: [chat-starling], verbs: [get]}
            - {apiGroups: [""], resources: [pods], verbs: [get]}
            - {apiGroups: [""], resources: [services], resourceNames: [chat-starling], verbs: [get, patch]}

  - it: keeps its own port out of Istio
    templates: [statefulset.yaml, istio.yaml]
    set: {istio.enabled: true}
    asserts:
      - equal:
          path: spec.template.metadata.annotations["traffic.sidecar.istio.io/excludeInboundPorts"]
          value: "7400"
        template: statefulset.yaml
        documentSelector: {path: kind, value: StatefulSet}
      - equal: {path: 'spec.portLevelMtls["7400"].mode', value: DISABLE}
        template: istio.yaml
        documentSelector: {path: kind, value: PeerAuthentication}

suite: additions to the pod, the Service and the ServiceAccount
release: {name: chat, namespace: im}
values: [../ci/extras-values.yaml]
tests:
  - it: adds them to the StatefulSet
    template: statefulset.yaml
    documentSelector: {path: kind, value: StatefulSet}
    asserts: &pod
      - contains:
          path: spec.template.spec.containers[0].env
          content: {name: AWS_SECRET_ACCESS_KEY, valueFrom: {secretKeyRef: {name: s3, key: secret}}}
      - equal: {path: "spec.template.spec.containers[0].envFrom", value: [{secretRef: {name: s3}}]}
      - contains: {path: "spec.template.spec.containers[0].volumeMounts", content: {name: keys, mountPath: /keys, readOnly: true}}
      - contains: {path: spec.template.spec.volumes, content: {name: keys, secret: {secretName: content-keys}}}
      - equal: {path: "spec.template.spec.containers[1].name", value: agent}
      - equal: {path: "spec.template.spec.initContainers[0].name", value: prepare}
      - isSubset: {path: spec.template.metadata.labels, content: {team: chat, tier: edge, app.kubernetes.io/name: starling}}
      - equal: {path: spec.selector.matchLabels, value: {app.kubernetes.io/name: starling, app.kubernetes.io/instance: chat}}
      - isSubset: {path: spec.template.metadata.annotations, content: {example.org/logs: json}}
      - isSubset: {path: spec.template.spec, content: {serviceAccountName: nodes, priorityClassName: high}}
      - exists: {path: spec.template.spec.affinity.nodeAffinity}
      - isSubset: {path: spec.template.spec.securityContext, content: {runAsUser: 1000, runAsNonRoot: true}}
      - notExists: {path: spec.template.spec.securityContext.fsGroup}
      - isSubset: {path: "spec.template.spec.containers[0].securityContext", content: {readOnlyRootFilesystem: false, allowPrivilegeEscalation: false}}

  - it: adds them to the DaemonSet
    release: {upgrade: true} # an installation refuses the values without effect
    template: daemonset.yaml
    set: {mode: pop, join.secret: pops}
    asserts: *pod

  - it: configures the load balancer
    template: services.yaml
    documentSelector: {path: metadata.name, value: chat-starling}
    asserts:
      - isSubset:
          path: spec
          content: {sessionAffinity: ClientIP, loadBalancerClass: example.org/balancer, externalTrafficPolicy: Cluster, ipFamilies: [IPv6, IPv4]}

  - it: omits the load balancer's fields from other Service types
    release: {upgrade: true} # an installation refuses the values without effect
    template: services.yaml
    documentSelector: {path: metadata.name, value: chat-starling}
    set: {service.type: NodePort}
    asserts: [{notExists: {path: spec.loadBalancerClass}}]

  - it: annotates the ServiceAccount
    template: account.yaml
    documentSelector: {path: kind, value: ServiceAccount}
    asserts: [{isSubset: {path: metadata, content: {name: nodes, annotations: {example.org/role: chat}}}}]

  - it: binds the Role to an existing ServiceAccount
    release: {upgrade: true} # an installation refuses the values without effect
    template: account.yaml
    set: {serviceAccount.create: false}
    asserts:
      - hasDocuments: {count: 2}
      - equal: {path: "subjects[0].name", value: nodes}
        documentIndex: 1

  - it: labels the objects that Prometheus selects
    template: monitoring.yaml
    asserts: [{isSubset: {path: metadata.labels, content: {release: prometheus}}}]

  - it: runs "helm test" with the image of the nodes
    template: tests/chat.yaml
    asserts: [{matchRegex: {path: "spec.containers[0].image", pattern: ":v[0-9]"}}]

suite: values that are refused
templates: [statefulset.yaml, daemonset.yaml]
tests:
  - it: another way to run nodes
    set: {mode: serverless}
    asserts: [{failedTemplate: {errorPattern: "at '/mode': value must be one of 'cluster', 'pop'"}}]

  - it: a value that there is not
    set: {replicsa: 5}
    asserts: [{failedTemplate: {errorPattern: "additional properties 'replicsa' not allowed"}}]

  - it: a setting that is none
    set: {settings: {LOG_LEVEL: debug}}
    asserts: [{failedTemplate: {errorPattern: "invalid propertyName 'LOG_LEVEL'"}}]

  - it: no time to hand over
    set: {terminationGracePeriodSeconds: 30}
    asserts: [{failedTemplate: {errorPattern: "at '/terminationGracePeriodSeconds': minimum: got 30, want 90"}}]

  - it: points of presence that cannot join
    set: {mode: pop}
    asserts: [{failedTemplate: {errorPattern: "at '/join/secret': minLength: got 0, want 1"}}]

  - it: points of presence that come and go by load
    set: {mode: pop, join.secret: ticket, autoscaling.enabled: true}
    asserts: [{failedTemplate: {errorPattern: "at '/autoscaling/enabled': value must be false"}}]

  - it: a pod label that would break the selector
    set: {podLabels: {app.kubernetes.io/name: other}}
    asserts: [{failedTemplate: {errorPattern: "invalid propertyName 'app.kubernetes.io/name'"}}]

  - it: a mount without a path
    set: {extraVolumeMounts: [{name: keys}]}
    asserts: [{failedTemplate: {errorPattern: "missing property 'mountPath'"}}]

  - it: a lead time that the nodes would refuse
    set: {autoscaling.predictive.lead: 7m}
    asserts: [{failedTemplate: {errorPattern: "at '/autoscaling/predictive/lead': '7m' does not match"}}]

  - it: a value of cluster mode in pop mode
    template: statefulset.yaml
    set: {mode: pop, join.secret: ticket, replicas: 5}
    asserts: [{failedTemplate: {errorPattern: "replicas has no effect in pop mode"}}]

  - it: a value of pop mode in cluster mode
    template: statefulset.yaml
    set: {storage.hostPath: /srv}
    asserts: [{failedTemplate: {errorPattern: "storage.hostPath has no effect in cluster mode"}}]

  - it: options of a load balancer without one
    template: statefulset.yaml
    set: {service.type: NodePort, service.loadBalancerIP: 203.0.113.1}
    asserts: [{failedTemplate: {errorPattern: "service.loadBalancerIP has no effect"}}]

  - it: a forecast without autoscaling
    template: statefulset.yaml
    set: {autoscaling.predictive.enabled: true}
    asserts: [{failedTemplate: {errorPattern: "autoscaling.predictive.enabled has no effect"}}]

  - it: a backup without an archive
    template: statefulset.yaml
    set: {backup.keep: 0}
    asserts: [{failedTemplate: {errorPattern: "backup.keep has no effect without backup.to"}}]

  - it: a backup into the pod
    template: statefulset.yaml
    set: {backup.to: /backups}
    asserts: [{failedTemplate: {errorPattern: "backup.to must start with s3://"}}]

  - it: a region that nobody can reach
    template: statefulset.yaml
    set: {join.secret: ticket}
    asserts: [{failedTemplate: {errorPattern: "join.secret needs peering.pods"}}]

  - it: too few public addresses
    template: statefulset.yaml
    set: {peering.pods: [{address: "a.example.org:7400"}]}
    asserts: [{failedTemplate: {errorPattern: "an address for each of the 3 pods"}}]

  - it: an app choice in a release that joins
    template: statefulset.yaml
    set: {mode: pop, join.secret: ticket, demoApp: false}
    asserts: [{failedTemplate: {errorPattern: "demoApp has no effect"}}]

  - it: a route whose proxy is not trusted
    template: statefulset.yaml
    set: {ingress.hosts: [chat.example.org]}
    asserts: [{failedTemplate: {errorPattern: "need trustedProxies"}}]

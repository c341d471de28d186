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

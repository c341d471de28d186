package peerop

// PushConfiguredArgs are the arguments of PushConfigured.
type PushConfiguredArgs struct{ App string }

// PushConfigured returns the receiving node's name once it has the current push settings of an app.
var PushConfigured = define[PushConfiguredArgs, []string]("push.configured.here")

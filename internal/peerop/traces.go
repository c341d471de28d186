package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// Trace returns the hops that the receiving node recorded for one trace.
	Trace = define[admin.TraceArgs, []admin.TraceHop]("trace.here")
	// Traces lists the traced messages that the receiving node's clients sent.
	Traces = define[admin.TracesArgs, []admin.TraceInfo]("traces.here")
)

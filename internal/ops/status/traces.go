package status

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// ServeTraces registers the operations that read message traces.
func ServeTraces(reg *query.Registry, tracer *tracing.Tracer) {
	query.Handle(reg, peerop.Trace, func(_ context.Context, _ relay.Peer, args admin.TraceArgs) ([]admin.TraceHop, error) {
		id, err := tracing.ParseID(args.Trace)
		if err != nil {
			return nil, err
		}
		return tracer.Hops(id), nil
	})
	query.Handle(reg, admin.Trace, func(ctx context.Context, _ relay.Peer, args admin.TraceArgs) ([]admin.TraceHop, error) {
		if _, err := tracing.ParseID(args.Trace); err != nil {
			return nil, err
		}
		hops := query.Gather(ctx, reg, peerop.Trace, args)
		slices.SortStableFunc(hops, func(a, b admin.TraceHop) int { return cmp.Compare(a.Arrived, b.Arrived) })
		return query.Fit(hops), nil
	})
	query.AllNodes(reg, admin.Traces, peerop.Traces,
		func(args admin.TracesArgs) []admin.TraceInfo { return newestTraces(tracer.Messages(args)) }, newestTraces)
}

// newestTraces sorts traces newest first and keeps as many as fit in a response.
func newestTraces(traces []admin.TraceInfo) []admin.TraceInfo {
	slices.SortFunc(traces, func(a, b admin.TraceInfo) int { return cmp.Compare(b.Arrived, a.Arrived) })
	return query.Fit(traces)
}

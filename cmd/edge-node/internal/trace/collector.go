package trace

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/tracing"
)

// A Collector is an OpenTelemetry collector. With only Addr set, it receives every trace as JSON over HTTP.
type Collector struct {
	Addr   string // the URL of export requests
	Header http.Header

	protocol  string
	gzip      bool
	timeout   time.Duration
	client    *http.Client
	resource  map[string]string // overrides the default resource attributes
	dropRatio float64           // the share of traces that are not exported
}

// sampled reports whether a trace is exported. The result depends only on the ID, so all nodes agree.
func (c Collector) sampled(trace string) bool {
	sum := sha256.Sum256([]byte(trace))
	return float64(binary.BigEndian.Uint32(sum[:]))/(1<<32) >= c.dropRatio
}

func (c Collector) resourceOf(node, region string) (r otlpResource) {
	all := map[string]string{"service.name": "edge-node", "service.instance.id": node, "cloud.region": region}
	maps.Copy(all, c.resource)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		r.Attributes = append(r.Attributes, attributes(key, all[key])...)
	}
	return r
}

// Take exports what a node did. The span of a message is that of the node which took it from its client,
// until the ack; those of all other nodes are below it, and find it by its id, which follows from
// the message. Users are not named.
func (c Collector) Take(ctx context.Context, traced []tracing.Traced) error {
	var spans []otlpSpan
	node, region := "", ""
	for _, t := range traced {
		if !c.sampled(t.Trace) {
			continue
		}
		acked := map[string]int64{}
		for _, h := range t.Hops {
			if h.What == admin.HopAck || h.What == admin.HopKeep {
				acked[h.Message] = h.Arrived
			}
		}
		for _, h := range t.Hops {
			node, region = h.Node, h.Region
			whole := spanID(t.Trace, h.Message)
			span := otlpSpan{
				TraceID: t.Trace, SpanID: spanID(t.Trace, h.Message, h.Node, h.What, h.To, h.User, nanos(h.Arrived)), Parent: whole, Name: h.What, Kind: otlpInternal,
				Start: nanos(h.Arrived), End: nanos(max(h.Arrived, h.Left)), Attributes: attributes("app", h.App, "room", h.Room, "from", h.From, "to", h.To),
			}
			if h.What == admin.HopEdge {
				span.SpanID, span.Parent, span.Name, span.End = whole, "", "message", nanos(max(h.Arrived, h.Left, acked[h.Message]))
			}
			spans = append(spans, span)
		}
	}
	if len(spans) == 0 {
		return nil
	}
	return c.post(ctx, otlpTraces{[]otlpResourceSpans{{
		Resource:   c.resourceOf(node, region),
		ScopeSpans: []otlpScopeSpans{{otlpScope{"starling"}, spans}},
	}}})
}

// spanID follows from what a span is of.
func spanID(of ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(of, "\x00")))
	return hex.EncodeToString(sum[:8])
}

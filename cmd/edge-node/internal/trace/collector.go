package trace

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/starling-im/starling"
)

// A Collector of OpenTelemetry takes traces over HTTP.
type Collector struct {
	Addr   string // with the path for traces
	Header http.Header
}

// CollectorOf is the one that a configuration names, or else the environment, as OpenTelemetry says it:
// OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, or below OTEL_EXPORTER_OTLP_ENDPOINT, and OTEL_EXPORTER_OTLP_HEADERS.
// ok is false if none does.
func CollectorOf(configured string, env func(string) string) (c Collector, ok bool, err error) {
	c.Addr = cmp.Or(configured, env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"))
	if root := env("OTEL_EXPORTER_OTLP_ENDPOINT"); c.Addr == "" && root != "" {
		c.Addr = strings.TrimRight(root, "/") + tracesPath
	}
	if c.Addr == "" {
		return c, false, nil
	}
	if c.Addr, err = OTLPAddr(c.Addr); err != nil {
		return c, false, err
	}
	c.Header = http.Header{}
	for pair := range strings.SplitSeq(env("OTEL_EXPORTER_OTLP_HEADERS"), ",") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			plain, err := url.PathUnescape(strings.TrimSpace(value))
			if err != nil {
				return c, false, fmt.Errorf("OTEL_EXPORTER_OTLP_HEADERS: %w", err)
			}
			c.Header.Set(strings.TrimSpace(name), plain)
		}
	}
	return c, true, nil
}

const (
	// exportWithin bounds an export, and otlpAnswer how much of what a collector says
	// against it is read, in bytes.
	exportWithin = 10 * time.Second
	otlpAnswer   = 1 << 10
)

func (c Collector) post(ctx context.Context, traces otlpTraces) error {
	body, err := json.Marshal(traces)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, exportWithin)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Addr, bytes.NewReader(body))
	if err != nil {
		return err
	}
	for name, values := range c.Header {
		q.Header[name] = values
	}
	q.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(q)
	if err != nil {
		return fmt.Errorf("cannot reach the trace collector: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		said, _ := io.ReadAll(io.LimitReader(answer.Body, otlpAnswer))
		return fmt.Errorf("the collector at %s rejected the trace: %s %s", c.Addr, answer.Status, bytes.TrimSpace(said))
	}
	return nil
}

// Take exports what a node did. The span of a message is that of the node which took it from its client,
// until the ack; those of all other nodes are below it, and find it by its id, which follows from
// the message. Users are not named.
func (c Collector) Take(ctx context.Context, traced []starling.Traced) error {
	var spans []otlpSpan
	node, region := "", ""
	for _, t := range traced {
		acked := map[string]int64{}
		for _, h := range t.Hops {
			if h.What == starling.HopAck || h.What == starling.HopKeep {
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
			if h.What == starling.HopEdge {
				span.SpanID, span.Parent, span.Name, span.End = whole, "", "message", nanos(max(h.Arrived, h.Left, acked[h.Message]))
			}
			spans = append(spans, span)
		}
	}
	return c.post(ctx, otlpTraces{[]otlpResourceSpans{{
		Resource:   otlpResource{attributes("service.name", "edge-node", "service.instance.id", node, "cloud.region", region)},
		ScopeSpans: []otlpScopeSpans{{otlpScope{"starling"}, spans}},
	}}})
}

// spanID follows from what a span is of.
func spanID(of ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(of, "\x00")))
	return hex.EncodeToString(sum[:8])
}

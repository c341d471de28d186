package operations_test

import (
	"bufio"
	"math"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// natively returns a metric as Prometheus scrapes it with native histograms enabled.
func natively(t *testing.T, n *simcluster.TestNode, name string) *dto.Histogram {
	t.Helper()
	answer := httptest.NewRecorder()
	r := httptest.NewRequest("GET", "/metrics", nil)
	r.Header.Set("Accept", "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited")
	n.Metrics().ServeHTTP(answer, r)
	for in := bufio.NewReader(answer.Body); ; {
		var f dto.MetricFamily
		if err := protodelim.UnmarshalFrom(in, &f); err != nil {
			t.Fatalf("%s is not exported: %v", name, err)
		}
		if f.GetName() == name {
			return f.Metric[0].GetHistogram()
		}
	}
}

// Histograms are native, high-resolution and sparse, with some classic buckets as a fallback.
func TestHistogramsAreNative(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		f, err := c.Follow(t.Context(), "r", 0)
		ok(t, err)
		const events = 20
		for range events {
			_, err := c.Publish(t.Context(), client.Message{Room: "r", Content: "x"})
			ok(t, err)
			_, err = f.Next(t.Context())
			ok(t, err)
		}
		for _, name := range []string{"starling_relay_wait_seconds", "starling_relay_turn_seconds"} {
			h := natively(t, w.Nodes["fra-1"].Node, name)
			if h.GetSchema() != 3 || h.GetSampleCount() < events || h.GetZeroThreshold() != math.Exp2(-20) {
				t.Errorf("%s is %v", name, h)
			}
			// Virtual time does not advance during computation, so all durations are short.
			if last := h.Bucket[len(h.Bucket)-1]; h.GetZeroCount() == 0 || last.GetUpperBound() != 4 || last.GetCumulativeCount() != h.GetSampleCount() {
				t.Errorf("%s is %v", name, h)
			}
		}
		ok(t, c.Close())
		w.StopAll()
	})
}

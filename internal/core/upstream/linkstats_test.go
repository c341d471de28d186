package upstream

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
)

func TestStatsTableSignalsSignificantChanges(t *testing.T) {
	table, now := newStatsTable(), time.Unix(0, 0)
	for _, step := range []struct {
		name        string
		elapsed     time.Duration
		links       []admin.LinkFacts // nil: the node did not answer
		significant bool
		rtt         float64
	}{
		{"new link", 0, []admin.LinkFacts{{To: "b", RTT: 100}}, true, 100},
		{"small change", 0, []admin.LinkFacts{{To: "b", RTT: 109}}, false, 109},
		{"large change", 0, []admin.LinkFacts{{To: "b", RTT: 90}}, true, 90},
		{"new price", 0, []admin.LinkFacts{{To: "b", RTT: 90, Price: 0.01}}, true, 90},
		{"no answer", statsLifetime, nil, false, 90},
		{"expired", time.Second, nil, true, 0},
		{"implausible", 0, []admin.LinkFacts{{To: "b", RTT: maxReportedRTT + 1}}, false, 0},
	} {
		polled := map[string][]admin.LinkFacts{}
		if step.links != nil {
			polled["a"] = step.links
		}
		before := table.changed()
		now = now.Add(step.elapsed)
		table.update(polled, now)
		significant := false
		select {
		case <-before:
			significant = true
		default:
		}
		if rtt := table.snapshot()["a"].links["b"].RTT; significant != step.significant || rtt != step.rtt {
			t.Errorf("%s: significant = %v, RTT = %v; want %v, %v", step.name, significant, rtt, step.significant, step.rtt)
		}
	}
}

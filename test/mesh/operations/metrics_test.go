package operations_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// exported describes the metrics of a scrape in the format of docs/reference/metrics.md.
func exported(page string) []string {
	labels := make(map[string]string)
	for _, m := range regexp.MustCompile(`(?m)^(starling_\w+)(?:\{(.*)\})? `).FindAllStringSubmatch(page, -1) {
		var names []string
		for _, l := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(m[2], -1) {
			names = append(names, "`"+l[1]+"`")
		}
		labels[m[1]] = strings.Join(names, ", ")
	}
	var rows []string
	for _, m := range regexp.MustCompile(`(?m)^# HELP (starling_\w+) (.*)\n# TYPE \w+ (\w+)$`).FindAllStringSubmatch(page, -1) {
		if m[3] == "histogram" {
			for _, part := range []string{"_bucket", "_sum", "_count"} {
				delete(labels, m[1]+part)
			}
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |", m[1], m[3], labels[m[1]], m[2]))
		delete(labels, m[1])
	}
	return append(rows, slices.Sorted(maps.Keys(labels))...)
}

// TestMetricsAreDocumented compares a mesh node's metrics with their reference page.
func TestMetricsAreDocumented(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile(simcluster.RepoRoot + "/docs/reference/metrics.md")
	ok(t, err)
	documented := regexp.MustCompile("(?m)^\\| `starling_.*$").FindAllString(string(doc), -1)
	slices.Sort(documented)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		c := w.Dial("alice", 0)
		f, err := c.Follow(t.Context(), "r", 0)
		ok(t, err)
		_, err = c.Publish(t.Context(), client.Message{Room: "r", Content: "x"})
		ok(t, err)
		_, err = f.Next(t.Context())
		ok(t, err)
		var apps []starling.AppInfo
		ok(t, w.Ask("fra-1", "apps.set", &apps, "quota", "demo", "connections=4"))
		seedSessions(w, "fra-1", 2, func(time.Time) int { return 1 })
		time.Sleep(18 * time.Second) // the load is counted every 15 seconds
		_, err = simcluster.OperateOn(w, "fra-1", admin.AddSite, w.SiteArgs("plant", 1, "demo"))
		ok(t, err)
		page := simcluster.Scrape(w.Nodes["fra-1"].Node)
		got := exported(page)
		slices.Sort(got)
		if !slices.Equal(got, documented) {
			t.Errorf("exported:\n%s\ndocumented:\n%s", strings.Join(got, "\n"), strings.Join(documented, "\n"))
		}
		for metric, least := range map[string]float64{
			`starling_ready`: 1, `starling_sessions{transport="quic"}`: 1, `starling_members{state="alive"}`: 3, `starling_links{path="udp"}`: 2,
			`starling_link_min_rtt_seconds{peer="iad-1"}`:                                  0.01,
			`starling_link_messages_total{class="raft",direction="sent",peer="iad-1"}`:     10,
			`starling_link_messages_total{class="raft",direction="received",peer="iad-1"}`: 10,
			`starling_link_bytes_total{class="gossip",direction="sent",peer="iad-1"}`:      100,
			`starling_info{node="fra-1",region="fra",version="sim"}`:                       1,
			`starling_quota_used_ratio{app="demo",quota="connections"}`:                    0.25,
			`starling_sends_admitted_total`:                                                1,
			`starling_sends_ended_total{outcome="acked"}`:                                  1,
			`starling_ack_seconds_bucket{le="0.5"}`:                                        1,
			`starling_relay_lag_seconds_count`:                                             1,
			`starling_disk_write_seconds_count`:                                            1,
			`starling_disk_free_bytes`:                                                     1,
			`starling_link_packets_total{peer="iad-1"}`:                                    10,
			`starling_clock_seconds`:                                                       float64(time.Now().Unix() - 1),
			`starling_relay_topics`:                                                        1,
			`starling_relay_followers`:                                                     1,
			`starling_relay_events_total`:                                                  1,
			`starling_relay_bytes_total`:                                                   10,
			`starling_relay_tail_reads_total{result="hit"}`:                                1,
			`starling_relay_wait_seconds_count`:                                            1,
			`starling_relay_turn_seconds_bucket{le="+Inf"}`:                                1,
			`starling_link_bytes_total{class="events",direction="received",peer="sin-1"}`:  10,
		} {
			if v := simcluster.Value(t, page, metric); v < least {
				t.Errorf("%s is %v", metric, v)
			}
		}
		ok(t, c.Close())
		loseTwo(t, w)
		w.StopAll()
	})
}

// loseTwo removes two of three nodes: the groups become under-replicated, then leaderless.
func loseTwo(t *testing.T, w *simcluster.World) {
	t.Helper()
	left := w.Nodes["fra-1"].Node
	await := func(metric string, is func(float64) bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !is(simcluster.Value(t, simcluster.Scrape(left), metric)); time.Sleep(time.Second) {
			if time.Now().After(end) {
				t.Fatalf("%s is %v", metric, simcluster.Value(t, simcluster.Scrape(left), metric))
			}
		}
	}
	const leads = `starling_replicas{state="leader"}`
	page := simcluster.Scrape(left)
	if simcluster.Value(t, page, "starling_groups_lacking") != 0 || simcluster.Value(t, page, leads) == 0 || simcluster.Value(t, page, "starling_groups") != 4 {
		t.Errorf("a mesh that is whole has %v groups, of which this node leads %v, and %v lack replicas",
			simcluster.Value(t, page, "starling_groups"), simcluster.Value(t, page, leads), simcluster.Value(t, page, "starling_groups_lacking"))
	}
	w.Stop("sin-1")
	await("starling_groups_lacking", func(n float64) bool { return n > 0 })
	w.Stop("iad-1")
	await(leads, func(n float64) bool { return n == 0 })
}

// TestHistoryHasItsOwnSessions reads a long history on a node without a replica. Pages arrive in
// the bulk traffic class over sessions that close when idle. A node that does not support such
// sessions sends them over its link.
func TestHistoryHasItsOwnSessions(t *testing.T) {
	t.Parallel()
	for _, older := range []bool{false, true} {
		t.Run(fmt.Sprint("older=", older), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { readsHistory(t, older) })
		})
	}
}

func readsHistory(t *testing.T, older bool) {
	w := simcluster.NewWorld(t, "fra", "iad", "sin", "gru", "syd")
	w.Before = func(n *simcluster.NodeSetup) {
		if older {
			n.NoHistorySessions = true
		}
	}
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	author := w.Dial("alice", 0)
	const events = 300
	simcluster.Fill(t, author, "r", events, 1000)
	ok(t, author.Close())
	bulk := func(n *simcluster.TestNode) (sum float64) {
		page := simcluster.Scrape(n)
		for _, p := range w.Peers {
			sum += simcluster.Value(t, page, fmt.Sprintf(`starling_link_messages_total{class="bulk",direction="received",peer=%q}`, p.ID))
		}
		return sum
	}
	frames := 0. // to nodes that have no replica
	for i, p := range w.Peers {
		n := w.Nodes[p.ID].Node
		had := bulk(n)
		c := w.Dial("bob", i)
		for after := uint64(0); after < events; {
			page, err := c.History(t.Context(), "r", after, 0)
			ok(t, err)
			after = page.Events[len(page.Events)-1].Seq
		}
		frames += bulk(n) - had
		if open := n.Histories(); older && open > 0 {
			t.Errorf("%s: %d sessions", p.ID, open)
		}
		ok(t, c.Close())
	}
	if older != (frames < 5) {
		t.Errorf("%v frames of bulk", frames)
	}
	time.Sleep(90 * time.Second) // a session closes one minute after its last page
	for _, p := range w.Peers {
		if n := w.Nodes[p.ID].Node.Histories(); n != 0 {
			t.Errorf("%s: %d sessions after a pause", p.ID, n)
		}
	}
	w.StopAll()
}

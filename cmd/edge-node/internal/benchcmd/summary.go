package benchcmd

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/replay"
	"github.com/starling-im/starling/geo"
)

// Summary is the result of a replay.
type Summary struct {
	Run string `json:"run"`
	replay.Verdict
	Sessions  client.Ends `json:"sessions"`
	Seconds   float64     `json:"seconds"`
	PerSecond float64     `json:"per_second"`
	P50       float64     `json:"p50_ms"`
	P99       float64     `json:"p99_ms"`
	Pairs     []pair      `json:"pairs,omitempty"`
	Links     []linkCount `json:"links"`
	// Copies is, for each region, the number of copies received from other regions per event of a
	// remote room.
	Copies map[string]float64 `json:"copies,omitempty"`
}

// pair is a replay.Pair with the lower bounds that distance and the quorum impose.
type pair struct {
	replay.Pair
	RTT          float64            `json:"rtt_ms"`
	AckBound     float64            `json:"ack_bound_ms"`
	DeliverBound map[string]float64 `json:"deliver_bound_ms"`
}

// linkCount is the traffic that a replay added to a link.
type linkCount struct {
	admin.LinkInfo
	// PerEvent is the number of copies of each event on this link.
	PerEvent float64 `json:"per_event"`
}

func summarize(j *replay.Judge, cfg replay.Config, took time.Duration) *Summary {
	s := &Summary{Run: cfg.Run, Verdict: j.Verdict(), Seconds: round(took.Seconds()), Links: []linkCount{}}
	if s.Seconds > 0 {
		s.PerSecond = round(float64(s.Acked) / s.Seconds)
	}
	ms := j.Latency(0.5, 0.99)
	s.P50, s.P99 = ms[0], ms[1]
	return s
}

func round(x float64) float64 { return math.Round(x*1000) / 1000 }

func join(parts []string) string { return strings.Join(parts, ", ") }

// meshLinks returns the counters of all links, or nil on failure.
func (a *app) meshLinks(ctx context.Context) []admin.LinkInfo {
	links, err := cli.CallOp(ctx, a.App, admin.Links, admin.NoArgs{})
	if err != nil {
		a.Logger().Info("cannot get link statistics", "err", err)
	}
	return links
}

// addMesh adds the rooms' home regions and the copies per link to the summary.
func (a *app) addMesh(ctx context.Context, s *Summary, j *replay.Judge, mesh *home.Context, o *replayOptions, before []admin.LinkInfo) {
	homes := a.homes(ctx, o)
	for _, p := range j.Pairs(func(room string) string { return homes[room] }) {
		s.Pairs = append(s.Pairs, withBounds(p, mesh))
	}
	var known bool
	if s.Links, known = linkCounts(s.Events, before, a.meshLinks(ctx)); known {
		s.Copies = copies(s, j.RoomEvents(), homes, mesh)
	}
}

// linkCounts returns the events that crossed each link during the replay. The counts are unknown
// if a node restarted, because that resets its counters.
func linkCounts(events int, before, after []admin.LinkInfo) (counts []linkCount, known bool) {
	type link struct{ from, to, class string }
	was := make(map[link]admin.LinkInfo)
	since := make(map[string]int64)
	for _, l := range before {
		was[link{l.From, l.To, l.Class}] = l
		since[l.From] = l.Since
	}
	for _, l := range after {
		if began, ok := since[l.From]; ok && began != l.Since {
			return nil, false
		}
		l.Events -= was[link{l.From, l.To, l.Class}].Events
		if l.Events > 0 && events > 0 {
			counts = append(counts, linkCount{l, round(float64(l.Events) / float64(events))})
		}
	}
	return counts, true
}

// homes maps the first page of rooms to their home regions.
func (a *app) homes(ctx context.Context, o *replayOptions) map[string]string {
	homes := make(map[string]string)
	u := o.UserFlags
	rooms, err := a.Rooms(ctx, &u, "")
	if err != nil {
		a.Logger().Info("cannot list rooms", "err", err)
	}
	for _, r := range rooms {
		homes[r.Room] = r.Region
	}
	return homes
}

// withBounds adds lower bounds to a pair's latencies: half a round trip to the room's home, one
// round trip from there to the nearest other voter, and half a round trip back or to the
// subscriber. A subscriber in another region may be at a voter, which does not wait for that round
// trip. Without --wan, the bounds are 0.
func withBounds(p replay.Pair, mesh *home.Context) pair {
	b := pair{Pair: p, DeliverBound: make(map[string]float64)}
	rtt := func(x, y string) float64 {
		if !mesh.WAN {
			return 0
		}
		d, _ := geo.Pops().RTT(x, y)
		return float64(d.Microseconds()) / 1000
	}
	quorum := math.Inf(1)
	for _, r := range mesh.Regions() {
		if r != p.Home {
			quorum = min(quorum, rtt(p.Home, r))
		}
	}
	if len(mesh.Regions()) < 3 {
		quorum = 0 // all voters are in the home region
	}
	b.RTT = round(rtt(p.From, p.Home))
	b.AckBound = round(b.RTT + quorum)
	for to := range p.Deliver {
		fromHome := rtt(p.Home, to) / 2
		if to == p.Home {
			fromHome += quorum
		}
		b.DeliverBound[to] = round(b.RTT/2 + fromHome)
	}
	return b
}

// copies computes Summary.Copies. It returns nil if a room's home region is unknown.
func copies(s *Summary, events map[string]int, homes map[string]string, mesh *home.Context) map[string]float64 {
	for room := range events {
		if homes[room] == "" {
			return nil
		}
	}
	region := make(map[string]string)
	for _, n := range mesh.Nodes {
		region[n.ID] = n.Region
	}
	far := make(map[string]float64)
	for _, r := range mesh.Regions() {
		in, abroad := 0.0, 0
		for _, l := range s.Links {
			if region[l.To] == r && region[l.From] != r {
				in += float64(l.Events)
			}
		}
		for room, n := range events {
			if homes[room] != r {
				abroad += n
			}
		}
		if abroad > 0 {
			far[r] = round(in / float64(abroad))
		}
	}
	return far
}

// printSummary prints the summary as tables or as one JSON object.
func (a *app) printSummary(s *Summary, mesh *home.Context) error {
	if a.JSON {
		if mesh.WAN {
			a.printPairs(s, tabwriter.NewWriter(a.Stderr, 0, 0, 2, ' ', tabwriter.AlignRight))
		}
		return a.PrintJSON(s)
	}
	fmt.Fprintf(a.Stdout, "run %s: %s in %.1f s, %.0f acked per second\n", s.Run, cli.Plural(s.Messages, "message"), s.Seconds, s.PerSecond)
	fmt.Fprintf(a.Stdout, "acked %d, rejected %d, unknown %d, events %d; acks p50 %.1f ms, p99 %.1f ms\n",
		s.Acked, s.Rejected, s.Unknown, s.Events, s.P50, s.P99)
	if s.Before > 0 {
		fmt.Fprintf(a.Stdout, "%d acked messages already existed: sent by an earlier run, or resent after a lost ack\n", s.Before)
	}
	if s.Sessions.Moved+s.Sessions.Lost > 0 {
		fmt.Fprintf(a.Stdout, "%s by a draining node, %d lost\n", cli.Plural(s.Sessions.Moved, "session")+" redirected", s.Sessions.Lost)
	}
	fmt.Fprintln(a.Stdout)
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "REGION\tDELIVERED\tGAPS\tDUPLICATES\tDISORDER\tCOPIES\tSHA256")
	for _, name := range slices.Sorted(maps.Keys(s.Regions)) {
		r := s.Regions[name]
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%s\t%.16s…\n", name, r.Delivered, r.Gaps, r.Duplicates, r.Disorder, copiesOf(s, name), r.SHA256)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(a.Stdout, copiesNote)
	if mesh.WAN {
		fmt.Fprintln(a.Stdout)
		a.printPairs(s, tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight))
		fmt.Fprintln(a.Stdout, boundNote)
	}
	return nil
}

// The notes below the tables.
const (
	copiesNote = "COPIES: cross-region copies received for each event of a room in another region; 1 is optimal."
	boundNote  = `(bound): the lowest possible latency. See "edge-node replay --help".`
)

// copiesOf formats a region's copies, or a dash if the region has no remote rooms.
func copiesOf(s *Summary, region string) string {
	n, ok := s.Copies[region]
	if !ok {
		return "-"
	}
	return fmt.Sprintf("%.2f", n)
}

// printPairs prints the latencies of each pair of regions with their lower bounds.
func (a *app) printPairs(s *Summary, w *tabwriter.Writer) {
	regions := slices.Sorted(maps.Keys(s.Regions))
	fmt.Fprint(w, "p50 in ms (bound)\tsender\thome\trtt\tack\t")
	for _, to := range regions {
		fmt.Fprintf(w, "to %s\t", to)
	}
	fmt.Fprintln(w)
	for _, p := range s.Pairs {
		fmt.Fprintf(w, "\t%s\t%s\t%.1f\t%.1f (%.1f)\t", p.From, p.Home, p.RTT, p.AckP50, p.AckBound)
		for _, to := range regions {
			fmt.Fprintf(w, "%.1f (%.1f)\t", p.Deliver[to], p.DeliverBound[to])
		}
		fmt.Fprintln(w)
	}
	_ = w.Flush()
}

// progress shows the replay's progress until stop is called.
func (a *app) progress(j *replay.Judge, records *replay.Records) (stop func()) {
	return a.ShowProgress("replay", func() (string, float64) {
		sent, acked, ended, since := j.Progress()
		return fmt.Sprintf("%d sent, %d acked, %.0f/s", sent, acked, float64(acked)/since.Seconds()), records.Share() * ended
	})
}

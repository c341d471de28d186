package operations_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A Frankfurt room has subscribers in Singapore and Hong Kong. A tenfold link cost, for both,
// switches the upstream of Singapore's relay to Hong Kong, which receives the room anyway. Every
// subscriber still sees each event once, and each region receives one copy.
func TestCostMovesARelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		room := simcluster.RoomOf("hkg-1", "sin-1", "sin-2") // Hong Kong must not use Singapore as its upstream
		w := simcluster.NewWorld(t, "fra", "ams", "lhr", "sin", "sin", "hkg")
		at := func(price float64) {
			var costs []starling.Cost
			for _, r := range []string{"fra-1", "ams", "lhr"} { // a node, and regions
				costs = append(costs, starling.Cost{To: r, Price: price})
			}
			w.Costs = map[string][]starling.Cost{"sin-1": costs, "sin-2": costs, "hkg-1": costs}
		}
		at(0.02)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		speaker, said := w.Dial("alice", 0), 0
		say := func(many int) {
			for range many {
				said++
				_, err := speaker.Publish(t.Context(), client.Message{Room: room, Content: fmt.Sprint("hello ", said)})
				ok(t, err)
			}
		}
		say(1)
		ctx, cancel := context.WithCancel(t.Context())
		var listeners []*client.Client
		var observers []*simcluster.Observer
		for i := 3; i < 6; i++ {
			c := w.Dial(fmt.Sprint("bob-", i), i)
			listeners = append(listeners, c)
			observers = append(observers, w.Observe(ctx, c, room))
		}
		time.Sleep(time.Minute)
		say(20)
		time.Sleep(10 * time.Second)
		checkPath(t, w, room, "far replica", "in hkg, which forwards to")

		at(0.2)
		for _, id := range []string{"sin-1", "sin-2", "hkg-1"} {
			w.Stop(id)
		}
		w.Start("hkg-1") // it then relays the room, at that cost
		time.Sleep(30 * time.Second)
		w.Start("sin-1")
		w.Start("sin-2")
		time.Sleep(2 * time.Minute)
		checkPath(t, w, room, "detour", "0.2 per GB more expensive, which counts as 200.0 ms")
		before := relayed(t, w)
		say(50)
		time.Sleep(10 * time.Second)
		for i, o := range observers {
			if seen := o.Events(t); len(seen) != said {
				t.Errorf("observer %d saw %d events of %d", i, len(seen), said)
			}
		}
		for region, events := range relayed(t, w) {
			if got := events - before[region]; got != 50 {
				t.Errorf("%d copies of 50 events went into %s", got, region)
			}
		}
		cancel()
		for i, o := range observers {
			<-o.Done
			ok(t, listeners[i].Close())
		}
		ok(t, speaker.Close())
		w.StopAll()
	})
}

// checkPath checks the upstream through which Singapore's relay receives a room, and that its
// reasons mention the given text.
func checkPath(t *testing.T, w *simcluster.World, room, role, reason string) {
	t.Helper()
	answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "path", "demo", room, "sin")
	ok(t, err)
	var p starling.PathInfo
	ok(t, json.Unmarshal(answer, &p))
	text := string(answer)
	for i, h := range p.Hops {
		if h.Region != "sin" || h.Role == "region relay" {
			continue
		}
		if h.Role != role || !h.Followed || !strings.Contains(strings.Join(h.Why, "\n"), reason) {
			t.Errorf("hop %d is by %q, want %q because of %q: %s", i, h.Role, role, reason, text)
		}
	}
	if last := p.Hops[len(p.Hops)-1]; p.Incomplete != "" || last.Follows != "" || p.RTT < 150 {
		t.Errorf("the path does not end at a replica: %s", text)
	}
}

// relayed counts the events that relays have sent to the remote regions.
func relayed(t *testing.T, w *simcluster.World) map[string]uint64 {
	t.Helper()
	answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "links")
	ok(t, err)
	var links []starling.LinkInfo
	ok(t, json.Unmarshal(answer, &links))
	into := map[string]uint64{"sin": 0, "hkg": 0}
	for _, l := range links {
		from, _, _ := strings.Cut(l.From, "-")
		if to, _, _ := strings.Cut(l.To, "-"); l.Class == "relay" && from != to {
			if _, far := into[to]; far {
				into[to] += l.Events
			}
		}
	}
	return into
}

func TestTrips(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(time.Minute)
		var trips []starling.TripInfo
		answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "rtt", "iad-1", "sin")
		ok(t, err)
		ok(t, json.Unmarshal(answer, &trips))
		if len(trips) != 1 || trips[0].From != "iad-1" || trips[0].To != "sin-1" {
			t.Fatalf("got %s", answer)
		}
		trip := trips[0]
		for name, got := range map[string]float64{"measured": trip.Measured, "least": trip.Min, "estimate": trip.Estimate} {
			if got < 0.7*trip.Table || got > 1.3*trip.Table {
				t.Errorf("the %s is %v ms, the network takes %v", name, got, trip.Table)
			}
		}
		for _, bad := range [][]string{{"mars", "fra"}, {"fra", ""}, {"fra"}} {
			if answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "rtt", bad...); err == nil {
				t.Errorf("rtt %q: %s", bad, answer)
			}
		}
		w.StopAll()
	})
}

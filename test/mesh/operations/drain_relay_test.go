package operations_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/revokecheck"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// awaitRelay waits until the link between two nodes takes a detour, and returns its relay.
func awaitRelay(w *simcluster.World, from, to string) string {
	w.T.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
		if relay, ok := strings.CutPrefix(w.Member(from, to).Path, "through "); ok {
			return relay
		}
	}
	w.T.Fatalf("the link from %s to %s takes no detour", from, to)
	return ""
}

func expectRelayRefusal(t *testing.T, err error) {
	t.Helper()
	if wire.Code(err) != wire.CodeConflict || !strings.Contains(err.Error(), "no other relay") {
		t.Fatalf("got %v, want a refusal that names the relay", err)
	}
}

func expectDrained(w *simcluster.World, node string) {
	w.T.Helper()
	if err := w.Died(node, time.Minute); err != nil || w.Nodes[node] != nil {
		w.T.Fatalf("%s did not end by itself, or with %v", node, err)
	}
}

func TestDrainOfOnlyRelayIsRefused(t *testing.T) {
	inThreePoPs(t, func(w *simcluster.World) {
		t, path := w.T, w.Between("fra", "syd")
		path.Break()
		relay := awaitRelay(w, "fra-1", "syd-1")
		_, err := w.Asked("fra-1", admin.Drain.Name, relay)
		expectRelayRefusal(t, err)
		found, err := revokecheck.Run(t.Context(), simcluster.Operated{TestNode: w.First()}, relay)
		ok(t, err)
		expectAll(t, found.Losses, "it is the relay")

		path.Repair()
		time.Sleep(time.Minute)
		_, err = w.Asked("fra-1", admin.Drain.Name, relay)
		ok(t, err)
		expectDrained(w, relay)
	})
}

// A drain that has begun waits while a path is broken, until it is forced.
func TestDrainWaitsForBrokenPath(t *testing.T) {
	inThreePoPs(t, func(w *simcluster.World) {
		for range 8 { // the drain lasts until these clients have left
			defer w.Dial("reader", 1, 0).Close()
		}
		_, err := w.Asked("iad-1", admin.Drain.Name, "iad-1", "window=1m")
		ok(w.T, err)
		w.Between("fra", "syd").Break()
		if err := w.Died("iad-1", 2*time.Minute); err != nil || w.Nodes["iad-1"] == nil {
			w.T.Fatalf("the node has stopped: %v", err)
		}
		_, err = w.Asked("iad-1", admin.Drain.Name, "iad-1", "force")
		ok(w.T, err)
		expectDrained(w, "iad-1")
	})
}

// Only two nodes without a vote connect the voters of a group. One of them may go.
func TestLastRelayWithoutVoteStays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 5)
		w.ReplaceAfter = 0
		w.StartAll()
		defer w.StopAll()
		time.Sleep(time.Minute)
		settled := func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" }
		p := w.Until("three voters", time.Minute, settled)
		var spare []string
		for _, peer := range w.Peers {
			if !slices.Contains(p.Voters, peer.ID) {
				spare = append(spare, peer.ID)
			}
		}
		hosts := (&simcluster.Story{World: w}).Hosts(p.Voters)
		w.Net.Cut(hosts[:1], hosts[1:])
		w.Net.Cut(hosts[1:2], hosts[2:])
		a := p.Voters[0]
		first := awaitRelay(w, a, p.Voters[1])
		last := spare[1-slices.Index(spare, first)]
		_, err := w.Asked(a, admin.Leave.Name, "leave-1", first)
		ok(t, err)
		expectDrained(w, first)

		c := w.Dial("alice", slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return p.ID == a }))
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, err = c.Publish(ctx, client.Message{Room: simcluster.Lobby, Content: "hello"})
		ok(t, err)
		_, err = w.Asked(a, admin.Drain.Name, last)
		expectRelayRefusal(t, err)
		_, err = w.Asked(a, admin.Leave.Name, "leave-2", last)
		expectRelayRefusal(t, err)
	})
}

package faults_test

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A node loses power, so no ICMP error comes. A sender, and a subscriber of a busy room, are on the
// next node within a second.
func TestSilentNodeIsLeftQuickly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive, w.IdleClients = geo.SurviveNode, true
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		simcluster.Say(t, w.DialForTest("first", 0), client.Message{Room: "r", Content: "first"})
		time.Sleep(5 * time.Second)
		victim := 0
		if w.First().Leads(1) {
			victim = 1
		}
		alice, bob := w.DialForTest("alice", victim, 2), w.DialForTest("bob", victim, 2)
		w.Observe(t.Context(), bob, "r")
		for i := range 50 {
			simcluster.Say(t, alice, client.Message{Room: "r", Content: fmt.Sprint(i)})
			time.Sleep(50 * time.Millisecond)
		}
		w.Kill(w.Peers[victim].ID, 0)
		killed := time.Now()
		simcluster.Say(t, alice, client.Message{Room: "r", Content: "after"})
		if took := time.Since(killed); took > time.Second {
			t.Errorf("the send took %v", took)
		}
		time.Sleep(time.Until(killed.Add(time.Second)))
		if node, _ := bob.Node(); node != "fra-3" {
			t.Errorf("after a second, the subscriber is still on %s", node)
		}
		w.StopAll()
	})
}

// An idle subscriber exchanges one Ping per 10 s with its node, and nothing else. When the node loses
// power, the client is on the next one within 15 s.
func TestIdleClientIsQuietAndLeavesDeadNode(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{client.QUIC, client.WebSocket} {
		t.Run(transport, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, "fra", "fra", "fra")
				defer w.StopAll()
				w.Survive, w.Transport, w.IdleClients = geo.SurviveNode, transport, true
				const phone = "10.0.0.11" // the first client
				var packets atomic.Int64
				w.Net = simnet.New(t, simnet.Options{Seed: 1, Latency: func(_, to netip.Addr) time.Duration {
					if to.String() == phone {
						packets.Add(1)
					}
					return time.Millisecond
				}})
				w.StartAll()
				alice := w.DialForTest("alice", 0, 1)
				simcluster.Say(t, alice, client.Message{Room: "r", Content: "first"})
				w.Observe(t.Context(), alice, "r")
				time.Sleep(15 * time.Second)
				packets.Store(0)
				time.Sleep(time.Minute)
				if n := packets.Load(); n != 6 || alice.Ends() != (client.Ends{}) {
					t.Errorf("the node sent %d packets in a minute, want 6; sessions ended as %+v", n, alice.Ends())
				}
				for packets.Load() == 6 { // the worst moment is just after a Pong
					time.Sleep(10 * time.Millisecond)
				}
				time.Sleep(100 * time.Millisecond)
				first, _ := alice.Node()
				w.Kill("fra-1", 0)
				time.Sleep(15 * time.Second)
				if node, _ := alice.Node(); first != "fra-1" || node != "fra-2" {
					t.Errorf("the client was on %s, and is on %s after 15 s", first, node)
				}
			})
		})
	}
}

// A node is silent for a second at a time, as under overload. Its idle subscribers stay.
func TestIdleClientOutlastsShortStalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra")
		defer w.StopAll()
		w.Survive = geo.SurviveNone
		const phone = "10.0.0.11" // the first client
		var stalledUntil atomic.Int64
		w.Net = simnet.New(t, simnet.Options{Seed: 1, Latency: func(from, to netip.Addr) time.Duration {
			if to.String() == phone && from == netip.MustParseAddrPort(w.Peers[0].Addr).Addr() {
				return max(time.Millisecond, time.Until(time.Unix(0, stalledUntil.Load())))
			}
			return time.Millisecond
		}})
		w.StartAll()
		alice := w.DialForTest("alice", 0, 1)
		simcluster.Say(t, alice, client.Message{Room: "r", Content: "first"})
		w.Observe(t.Context(), alice, "r")
		for range 8 { // at different points between two heartbeats
			stalledUntil.Store(time.Now().Add(time.Second).UnixNano())
			<-time.After(20250 * time.Millisecond)
		}
		if lost := alice.Ends().Lost; lost > 0 {
			t.Errorf("the client reconnected %d times", lost)
		}
	})
}

// A client on a path with 5 % loss and round trips of 600 ms stays on its node. The long form runs
// for an hour, and also gives the figure of docs/adr/0050-dead-nodes-over-quic.md.
func TestLossyLinkCausesNoReconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra")
		w.Survive, w.IdleClients = geo.SurviveNone, true
		const phone = "10.0.0.11" // the first client
		w.Net = simnet.New(t, simnet.Options{Seed: 1, Latency: func(from, to netip.Addr) time.Duration {
			if from.String() == phone || to.String() == phone {
				return 300 * time.Millisecond
			}
			return time.Millisecond
		}})
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice := w.DialForTest("alice", 0, 1)
		simcluster.Say(t, alice, client.Message{Room: "r", Content: "first"})
		w.Observe(t.Context(), alice, "r")
		w.Net.Make(simnet.Noise{Loss: 0.05})
		minutes := int(simcluster.Rounds(8, 60))
		for end := time.Now().Add(time.Duration(minutes) * time.Minute); time.Now().Before(end); time.Sleep(10 * time.Second) {
			simcluster.Say(t, alice, client.Message{Room: "r", Content: "hello"})
		}
		lost := alice.Ends().Lost
		if t.Logf("%d reconnects in %d minutes", lost, minutes); lost > 2+minutes/20 {
			t.Errorf("%d reconnects in %d minutes", lost, minutes)
		}
		w.StopAll()
	})
}

package api_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A third node joins a region of two. Some clients move to it, each because it was asked to, and
// they do not oscillate between nodes.
func TestClientsSpreadWhenNodesCome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(10 * time.Second)
		w.Stop("fra-3")
		var all []*client.Client
		for i := range 120 {
			all = append(all, w.Dial(fmt.Sprint("u", i), i%2, (i+1)%2))
		}
		at := func() map[string]int {
			nodes := map[string]int{}
			for _, c := range all {
				node, _ := c.Node()
				nodes[node]++
			}
			return nodes
		}
		time.Sleep(time.Minute)
		if is := at(); is["fra-1"] != 60 || is["fra-2"] != 60 {
			t.Errorf("without a reason to go they are at %v", is)
		}
		w.Start("fra-3")
		time.Sleep(3 * time.Minute)
		if is := at(); min(is["fra-1"], is["fra-2"], is["fra-3"]) < 30 {
			t.Errorf("with a third node they are at %v", is)
		}
		moves := uint64(0)
		for _, c := range all {
			ends := c.Ends()
			if ends.Lost > 0 {
				t.Errorf("a client lost its session: %+v", ends)
			}
			moves += uint64(ends.Moved)
			_ = c.Close()
		}
		// Both nodes may redirect clients to the third at once, which then redirects some back.
		if moves > 120 {
			t.Errorf("%d moves where 40 would do", moves)
		}
		w.StopAll()
	})
}

// If clients reach nodes only through load balancers, they are given the balancers, not the nodes.
func TestClientsGoToBalancers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		w.Public = []string{w.Peers[2].Addr}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(10 * time.Second)
		b := w.Browser("bob")
		if how := b.Bootstrap(); !slices.Equal(how.Nodes, w.Public) {
			t.Errorf("a page is told of %v, want %v", how.Nodes, w.Public)
		}
		b.Backend.HTTP.CloseIdleConnections()
		c := w.Dial("alice", 0)
		if _, err := w.Asked("fra-2", "node.drain", "fra-1"); err != nil {
			t.Fatal(err)
		}
		ok(t, w.Died("fra-1", 20*time.Second))
		if node, _ := c.Node(); node != "fra-3" || c.Ends().Moved != 1 {
			t.Errorf("the client is at %s, and its sessions ended as %+v", node, c.Ends())
		}
		_ = c.Close()
		w.StopAll()
	})
}

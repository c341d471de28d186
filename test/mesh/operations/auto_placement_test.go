package operations_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Rooms move to their users' region if the node there allows it, within its hourly limit. A room
// stays if its app places it elsewhere, its name has a region, or a move is not needed.
func TestRoomsFollowTheirPeople(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Survive = geo.SurviveNode
		w.Before = func(n *simcluster.NodeSetup) {
			if n.ID() == "sin-1" {
				n.FastHoming, n.Config.MovesPerHour = true, 12 // one move every five minutes
			}
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		ok(t, w.Put("eu/*", "fra"))
		time.Sleep(time.Second)
		region := func(room string) string {
			g, err := w.Nodes["fra-1"].Node.GroupOf("demo", room)
			ok(t, err)
			is, _ := w.Nodes["fra-1"].Node.Directory().Group(g)
			return is.Region
		}
		rooms := []string{"eu/lobby", "~fra/lobby"}
		for i := 0; len(rooms) < 5; i++ {
			if name := fmt.Sprint("lobby-", i); region(name) == "fra" {
				rooms = append(rooms, name)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		alice, bob := w.Dial("alice", 2), w.Dial("bob", 2) // in sin
		var seen []*simcluster.Observer
		for _, room := range rooms {
			seen = append(seen, w.Observe(ctx, bob, room))
		}
		for k := range 60 {
			for _, room := range rooms {
				_, err := alice.Publish(ctx, client.Message{Room: room, Content: fmt.Sprint(k)})
				ok(t, err)
			}
		}
		time.Sleep(10 * time.Minute)
		var moved []string
		for _, room := range rooms {
			if region(room) == "sin" {
				moved = append(moved, room)
			}
			_, err := alice.Publish(ctx, client.Message{Room: room, Content: "and now?"})
			ok(t, err)
		}
		if len(moved) != 2 || slices.Contains(moved, rooms[0]) || slices.Contains(moved, rooms[1]) {
			t.Errorf("of %q %q have moved, want 2 of the last 3", rooms, moved)
		}
		time.Sleep(time.Second)
		cancel()
		for i, o := range seen {
			<-o.Done
			if n := len(o.Events(t)); n != 61 {
				t.Errorf("%s: %d events came, want 61", rooms[i], n)
			}
		}
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

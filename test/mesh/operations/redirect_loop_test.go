package operations_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// While a room returns to a group that it has left before, the redirects form a loop. A reader must not
// take them for dead, or a node that has not cached the room's location creates the room again.
func TestReturningRoomKeepsItsRedirects(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		w.MustChange(directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: directory.Settings{Locality: true}}})
		time.Sleep(15 * time.Second)
		origin, err := w.First().GroupOf("demo", simcluster.Lobby)
		simcluster.OK(w.T, err)
		from := origin
		move := func(region string) { // with its source named, a move is like an automatic one and pins nothing
			_, err := w.First().Operate(w.T.Context(), "rooms.move", "demo", simcluster.Lobby, region, fmt.Sprint(from))
			simcluster.OK(w.T, err)
			time.Sleep(10 * time.Second)
			from, _ = w.First().Directory().Home("demo", simcluster.Lobby, region)
		}
		move("sin")
		move("fra")
		move("iad")
		w.Lost.Store(true)
		move("sin")

		ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
		defer cancel()
		if _, err := w.Alice.History(ctx, simcluster.Lobby, 0, 0); err == nil {
			w.T.Error("the room is not in transit")
		}
		if !w.Nodes["fra-1"].Node.Redirects(origin, room.ID{App: "demo", Room: simcluster.Lobby}) {
			w.T.Error("the room's first group has lost its redirect")
		}
		w.Stop("fra-1")
		w.Start("fra-1")
		bob := w.Dial("bob", 0)
		defer bob.Close()
		time.AfterFunc(15*time.Second, func() { w.Lost.Store(false) })
		w.ExpectNextSeq(bob, simcluster.Lobby, 4)
	})
}

func TestLoopOfDeadRedirectsIsDropped(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		// Redirects need a placement.
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "sin/*", Homes: []string{"sin"}}}})
		time.Sleep(15 * time.Second)
		id, node := room.ID{App: "demo", Room: "~fra/lost"}, w.First()
		fra, _ := node.Directory().Home(id.App, id.Room, "fra")
		iad, _ := node.Directory().Home(id.App, id.Room, "iad")
		simcluster.OK(w.T, node.CommitIn(w.T.Context(), fra, room.UpdateRedirect(id, iad, 1)))
		simcluster.OK(w.T, w.Nodes["iad-1"].Node.CommitIn(w.T.Context(), iad, room.UpdateRedirect(id, fra, 2)))
		ctx, cancel := context.WithTimeout(w.T.Context(), 30*time.Second)
		defer cancel()
		_, err := w.Alice.History(ctx, id.Room, 0, 0, client.Linearizable())
		if node.Redirects(fra, id) {
			w.T.Errorf("the redirect is still there, and a read returns %v", err)
		}
	})
}

// Nobody reads the room, and the sender's node has no replica that would show it the redirect.
func TestSendsDropADeadRedirect(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		w.MustChange(directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: directory.Settings{Locality: true}}})
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "sin/*", Homes: []string{"sin"}}}})
		time.Sleep(15 * time.Second)
		id, node := room.ID{App: "demo", Room: "~fra/lost"}, w.First()
		fra, _ := node.Directory().Home(id.App, id.Room, "fra")
		iad, _ := node.Directory().Home(id.App, id.Room, "iad")
		simcluster.OK(w.T, node.CommitIn(w.T.Context(), fra, room.UpdateRedirect(id, iad, 1)))
		bob := w.Dial("bob", 2)
		defer bob.Close()
		w.ExpectNextSeq(bob, id.Room, 1)
	})
}

package operations_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// The source group drops a room only after it has arrived at the target, even if the target hosted
// it before.
func TestRoomThatDoesNotArriveIsKept(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		w.Moves("~fra/lobby", "sin")
		w.Lost.Store(true)
		back := make(chan struct{})
		go func() { defer close(back); w.Moves("~fra/lobby", "fra") }()
		time.Sleep(10 * time.Second)
		w.Lost.Store(false)
		<-back
		w.GoesOn("~fra/lobby", 4)
	})
}

// A migrated room's pending inbox updates are delivered immediately by the target group.
func TestRoomTellsWhereItComesTo(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		const ours = "~fra/ours"
		_, err := w.Alice.Create(w.T.Context(), ours, client.AccessMembers)
		ok(w.T, err)
		bob := w.Dial("bob", 0)
		simcluster.Say(w.T, bob, client.Message{Room: ours, Kind: client.KindJoin})
		time.Sleep(5 * time.Second)
		w.Say(w.Alice, ours, "hello", 2) // the second inbox update stays pending
		w.Moves(ours, "sin")
		time.Sleep(3 * time.Second)
		if is, want := simcluster.Conversations(w.T, bob, "bob"), ours+`: "hello 2", 2 unread, 0 for them`; is != want {
			w.T.Errorf("bob has %s, and should have %s", is, want)
		}
		_ = bob.Close()
	})
}

// A move request to a group that the room left long ago must not report that the room is already at
// the target, or that a nonexistent room is there.
func TestRoomIsWhereItIsSaidToBe(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		first := w.Moves("~fra/lobby", "sin")
		time.Sleep(5 * time.Second)
		var is starling.RoomMove
		for _, to := range []string{"fra", "iad"} {
			args := []string{"demo", "~fra/lobby", to, fmt.Sprint(first.From)}
			for range 50 {
				answer, err := w.Nodes["fra-1"].Node.Operate(w.T.Context(), "rooms.move", args...)
				if err == nil {
					ok(w.T, json.Unmarshal(answer, &is))
					args[3] = fmt.Sprint(is.From)
				}
				if is.Moved {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if !is.Moved || w.Group(is.To) != to {
				w.T.Errorf("asked to go to %s it is %+v", to, is)
			}
			inOneGroup("~fra/lobby")(w.Story)
			for _, p := range w.Peers {
				if in, _ := w.Nodes[p.ID].Node.LivesIn("demo", "~fra/lobby"); len(in) > 0 && w.Group(in[0]) != to {
					w.T.Errorf("asked to go to %s it is in %v", to, in)
				}
			}
		}
		if is, err := w.MoveTo("~fra/nobody", "fra"); wire.Code(err) != wire.CodeNotFound {
			w.T.Errorf("a room that does not exist: %+v, %v", is, err)
		}
	})
}

// Rooms whose target is unreachable do not block other migrations and can be redirected.
func TestMoveToALostRegionHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		for n := range 6 {
			w.Say(w.Alice, fmt.Sprint("~fra/", n), "hello", 1)
		}
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		time.Sleep(10 * time.Second)
		ctx, stop := context.WithCancel(w.T.Context())
		var moves sync.WaitGroup
		for n := range 6 {
			moves.Go(func() {
				for ctx.Err() == nil {
					_, _ = w.Nodes["fra-1"].Node.Operate(ctx, "rooms.move", "demo", fmt.Sprint("~fra/", n), "sin")
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		time.Sleep(2 * time.Second)
		began := time.Now()
		w.Moves("~fra/lobby", "iad")
		if took := time.Since(began); took > 10*time.Second {
			w.T.Errorf("a room waited %v for others", took)
		}
		stop()
		moves.Wait()
		w.Moves("~fra/0", "iad")
		w.Net.Heal()
	})
}

// Earlier placements cannot be finalized during a migration: the room could not be found.
func TestSettlingWaitsForRooms(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		node := w.Nodes["fra-1"].Node
		iad, err := node.Directory().Home("demo", "~fra/lobby", "iad")
		ok(w.T, err)
		ok(w.T, node.Change(w.T.Context(), "place", directory.Change{PutException: directory.Exception{App: "demo", Room: "~fra/lobby", Group: iad}}))
		w.Lost.Store(true)
		moved := make(chan struct{})
		go func() { defer close(moved); w.Moves("~fra/lobby", "sin") }()
		for here, _ := node.LivesIn("demo", "~fra/lobby"); len(here) > 0; here, _ = node.LivesIn("demo", "~fra/lobby") {
			time.Sleep(10 * time.Millisecond)
		}
		for range 20 {
			var is starling.SettleInfo
			if answer, err := node.Operate(w.T.Context(), "placement.settle"); err == nil {
				ok(w.T, json.Unmarshal(answer, &is))
			}
			if is.Settled {
				w.T.Errorf("settled while a room is nowhere")
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		w.Lost.Store(false)
		<-moved
		w.GoesOn("~fra/lobby", 4)
	})
}

// When the directory rejects the record of a migration, it is not appended to the directory's log
// repeatedly.
func TestRefusedMoveIsNoLoad(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		node := w.Nodes["fra-1"].Node
		w.Lost.Store(true)
		moved := make(chan struct{})
		go func() { defer close(moved); _, _ = w.MoveTo("~fra/lobby", "sin") }()
		time.Sleep(2 * time.Second)
		ok(w.T, node.Change(w.T.Context(), "delete", directory.Change{DeleteApp: "demo"}))
		w.Lost.Store(false)
		<-moved
		time.Sleep(5 * time.Second)
		before := node.Entries(0)
		time.Sleep(time.Minute)
		if more := node.Entries(0) - before; more > 3 {
			w.T.Errorf("%d entries in a minute", more)
		}
	})
}

// A room lost with part of its group's log no longer exists, even for those that knew it.
func TestLostRoomIsNoMore(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		at, err := w.Nodes["fra-1"].Node.Directory().Locate("demo", "~fra/gone")
		ok(w.T, err)
		w.Nodes["fra-1"].Node.Believe("demo", "~fra/gone", at)
		ctx, cancel := context.WithTimeout(w.T.Context(), simcluster.OpenWithin)
		defer cancel()
		if page, err := w.Alice.History(ctx, "~fra/gone", 0, 0); err != nil || page.Head != 0 {
			w.T.Errorf("a room that is lost: %+v, %v", page, err)
		}
		w.Nodes["fra-1"].Node.Believe("demo", "~fra/gone", at)
		w.GoesOn("~fra/gone", 1)
	})
}

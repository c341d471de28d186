package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// travelling is a three-region mesh that drops a migrating room's arrivals while lost is set.
type travelling struct {
	*story
	lost  atomic.Bool
	alice *client.Client
}

func travel(t *testing.T, play func(w *travelling)) {
	t.Helper()
	travelAtLevel(t, 0, play)
}

// travelAtLevel is travel with a limit on the feature level.
func travelAtLevel(t *testing.T, maxLevel int, play func(w *travelling)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &travelling{story: &story{world: newWorld(t, "fra", "iad", "sin")}}
		w.survive = geo.SurviveNode // one node per region: groups stay in their home region
		w.maxFeatureLevel = maxLevel
		w.before = func(n *nodeSetup) { n.DropArrival = w.lost.Load }
		for _, p := range w.peers {
			w.start(p.ID)
		}
		w.alice = w.dial("alice", 0)
		w.say(w.alice, "~fra/lobby", "hello", 3)
		play(w)
		_ = w.alice.Close()
		w.stopAll()
	})
}

func (w *travelling) moves(room, region string) (is starling.RoomMove) {
	w.t.Helper()
	is, err := w.moveTo(room, region)
	if err != nil || !is.Moved || w.group(is.To) != region {
		w.t.Errorf("%s does not move to %s: %+v, %v", room, region, is, err)
	}
	return is
}

// goesOn checks that a room's next message gets the next seq.
func (w *travelling) goesOn(room string, seq uint64) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), openWithin)
	defer cancel()
	if a, err := w.alice.Publish(ctx, client.Message{Room: room, Content: "and now?"}); err != nil || a.Seq != seq {
		w.t.Errorf("message %d of %s: %+v, %v", seq, room, a, err)
	}
}

// group returns the region of a group.
func (w *travelling) group(id uint32) string {
	g, _ := w.nodes["fra-1"].node.Directory().Group(id)
	return g.Region
}

// The source group drops a room only after it has arrived at the target, even if the target hosted
// it before.
func TestRoomThatDoesNotArriveIsKept(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		w.moves("~fra/lobby", "sin")
		w.lost.Store(true)
		back := make(chan struct{})
		go func() { defer close(back); w.moves("~fra/lobby", "fra") }()
		time.Sleep(10 * time.Second)
		w.lost.Store(false)
		<-back
		w.goesOn("~fra/lobby", 4)
	})
}

// A migrated room's pending inbox updates are delivered immediately by the target group.
func TestRoomTellsWhereItComesTo(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		const ours = "~fra/ours"
		_, err := w.alice.Create(w.t.Context(), ours, client.AccessMembers)
		ok(w.t, err)
		bob := w.dial("bob", 0)
		say(w.t, bob, client.Message{Room: ours, Kind: client.KindJoin})
		time.Sleep(5 * time.Second)
		w.say(w.alice, ours, "hello", 2) // the second inbox update stays pending
		w.moves(ours, "sin")
		time.Sleep(3 * time.Second)
		if is, want := conversations(w.t, bob, "bob"), ours+`: "hello 2", 2 unread, 0 for them`; is != want {
			w.t.Errorf("bob has %s, and should have %s", is, want)
		}
		_ = bob.Close()
	})
}

// A move request to a group that the room left long ago must not report that the room is already at
// the target, or that a nonexistent room is there.
func TestRoomIsWhereItIsSaidToBe(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		first := w.moves("~fra/lobby", "sin")
		time.Sleep(5 * time.Second)
		var is starling.RoomMove
		for _, to := range []string{"fra", "iad"} {
			args := []string{"demo", "~fra/lobby", to, fmt.Sprint(first.From)}
			for range 50 {
				answer, err := w.nodes["fra-1"].node.Operate(w.t.Context(), "rooms.move", args...)
				if err == nil {
					ok(w.t, json.Unmarshal(answer, &is))
					args[3] = fmt.Sprint(is.From)
				}
				if is.Moved {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if !is.Moved || w.group(is.To) != to {
				w.t.Errorf("asked to go to %s it is %+v", to, is)
			}
			inOneGroup("~fra/lobby")(w.story)
			for _, p := range w.peers {
				if in, _ := w.nodes[p.ID].node.LivesIn("demo", "~fra/lobby"); len(in) > 0 && w.group(in[0]) != to {
					w.t.Errorf("asked to go to %s it is in %v", to, in)
				}
			}
		}
		if is, err := w.moveTo("~fra/nobody", "fra"); wire.Code(err) != wire.CodeNotFound {
			w.t.Errorf("a room that does not exist: %+v, %v", is, err)
		}
	})
}

// Rooms whose target is unreachable do not block other migrations and can be redirected.
func TestMoveToALostRegionHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		for n := range 6 {
			w.say(w.alice, fmt.Sprint("~fra/", n), "hello", 1)
		}
		w.net.Cut([]string{w.host("sin-1")}, []string{w.host("fra-1"), w.host("iad-1")})
		time.Sleep(10 * time.Second)
		ctx, stop := context.WithCancel(w.t.Context())
		var moves sync.WaitGroup
		for n := range 6 {
			moves.Go(func() {
				for ctx.Err() == nil {
					_, _ = w.nodes["fra-1"].node.Operate(ctx, "rooms.move", "demo", fmt.Sprint("~fra/", n), "sin")
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		time.Sleep(2 * time.Second)
		began := time.Now()
		w.moves("~fra/lobby", "iad")
		if took := time.Since(began); took > 10*time.Second {
			w.t.Errorf("a room waited %v for others", took)
		}
		stop()
		moves.Wait()
		w.moves("~fra/0", "iad")
		w.net.Heal()
	})
}

// Earlier placements cannot be finalized during a migration: the room could not be found.
func TestSettlingWaitsForRooms(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		node := w.nodes["fra-1"].node
		iad, err := node.Directory().Home("demo", "~fra/lobby", "iad")
		ok(w.t, err)
		ok(w.t, node.Change(w.t.Context(), "place", directory.Change{PutException: directory.Exception{App: "demo", Room: "~fra/lobby", Group: iad}}))
		w.lost.Store(true)
		moved := make(chan struct{})
		go func() { defer close(moved); w.moves("~fra/lobby", "sin") }()
		for here, _ := node.LivesIn("demo", "~fra/lobby"); len(here) > 0; here, _ = node.LivesIn("demo", "~fra/lobby") {
			time.Sleep(10 * time.Millisecond)
		}
		for range 20 {
			var is starling.SettleInfo
			if answer, err := node.Operate(w.t.Context(), "placement.settle"); err == nil {
				ok(w.t, json.Unmarshal(answer, &is))
			}
			if is.Settled {
				w.t.Errorf("settled while a room is nowhere")
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
		w.lost.Store(false)
		<-moved
		w.goesOn("~fra/lobby", 4)
	})
}

// When the directory rejects the record of a migration, it is not appended to the directory's log
// repeatedly.
func TestRefusedMoveIsNoLoad(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		node := w.nodes["fra-1"].node
		w.lost.Store(true)
		moved := make(chan struct{})
		go func() { defer close(moved); _, _ = w.moveTo("~fra/lobby", "sin") }()
		time.Sleep(2 * time.Second)
		ok(w.t, node.Change(w.t.Context(), "delete", directory.Change{DeleteApp: "demo"}))
		w.lost.Store(false)
		<-moved
		time.Sleep(5 * time.Second)
		before := node.Entries(0)
		time.Sleep(time.Minute)
		if more := node.Entries(0) - before; more > 3 {
			w.t.Errorf("%d entries in a minute", more)
		}
	})
}

// A room lost with part of its group's log no longer exists, even for those that knew it.
func TestLostRoomIsNoMore(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		at, err := w.nodes["fra-1"].node.Directory().Locate("demo", "~fra/gone")
		ok(w.t, err)
		w.nodes["fra-1"].node.Believe("demo", "~fra/gone", at)
		ctx, cancel := context.WithTimeout(w.t.Context(), openWithin)
		defer cancel()
		if page, err := w.alice.History(ctx, "~fra/gone", 0, 0); err != nil || page.Head != 0 {
			w.t.Errorf("a room that is lost: %+v, %v", page, err)
		}
		w.nodes["fra-1"].node.Believe("demo", "~fra/gone", at)
		w.goesOn("~fra/gone", 1)
	})
}

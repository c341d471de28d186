package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

var lobby = room.ID{App: "a", Room: "lobby"}

func numbered(i int) room.ID { return room.ID{App: "a", Room: fmt.Sprint(i)} }

func TestStalledConsumerDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, release := newGroup(t), make(chan struct{})
		var bots, push recorder
		g.start("n1", "bots", bots.handle)
		g.start("n1", "push", func(ctx context.Context, r Range) (Result, error) {
			<-release
			return push.handle(ctx, r)
		})
		for range 3 {
			g.send(lobby, "bots,push")
			synctest.Wait()
		}
		bots.want(t, lobby, 1, 2, 3)
		time.Sleep(2 * testLimits.CheckpointInterval)
		if b, p := g.backlogs("bots"), g.backlogs("push"); len(b) != 0 || len(p) != 1 || p[0].After != 0 {
			t.Errorf("bots has backlog %+v and push %+v", b, p)
		}
		close(release)
		time.Sleep(2 * testLimits.CheckpointInterval)
		push.want(t, lobby, 1, 2, 3)
		if p := g.backlogs("push"); len(p) != 0 {
			t.Errorf("push still has backlog %+v", p)
		}
	})
}

func TestNewLeaderResumesAtTheCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var first, second recorder
		g.start("n1", "bots", first.handle)
		g.start("n2", "bots", second.handle)
		g.send(lobby, "bots")
		time.Sleep(2 * testLimits.CheckpointInterval)
		g.send(lobby, "bots") // delivered, but not checkpointed
		synctest.Wait()
		second.want(t, lobby)

		g.elect("n2")
		time.Sleep(time.Second)
		second.want(t, lobby, 2) // found by the scan alone
		g.send(lobby, "bots")
		time.Sleep(2 * testLimits.CheckpointInterval)
		first.want(t, lobby, 1, 2)
		second.want(t, lobby, 2, 3)
		if b := g.backlogs("bots"); len(b) != 0 {
			t.Errorf("backlog %+v is left", b)
		}
	})
}

func TestCallsForARoomDoNotOverlapAcrossTerms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var running, calls atomic.Int32
		g.start("n1", "bots", func(_ context.Context, r Range) (Result, error) {
			calls.Add(1)
			if running.Add(1) > 1 {
				t.Error("two calls for one room run at once")
			}
			defer running.Add(-1)
			time.Sleep(5 * time.Second)
			return Result{Delivered: r.Head}, nil
		})
		g.send(lobby, "bots")
		synctest.Wait()
		g.elect("n1")
		time.Sleep(time.Minute)
		if calls.Load() != 2 {
			t.Errorf("%d calls, want one in each term", calls.Load())
		}
	})
}

func TestFailuresBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, h := newGroup(t), recorder{err: errors.New("down")}
		g.start("n1", "bots", h.handle)
		for range 5 { // new events do not shorten the pause
			g.send(lobby, "bots")
			time.Sleep(10 * time.Millisecond)
		}
		if h.called() != 1 {
			t.Errorf("%d calls within the first pause", h.called())
		}
		time.Sleep(5 * time.Minute)
		if n := h.called(); n < 8 || n > 17 {
			t.Errorf("%d calls in five minutes", n)
		}
		h.fail(nil)
		time.Sleep(maxRetryDelay + time.Second)
		h.want(t, lobby, 1, 2, 3, 4, 5)
	})
}

func TestBusyRoomIsPacedAndCheckpointedSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, h := newGroup(t), recorder{pause: time.Second}
		g.start("n1", "bots", h.handle)
		for range 600 {
			g.send(lobby, "bots")
			time.Sleep(100 * time.Millisecond)
		}
		if calls, saves := h.called(), g.checkpoints(); calls < 50 || calls > 67 || saves < 5 || saves > 6 {
			t.Errorf("%d calls and %d checkpoints in a minute, want about 60 and 6", calls, saves)
		}
	})
}

func TestOneCheckpointPassesUnmarkedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var h recorder
		r := g.start("n1", "bots", h.handle)
		g.send(lobby, "bots")
		synctest.Wait()
		g.send(lobby, "")
		if got := r.Delivered(1, lobby); got != 1 {
			t.Errorf("delivered up to %d before the checkpoint, want 1", got)
		}
		time.Sleep(testLimits.CheckpointInterval + time.Second)
		if b, saves := g.backlogs("bots"), g.checkpoints(); len(b) != 0 || saves != 1 || rooms(r) != 0 {
			t.Errorf("backlog %+v and %d rooms in memory after %d checkpoints", b, rooms(r), saves)
		}
	})
}

func TestNewEventsNeedNoReadOfTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.aligned = true
		var h recorder
		r := g.start("n1", "push", h.handle)
		for range 3 {
			g.send(lobby, "push")
			synctest.Wait()
		}
		h.want(t, lobby, 1, 2, 3)
		g.locked(func() {
			if g.loads != 1 {
				t.Errorf("three events caused %d reads of the record, want 1", g.loads)
			}
		})
		g.send(lobby, "")
		time.Sleep(3 * testLimits.CheckpointInterval)
		if b := g.backlogs("push"); len(b) != 0 || rooms(r) != 0 {
			t.Errorf("backlog %+v and %d rooms in memory are left", b, rooms(r))
		}
	})
}

// Events between two backlogs are not for the consumer, even if the room has stayed in memory.
func TestRecordIsReadAgainAfterItsCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.aligned, g.ackDelay = true, 2*time.Second
		var h recorder
		g.start("n1", "push", h.handle)
		g.send(lobby, "push")
		time.Sleep(testLimits.CheckpointInterval + g.ackDelay/2)
		g.send(lobby, "")
		g.send(lobby, "push")
		synctest.Wait()
		h.want(t, lobby, 1, 3)
	})
}

func TestEventDuringACheckpointIsDeliveredOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.ackDelay = 2 * time.Second
		var h recorder
		r := g.start("n1", "push", h.handle)
		g.send(lobby, "push")
		time.Sleep(testLimits.CheckpointInterval + g.ackDelay/2)
		g.send(lobby, "push")
		time.Sleep(2 * testLimits.RescanInterval)
		h.want(t, lobby, 1, 2)
		if b := g.backlogs("push"); len(b) != 0 || rooms(r) != 0 {
			t.Errorf("backlog %+v and %d rooms in memory are left", b, rooms(r))
		}
	})
}

func TestFailedCheckpointIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.saveErr = errors.New("no quorum")
		var h recorder
		g.start("n1", "bots", h.handle)
		g.send(lobby, "bots")
		time.Sleep(2*testLimits.CheckpointInterval + time.Second)
		g.locked(func() { g.saveErr = nil })
		time.Sleep(testLimits.CheckpointInterval)
		if b, saves := g.backlogs("bots"), g.checkpoints(); len(b) != 0 || saves != 3 {
			t.Errorf("backlog %+v after %d attempts, want none after 3", b, saves)
		}
		h.want(t, lobby, 1)
	})
}

func TestRetryInThePastDoesNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		var calls atomic.Int32
		g.start("n1", "bots", func(context.Context, Range) (Result, error) {
			if calls.Add(1) > 100 {
				return Result{}, nil
			}
			return Result{RetryAt: time.Now()}, nil
		})
		g.send(lobby, "bots")
		time.Sleep(10 * testLimits.PollInterval)
		if n := calls.Load(); n < 5 || n > 11 {
			t.Errorf("%d calls in ten polls", n)
		}
	})
}

// Rooms that always fail come first in every scan, and there are more of them than fit in memory.
func TestLimitsHoldAndEveryRoomIsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const each = 40
		g := newGroup(t)
		var h recorder
		var running atomic.Int32
		r := g.start("n1", "bots", func(ctx context.Context, r Range) (Result, error) {
			if n := running.Add(1); n > testConcurrency {
				t.Errorf("%d calls run at once", n)
			}
			defer running.Add(-1)
			time.Sleep(50 * time.Millisecond)
			if r.ID.App == "0" {
				return Result{}, errors.New("rejected")
			}
			return h.handle(ctx, r)
		})
		for i := range each {
			g.send(room.ID{App: "0", Room: fmt.Sprint(i)}, "bots")
		}
		for i := range each {
			g.send(numbered(i), "bots")
		}
		for range 600 {
			time.Sleep(time.Second)
			if n := rooms(r); n > testLimits.MaxRooms {
				t.Fatalf("%d rooms are in memory", n)
			}
		}
		for i := range each {
			h.want(t, numbered(i), 1)
		}
	})
}

// Waiting rooms hold no slot.
func TestRoomsWaitWithoutASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, due := newGroup(t), time.Now().Add(5*time.Second)
		var h recorder
		r := g.start("n1", "push", func(ctx context.Context, r Range) (Result, error) {
			if r.ID != lobby && time.Now().Before(due) {
				return Result{RetryAt: due}, nil
			}
			return h.handle(ctx, r)
		})
		waiting := testLimits.MaxRooms/2 - 1
		for i := range waiting {
			g.send(numbered(i), "push")
			synctest.Wait()
		}
		g.send(lobby, "push")
		synctest.Wait()
		if h.want(t, lobby, 1); rooms(r) != waiting+1 {
			t.Errorf("%d rooms are in memory, want %d", rooms(r), waiting+1)
		}
		time.Sleep(time.Until(due) + 2*testLimits.PollInterval)
		for i := range waiting {
			h.want(t, numbered(i), 1)
		}
	})
}

func rooms(r *Runner[struct{}]) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Len()
}

package hook

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// pipelinedSender sends without waiting for acks. After a failure it resends from the first
// unacknowledged command, as a session requires.
type pipelinedSender struct {
	gate  *Gate
	clock *atomic.Uint64
	rng   *rand.Rand

	mu        sync.Mutex
	attempt   int // the commands of earlier attempts have failed
	committed []int
	next      int // the first unacknowledged command
	open      int
}

func (x *pipelinedSender) send(n, attempt int) {
	generation := x.clock.Load()
	x.mu.Lock()
	if attempt < x.attempt { // a session would refuse it
		x.mu.Unlock()
		return
	}
	x.open++
	slow, fails, late := x.rng.IntN(300), x.rng.IntN(10) == 0, x.rng.IntN(20)
	x.mu.Unlock()
	ask := func(c room.Command) (room.Command, error) {
		time.Sleep(time.Duration(slow) * time.Millisecond)
		if fails {
			return c, wire.Errorf(wire.CodeHookAway, "no answer")
		}
		return c, nil
	}
	if n%5 == 0 {
		ask = nil
	}
	send := func(_ room.Command, generation uint64, done func(*wire.Ack, error)) {
		x.mu.Lock()
		x.committed = append(x.committed, n)
		x.mu.Unlock()
		go func() {
			time.Sleep(time.Duration(late) * time.Millisecond)
			done(&wire.Ack{}, nil)
		}()
	}
	x.gate.Pass(Lane{Sender: "alice"}, room.Command{}, generation, false, ask, send, func(_ *wire.Ack, err error) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.open--
		if err != nil {
			x.attempt = max(x.attempt, attempt+1)
		} else {
			x.next = max(x.next, n+1)
		}
	})
}

// A command keeps its position during its check, also when an earlier one fails.
func TestGateKeepsOrder(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			clock := new(atomic.Uint64)
			var asking sync.WaitGroup
			x := &pipelinedSender{gate: NewGate(clock, asking.Go), clock: clock, rng: rand.New(rand.NewPCG(seed, 1))}
			const all = 100
			for n, attempt, done := 0, 0, false; !done; {
				x.mu.Lock()
				done = x.next == all
				if x.attempt > attempt && x.open == 0 {
					n, attempt = x.next, x.attempt
				}
				x.mu.Unlock()
				if n < all {
					x.send(n, attempt)
					n++
				}
				time.Sleep(10 * time.Millisecond)
				if err := x.gate.Check(); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			asking.Wait()
			synctest.Wait()
			last, seen := -1, map[int]bool{}
			for _, n := range x.committed {
				if !seen[n] && n != last+1 {
					t.Fatalf("seed %d: %d is committed behind %d: %v", seed, n, last, x.committed)
				}
				if !seen[n] {
					last = n
				}
				seen[n] = true
			}
			time.Sleep(failureRetention)
			synctest.Wait()
			if len(x.gate.lanes) > 0 {
				t.Errorf("seed %d: lanes are left: %s", seed, fmt.Sprint(x.gate.lanes))
			}
		})
	}
}

// With restart, the first command of a lane is refused and its retry passes.
func TestGateRestartsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := new(atomic.Uint64)
		g := NewGate(clock, func(f func()) { go f() })
		at := Lane{Sender: "alice"}
		var mu sync.Mutex
		var outcomes []string
		pass := func(id string, restart bool) {
			ask := func(c room.Command) (room.Command, error) {
				time.Sleep(time.Millisecond)
				return c, nil
			}
			send := func(_ room.Command, _ uint64, done func(*wire.Ack, error)) { done(&wire.Ack{}, nil) }
			g.Pass(at, room.Command{ClientMsgID: id}, clock.Load(), restart, ask, send, func(_ *wire.Ack, err error) {
				mu.Lock()
				defer mu.Unlock()
				outcomes = append(outcomes, id+" "+wire.Code(err))
			})
		}
		if g.Holds(at) {
			t.Error("an empty gate holds something")
		}
		pass("1", true)
		pass("1", true)
		if !g.Holds(at) || g.Holds(Lane{Sender: "bob"}) {
			t.Error("Holds must report alice's lane and no other")
		}
		time.Sleep(2 * failureRetention)
		pass("2", false)
		time.Sleep(time.Second)
		mu.Lock()
		defer mu.Unlock()
		if want := []string{"1 out_of_order", "1 ", "2 "}; !slices.Equal(outcomes, want) || g.Holds(at) {
			t.Errorf("%q, want %q", outcomes, want)
		}
	})
}

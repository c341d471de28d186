package mesh_test

import (
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
)

// wallClock is the wall clock of a node's machine. Timers ignore it; time.Now is the true time.
type wallClock struct {
	mu    sync.Mutex
	ahead time.Duration // the offset at the time since
	since time.Time
	drift float64 // seconds gained per second
	// skipped is the part of ahead that counts as time that has really passed.
	skipped time.Duration
}

// now returns the clock's time. A nil clock returns the true time.
func (c *wallClock) now() time.Time {
	now, _ := c.read()
	return now
}

// read also returns the machine's monotonic clock.
func (c *wallClock) read() (system, monotonic time.Time) {
	now := time.Now()
	if c == nil {
		return now, now
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ahead == 0 && c.drift == 0 {
		return now, now
	}
	return now.Round(0).Add(c.ahead + time.Duration(c.drift*float64(now.Sub(c.since)))), now.Add(c.skipped)
}

// skip moves the wall clocks of all nodes forward, without the cost of simulating that time.
// Timers and the clocks of clients do not move.
func (w *world) skip(d time.Duration) {
	for _, c := range w.clocks {
		c.mu.Lock()
		c.ahead += d
		c.skipped += d
		c.mu.Unlock()
	}
}

// awaitFileCleanup skips the grace period of uploads, and waits for the passes that mark and
// delete unused files.
func (w *world) awaitFileCleanup() {
	w.skip(11 * time.Minute)
	time.Sleep(3 * time.Minute)
}

// set sets the clocks of nodes, which drift from then on.
func set(w who, ahead time.Duration, drift float64) act {
	return func(s *story) {
		for _, id := range w(s) {
			c := s.clocks[id]
			c.mu.Lock()
			c.ahead, c.since, c.drift = ahead, time.Now(), drift
			c.mu.Unlock()
		}
	}
}

// signIn connects a new user who is nearest to the given node.
func signIn(w who) act {
	return func(s *story) {
		nearest := w(s)[0]
		var order []int
		for i, p := range s.peers {
			if p.ID == nearest {
				order = append([]int{i}, order...)
			} else {
				order = append(order, i)
			}
		}
		c := s.dial("new", order...)
		_, err := c.History(s.t.Context(), s.rooms[0], 0, 1)
		ok(s.t, err)
		ok(s.t, c.Close())
	}
}

// inTime checks that timestamps never decrease within a room.
func inTime(s *story) {
	for _, room := range s.rooms {
		last := client.Event{}
		for more := true; more; {
			page, err := s.clients[0].History(s.t.Context(), room, last.Seq, 0, client.Linearizable())
			ok(s.t, err)
			for _, e := range page.Events {
				if e.Time.Before(last.Time) {
					s.t.Errorf("seed %d: %s has %v at %v, and %d before it at %v", s.seed, room, e.Seq, e.Time, last.Seq, last.Time)
				}
				last = e
			}
			more = page.More
		}
	}
}

// Node clocks are set an hour ahead or back during a chat, and drift by 1%. Leaders then change and
// nodes restart. Every user who signs in finds a node that accepts the token.
func TestFault06Clocks(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]act{
		"an hour ahead": set(leader, time.Hour, 0),
		"an hour back":  set(leader, -time.Hour, 0),
		"all drift": func(s *story) {
			set(leader, 0, 0.01)(s)
			set(follower, 0, -0.01)(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 20) {
				var killed time.Time
				h := holds(t, scenario{seed: seed, acts: []act{
					untilAcked, chat(time.Second), mark("wrong", leader), change, chat(2 * time.Second), signIn(marked("wrong")),
					now(&killed), kill(marked("wrong"), 0), chat(9 * time.Second), // new leaders, with other clocks
					restart, chat(3 * time.Second), signIn(marked("wrong")), set(all, 0, 0), chat(2 * time.Second), inTime,
				}})
				within(t, h, killed, heals)
			}
		})
	}
}

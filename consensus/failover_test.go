package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// failover kills leaders and returns the sorted times until the next acknowledged command. If
// breaks is set, the streams close at once, as after a clean exit. Otherwise the leader goes
// silent, as over QUIC when a process is killed.
func failover(t *testing.T, trials int, oneWay, heartbeat time.Duration, breaks bool) (took []time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(7, 7))
		var dead atomic.Value
		dead.Store("")
		c := newCluster(t, nil, "a", "b", "c")
		c.config = func(cfg *Config) {
			from := cfg.Node
			cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
				s, err := c.dial(from, to, snapshot)
				if err != nil {
					return nil, err
				}
				return dying{withLatency(s, oneWay), func() bool { d := dead.Load(); return d == from || d == to }}, nil
			}
		}
		g := threeVoters
		g.Heartbeat = heartbeat
		c.startAll(g)
		defer c.stopAll()
		for trial := range trials {
			l := c.leader(1)
			time.Sleep(2*heartbeat + time.Duration(rng.Int64N(int64(heartbeat))))
			c.mustPropose(l, 1, 1, fmt.Sprintf("m%d/", trial))
			time.Sleep(time.Duration(rng.Int64N(int64(heartbeat))))
			start := time.Now()
			if breaks {
				c.isolate(l, true)
			} else {
				dead.Store(l)
			}
			for acked := false; !acked; time.Sleep(time.Millisecond) {
				for _, name := range c.names {
					if g := c.host(name).group(1); name != l && g.status().State == "leader" && !acked {
						_, err := c.propose(name, 1, fmt.Sprintf("n%d", trial))
						acked = err == nil
					}
				}
			}
			took = append(took, time.Since(start))
			c.isolate(l, true) // its streams would have timed out by now
			dead.Store("")
			c.isolate(l, false)
			eventually(t, "the old leader follows", func() bool { return c.host(l).group(1).status().State == "follower" })
			time.Sleep(3 * heartbeat)
		}
	})
	slices.Sort(took)
	return took
}

// dying drops what is written once a node at one of its ends is dead.
type dying struct {
	Stream
	dead func() bool
}

func (d dying) Write(b []byte) (int, error) {
	if d.dead() {
		return len(b), nil
	}
	return d.Stream.Write(b)
}

// TestFailover measures the protocol's failover time, in virtual time without disk latency.
func TestFailover(t *testing.T) {
	trials := 12
	if os.Getenv("STARLING_LONG") != "" {
		trials = 50
	}
	for _, c := range []struct {
		name              string
		oneWay, heartbeat time.Duration
		breaks            bool
		median            time.Duration
	}{
		{"in a region, silent", 500 * time.Microsecond, 500 * time.Millisecond, false, 600 * time.Millisecond},
		{"in a region, streams break", 500 * time.Microsecond, 500 * time.Millisecond, true, 400 * time.Millisecond},
		{"regions 75 ms apart, silent", 75 * time.Millisecond, 1500 * time.Millisecond, false, 2500 * time.Millisecond},
		{"regions 75 ms apart, streams break", 75 * time.Millisecond, 1500 * time.Millisecond, true, 1800 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			took := failover(t, trials, c.oneWay, c.heartbeat, c.breaks)
			median := took[len(took)/2]
			t.Logf("%d failovers: median %v, p99 %v", trials, median, took[len(took)*99/100])
			if median > c.median {
				t.Errorf("the median failover exceeds %v", c.median)
			}
		})
	}
}

// lossy models a QUIC stream with packet loss. A lost write is retransmitted with exponential
// backoff and delays all later writes; no message is lost. A test in test/mesh/faults drops real QUIC
// packets, at ten times the cost.
func lossy(s Stream, oneWay time.Duration, loss float64, rng *rand.Rand) Stream {
	l := withLatency(s, oneWay).(*delayedStream)
	l.extra = func() (more time.Duration) {
		for again := 3*oneWay + 25*time.Millisecond; rng.Float64() < loss; again *= 2 {
			more += again
		}
		return more
	}
	return l
}

// A long period of light traffic with 1% packet loss causes no election.
func TestNoFalseElection(t *testing.T) {
	watch := 5 * time.Minute
	if os.Getenv("STARLING_LONG") != "" {
		watch = 24 * time.Hour
	}
	for name, c := range map[string]struct{ oneWay, heartbeat time.Duration }{
		"in a region": {500 * time.Microsecond, 500 * time.Millisecond},
		"far apart":   {75 * time.Millisecond, 1500 * time.Millisecond},
		"moved apart": {110 * time.Millisecond, 500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCluster(t, nil, "a", "b", "c")
				var seed atomic.Uint64
				w.config = func(cfg *Config) {
					from := cfg.Node
					cfg.RTT = func(string) time.Duration { return 2 * c.oneWay }
					cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
						s, err := w.dial(from, to, snapshot)
						if err != nil {
							return nil, err
						}
						return lossy(s, c.oneWay, 0.01, rand.New(rand.NewPCG(seed.Add(1), 1))), nil
					}
				}
				g := threeVoters
				g.Heartbeat = c.heartbeat
				w.startAll(g)
				defer w.stopAll()
				l := w.leader(1)
				time.Sleep(5 * c.heartbeat)
				term := w.host(l).group(1).instance().CurrentTerm()
				sent := 0
				for until := time.Now().Add(watch); time.Now().Before(until); sent++ {
					w.mustPropose(l, 1, 1, fmt.Sprintf("m%d/", sent))
					time.Sleep(15 * time.Second)
				}
				t.Logf("%v, %d commands: %d elections", watch, sent, w.host(l).group(1).instance().CurrentTerm()-term)
				for _, name := range w.names {
					if s := w.host(name).group(1).status(); s.Term != term || s.Leader != l {
						t.Errorf("%s: term %d, leader %s, was %d and %s", name, s.Term, s.Leader, term, l)
					}
				}
			})
		})
	}
}

// Both followers' disks take 650 ms for a write. Raft handles no requests meanwhile, but that must
// not count as a leader timeout.
func TestSlowDiskCausesNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		c := newCluster(t, nil, "a", "b", "c")
		for _, name := range c.names[1:] {
			c.nodes[name].fs = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if slow.Load() && (op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpFileSync) {
					time.Sleep(650 * time.Millisecond)
				}
				return nil
			}))
		}
		g := threeVoters
		g.Heartbeat = 500 * time.Millisecond
		c.startAll(g)
		defer c.stopAll()
		c.leader(1)
		c.mustPropose("a", 1, 10, "m")
		term := c.host("a").group(1).instance().CurrentTerm()
		time.Sleep(time.Second)
		slow.Store(true)
		c.host("a").Propose(1, []byte("n"), func(any, error) {})
		time.Sleep(100 * time.Millisecond)
		slow.Store(false) // syncs in progress stay slow
		time.Sleep(500 * time.Millisecond)
		for _, name := range c.names[1:] {
			g := c.host(name).group(1)
			if heard := g.instance().LastContact(); time.Since(heard) < 500*time.Millisecond {
				t.Errorf("the Raft of %s was not held up: the test proves nothing", name)
			}
			if left, follows := g.leaderTimeLeft(1); left <= 0 || !follows {
				t.Errorf("%s mistakes its slow disk for a leader timeout, by %v", name, -left)
			}
		}
		time.Sleep(3 * time.Second)
		if now := c.host("a").group(1).instance().CurrentTerm(); now != term {
			t.Errorf("there were elections: term %d, was %d", now, term)
		}
	})
}

// The leader fails while the first follower in rank lacks an entry. That follower must yield to the
// other, whose vote it cannot get.
func TestLongerLogLeadsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		c.makeLeader("a")
		c.mustPropose("a", 1, 10, "m")
		time.Sleep(time.Second)
		c.isolate("b", true)
		c.mustPropose("a", 1, 1, "b lacks this")
		c.isolate("b", false)
		c.isolate("a", true)
		start := time.Now()
		if l, took := c.leader(1, "a"), time.Since(start); l != "c" || took > 2*time.Second {
			t.Errorf("%s leads after %v", l, took)
		}
	})
}

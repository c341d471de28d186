package consensus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

const farRTT = 100 * time.Millisecond

var fiveVoters = Group{ID: 1, Voters: []string{"a", "b", "c", "d", "e"}}

func (c *farCluster) hasLease(node string) bool {
	_, ok := c.host(node).EarlyTerm(1)
	return ok
}

// checkLeases fails if a node has a lease although a later term has a leader.
func (c *farCluster) checkLeases() {
	c.t.Helper()
	var leased, led []uint64
	for _, name := range c.names {
		if h := c.host(name); h != nil && h.group(1) != nil {
			if r := h.group(1).instance(); r.State() == raft.Leader {
				led = append(led, r.CurrentTerm())
			}
		}
	}
	for _, name := range c.names {
		if h := c.host(name); h != nil {
			if term, ok := h.EarlyTerm(1); ok {
				leased = append(leased, term)
			}
		}
	}
	for _, term := range leased {
		for _, later := range led {
			if later > term {
				c.t.Fatalf("the leader of term %d has a lease while term %d has a leader", term, later)
			}
		}
	}
}

// watchLeases calls checkLeases for a time.
func (c *farCluster) watchLeases(d time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		c.checkLeases()
	}
}

// forceElection makes a node request votes as after a granted pre-vote, whatever it has promised.
func (c *farCluster) forceElection(node string) {
	answer := make(chan raft.RPCResponse, 1)
	c.replica(node).trans.rpc <- raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header(node)}, RespChan: answer}
	<-answer
}

func TestIdleLeaderKeepsItsLease(t *testing.T) {
	for _, rtt := range []time.Duration{92 * time.Millisecond, 223 * time.Millisecond} {
		for _, heartbeat := range []time.Duration{500 * time.Millisecond, 1500 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				def := threeVoters
				def.Heartbeat = heartbeat
				c := newFarCluster(t, rtt, def, nil, "a", "b", "c")
				defer c.stopAll()
				c.isolate("c", true)
				what := fmt.Sprintf("a has a lease at a round trip of %v and a timeout of %v", rtt, heartbeat)
				holdsFor(t, what, 20*time.Second, func() bool { return c.hasLease("a") && !c.hasLease("b") })
			})
		}
	}
}

func TestNoLeaseNearbyOrBeforeAnUpgrade(t *testing.T) {
	for rtt, upgraded := range map[time.Duration]bool{pacingMinRTT / 2: true, farRTT: false} {
		synctest.Test(t, func(t *testing.T) {
			c := newFarCluster(t, rtt, threeVoters, func(cfg *Config) {
				cfg.Upgraded = func() bool { return upgraded }
			}, "a", "b", "c")
			defer c.stopAll()
			if c.hasLease("a") || c.replica("b").promise.left() > 0 {
				t.Errorf("there is a lease at a round trip of %v, upgraded: %v", rtt, upgraded)
			}
		})
	}
}

func TestLeaseEndsBeforeAnotherLeaderIsElected(t *testing.T) {
	for name, fault := range map[string]func(*farCluster){
		"the leader is deaf":   func(c *farCluster) { c.hold("bc", "a") },
		"the leader is mute":   func(c *farCluster) { c.hold("a", "bc") },
		"its streams break":    func(c *farCluster) { c.isolate("a", true) },
		"a voter is impatient": func(c *farCluster) { c.hold("c", "a"); c.forceElection("c") },
		"a voter that is cut off campaigns": func(c *farCluster) {
			c.hold("ac", "ac")
			c.watchLeases(maxPromise)
			c.forceElection("c")
		},
		"the only bound voter restarts": func(c *farCluster) {
			c.hold("ac", "ac")
			c.watchLeases(maxPromise)
			<-c.replica("a").startHeartbeat("b", c.replica("a").instance().CurrentTerm()) // renews the lease
			c.hold("ab", "ab")
			c.stop("b")
			c.start("b", threeVoters)
			c.replica("b").epochProbed.Store(true)
			for range 4 { // c notices that its stream has broken, and opens another
				c.host("c").peer("b").probe()
				time.Sleep(farRTT * 6 / 10)
			}
			c.forceElection("c")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
				defer c.stopAll()
				fault(c)
				c.watchLeases(10 * time.Second)
				c.releaseAll()
				c.isolate("a", false)
				eventually(t, "a leader has a lease again", func() bool { return c.hasLease(c.leader(1)) })
			})
		})
	}
}

// A leader that was paused finds answers in its buffers.
func TestLateAnswersGiveNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
		defer c.stopAll()
		c.hold("bc", "a")
		time.Sleep(700 * time.Millisecond) // a heartbeat is answered meanwhile
		c.hold("a", "bc")
		time.Sleep(900 * time.Millisecond)
		c.release("bc")
		holdsFor(t, "a has no lease", farRTT, func() bool { return !c.hasLease("a") })
		if heard := c.replica("a").lastAnswer("b", c.replica("a").instance().CurrentTerm()); time.Since(heard) > 2*farRTT {
			t.Errorf("the late answer did not arrive: b was heard %v ago", time.Since(heard))
		}
	})
}

func TestStuckEntryEndsEarlyCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
		defer c.stopAll()
		if err := c.host("a").Barrier(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		c.mustPropose("a", 1, 1, "renews the lease")
		c.hold("bc", "a")
		var onSubmit bool
		c.host("a").ProposeTold(1, []byte("m"), func() { onSubmit = c.hasLease("a") }, func(any, error) {})
		time.Sleep(maxPendingRTTs * farRTT)
		synctest.Wait()
		inTime := c.hasLease("a")
		time.Sleep(time.Millisecond)
		if late := c.hasLease("a"); !onSubmit || !inTime || late {
			t.Errorf("early copies are allowed on submit: %v, after two round trips: %v, later: %v", onSubmit, inTime, late)
		}
	})
}

// With five voters, the successor needs a vote from a node that has made a promise.
func TestTransferVoidsPromises(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, fiveVoters, nil, fiveVoters.Voters...)
		defer c.stopAll()
		go func() { _, _ = c.host("a").Transfer(t.Context(), 1, "b") }()
		c.watchLeases(5 * farRTT)
		if c.hasLease("a") || !c.hasLease("b") {
			t.Errorf("after the transfer, a has a lease: %v, and b: %v", c.hasLease("a"), c.hasLease("b"))
		}
	})
}

func TestLateTransferRequestFindsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
		defer c.stopAll()
		c.hold("a", "b")
		if leader, err := c.host("a").Transfer(t.Context(), 1, "b"); err == nil {
			t.Fatalf("%s took over without a request", leader)
		}
		c.mustPropose("a", 1, 1, "m")
		holdsFor(t, "a has no lease", 2*time.Second, func() bool { return !c.hasLease("a") })
	})
}

func TestStalledLeaderVoidsPromises(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newStallingDisk(vfs.NewMem(), ".log")
		c := newFarCluster(t, farRTT, threeVoters, func(cfg *Config) {
			if cfg.Node == "a" {
				cfg.FS = disk
			}
		}, "a", "b", "c")
		defer c.stopAll()
		disk.stall()
		defer disk.resume()
		start := time.Now()
		c.submit("a", "m")
		c.leader(1, "a")
		if took, limit := time.Since(start), stallTimeout+diskCheckInterval+2*farRTT; took > limit {
			t.Errorf("another node leads after %v, want at most %v", took, limit)
		}
		c.checkLeases()
	})
}

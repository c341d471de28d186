package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// timeToApply returns how long a command of leader a takes to be applied at a node.
func (c *farCluster) timeToApply(node string) time.Duration {
	start, before := time.Now(), appliedIndex(c.cluster, node)
	c.submit("a", "at "+start.String())
	for synctest.Wait(); appliedIndex(c.cluster, node) == before && time.Since(start) < time.Second; synctest.Wait() {
		time.Sleep(time.Millisecond)
	}
	return time.Since(start)
}

func TestOnlyOneOfThreeVotersCommitsAfterOneWay(t *testing.T) {
	oldRelease := func(cfg *Config) { cfg.Upgraded = nil }
	for _, tc := range []struct {
		name   string
		def    Group
		config func(*Config)
		want   time.Duration
	}{
		{"three voters", threeVoters, nil, farRTT / 2},
		{"two voters", Group{ID: 1, Voters: []string{"a", "b"}}, nil, farRTT / 2},
		{"four voters", Group{ID: 1, Voters: []string{"a", "b", "c", "d"}}, nil, 3 * farRTT / 2},
		{"before an upgrade", threeVoters, oldRelease, 3 * farRTT / 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newFarCluster(t, farRTT, tc.def, tc.config, tc.def.Voters...)
			defer c.stopAll()
			if took := c.timeToApply("b"); took != tc.want {
				t.Errorf("%s: a follower applies a command after %v, want %v", tc.name, took, tc.want)
			}
		})
	}
}

func TestBarrierCoversWhatAFollowerHasApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
		defer c.stopAll()
		// Only b gets the entry, and its answer is late. c confirms the leader, but has no space for entries.
		c.stop("c")
		config := c.config
		c.config = func(cfg *Config) {
			config(cfg)
			cfg.Admit = func(uint32, uint64, bool) error { return errCut }
		}
		c.start("c", threeVoters)
		time.Sleep(5 * time.Second)
		c.hold("b", "a")
		if took := c.timeToApply("b"); took != farRTT/2 {
			t.Fatalf("b applies the command after %v", took)
		}
		time.AfterFunc(5*farRTT, c.releaseAll)
		if err := c.host("a").Barrier(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		if got := history(t, c.host("a"), 1); len(got) != 2 {
			t.Errorf("after a barrier, the leader has only %q", got)
		}
	})
}

func TestFollowerCommitsNothingThatItsLeaderMayLose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := simdisk.New(1)
		c := newFarCluster(t, farRTT, threeVoters, func(cfg *Config) {
			if cfg.Node == "a" {
				cfg.FS = disk
			}
		}, "a", "b", "c")
		defer c.stopAll()
		defer disk.Heal()
		for _, sync := range []time.Duration{farRTT / 10, 3 * farRTT} {
			disk.Heal()
			if err := disk.Inflict(simdisk.Slow{Sync: sync}); err != nil {
				t.Fatal(err)
			}
			if took := c.timeToApply("b"); took != sync+farRTT/2 {
				t.Errorf("b applies a command after %v, want the leader's sync of %v and one way", took, sync)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestWhichRequestsAreMarked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, joining, "a", "b", "c", "d")
		defer c.stopAll()
		g := c.replica("a")
		term := g.instance().CurrentTerm()
		expect := func(what string, want bool, node string, entryTerm uint64) {
			t.Helper()
			last := &raft.Log{Index: g.fsm.position().index, Term: entryTerm, Type: raft.LogCommand}
			if got := g.markRequest(node, &raft.AppendEntriesRequest{Term: term, Entries: []*raft.Log{last}}); got != want {
				t.Errorf("%s: marked is %v", what, got)
			}
		}
		c.atLeader("add d", func(h *Host) error { return h.AddLearner(t.Context(), 1, "d", 0) })
		expect("a command for a voter", true, "b", term)
		expect("a command for a learner", false, "d", term)
		expect("a batch that ends in an older term", false, "b", term-1)

		g.logs.unsynced.Store(&unsynced{first: g.fsm.position().index, done: closedChannel})
		expect("an entry that is not synced", false, "b", term)
		g.logs.unsynced.Store(nil)

		g.instance().AddVoter("d", "d", 0, 0)
		time.Sleep(farRTT / 2)
		expect("a fourth voter that is not committed", false, "b", term)
	})
}

// A leader whose last write is damaged asks the voters for it, and votes freely if nobody has it. Its request
// with that write may still be on its way.
func TestFollowerIgnoresMarksOfALeaderThatReportedALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
		defer c.stopAll()
		c.replica("a").queryPositions(lossNone, time.Second)
		if took := c.timeToApply("b"); took != 3*farRTT/2 {
			t.Errorf("b applies a command after %v, without waiting for the hint", took)
		}
	})
}

func TestFollowerWithALossIgnoresMarks(t *testing.T) {
	for _, loss := range []lossState{lossUncertain, lossCertain} {
		synctest.Test(t, func(t *testing.T) {
			c := newFarCluster(t, farRTT, threeVoters, nil, "a", "b", "c")
			defer c.stopAll()
			c.replica("b").setLossState(lossNone, loss, logID{})
			if took := c.timeToApply("b"); took < 3*farRTT/2 {
				t.Errorf("%v: b applies a command after %v, before its commit", loss, took)
			}
		})
	}
}

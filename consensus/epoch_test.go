package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/wire"
)

// epochCommand is the first command of an epoch.
func epochCommand(epoch uint64) []byte { return fmt.Appendf(nil, "epoch %d", epoch) }

func (c *cluster) epochOf(name string) uint64 {
	for _, s := range c.host(name).Status() {
		return s.Epoch
	}
	return 0
}

// recoveredCluster commits 20 commands, stops b and c, and recovers the group on a.
func recoveredCluster(t *testing.T) (c *cluster, epoch uint64) {
	c = newCluster(t, joining, "a", "b", "c")
	c.startAll(threeVoters)
	c.mustPropose(c.leader(1), 1, 20, "m")
	if _, err := c.host(c.leader(1)).Recover(1, epochCommand); wire.Code(err) != wire.CodeConflict {
		t.Errorf("recover of a group that has a quorum: %v", err)
	}
	eventually(t, "a has all commands", func() bool { return len(history(t, c.host("a"), 1)) == 20 })
	c.stop("b")
	c.stop("c")
	eventually(t, "no leader", c.noLeader("a"))
	holdsFor(t, "no leader", 20*time.Second, c.noLeader("a"))
	epoch, err := c.host("a").Recover(1, epochCommand)
	if err != nil || epoch == 0 {
		t.Fatalf("recover: epoch %d, %v", epoch, err)
	}
	c.mustPropose(c.leader(1), 1, 5, "after")
	return c, epoch
}

// A group is recovered from its last voter. The others return with their old data. They neither
// vote nor lead, and are recreated when the group adds them.
func TestRecoverAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, epoch := recoveredCluster(t)
		defer c.stopAll()
		if got := history(t, c.host("a"), 1); len(got) != 26 || got[20] != string(epochCommand(epoch)) {
			t.Errorf("a has %v", got)
		}
		c.start("b", threeVoters)
		c.start("c", threeVoters)
		holdsFor(t, "b and c do not lead", 30*time.Second, func() bool {
			return c.host("b").Leader(1) == "" && c.host("c").Leader(1) == "" && c.leader(1) == "a"
		})
		if err := c.host("b").Read(1, func(Reader) {}); wire.Code(err) != wire.CodeNotLeader {
			t.Errorf("read of a superseded replica: %v", err)
		}
		c.stop("b")
		c.start("b", threeVoters) // the newer epoch survives a restart
		c.mustPropose("a", 1, 5, "more")
		c.addVoter("b")
		c.addVoter("c")
		want := history(t, c.host("a"), 1)
		for _, name := range []string{"b", "c"} {
			eventually(t, name+" has all commands", func() bool { return slices.Equal(history(t, c.host(name), 1), want) })
			if e := c.epochOf(name); e != epoch {
				t.Errorf("%s is of epoch %d, not %d", name, e, epoch)
			}
		}
		c.mustPropose("a", 1, 1, "all know of all")
		time.Sleep(5 * time.Second)
		c.stop("a")
		c.mustPropose(c.leader(1), 1, 5, "without a")
	})
}

// The old voters elect a leader while the recovered node is unreachable, and stop as soon as they
// reach it. A second recovery raises the epoch again.
func TestRecoverTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first := recoveredCluster(t)
		defer c.stopAll()
		c.isolate("a", true)
		c.start("b", threeVoters)
		c.start("c", threeVoters)
		l := c.leader(1, "a")
		c.mustPropose(l, 1, 3, "second history")
		c.isolate("a", false)
		eventually(t, "b and c have stopped", func() bool { return c.host("b").group(1) == nil && c.host("c").group(1) == nil })
		if _, err := c.propose(l, 1, "lost"); err == nil {
			t.Error("a superseded replica acknowledged a command")
		}
		c.mustPropose("a", 1, 1, "still")
		c.addVoter("b")
		want := history(t, c.host("a"), 1)
		eventually(t, "b has all commands", func() bool { return slices.Equal(history(t, c.host("b"), 1), want) })
		if len(want) != 27 {
			t.Errorf("a has %v", want)
		}
		c.stop("b")
		eventually(t, "no leader", c.noLeader("a"))
		if second, err := c.host("a").Recover(1, epochCommand); err != nil || second <= first {
			t.Errorf("again: epoch %d after %d, %v", second, first, err)
		}
		c.mustPropose(c.leader(1), 1, 1, "twice")
	})
}

// Two returning voters elect no leader before they learn the third voter's epoch.
func TestVotesWaitForEpochs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := recoveredCluster(t)
		defer c.stopAll()
		c.setLatency(400 * time.Millisecond)
		c.start("b", threeVoters)
		c.start("c", threeVoters)
		for range 2000 {
			for _, name := range []string{"b", "c"} {
				if g := c.host(name).group(1); g != nil && g.status().State == "leader" {
					t.Fatalf("%s leads", name)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
		if c.host("b").group(1) != nil || c.host("c").group(1) != nil {
			t.Error("b and c have not learned the new epoch")
		}
	})
}

// The node crashes at each step of a recovery. The recovery has no effect before its epoch is
// written, and its full effect afterwards.
func TestRecoverCrashes(t *testing.T) {
	points := []failpoint{beforeEpochWrite, afterEpochWrite, beforeReopen, afterReopen}
	rounds := 3 * len(points)
	if os.Getenv("STARLING_LONG") != "" {
		rounds = 300
	}
	for seed := range uint64(rounds) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 9))
			var trap trap
			c := newCluster(t, trap.install(joining), "a", "b", "c")
			c.startAll(threeVoters)
			defer c.stopAll()
			c.mustPropose(c.leader(1), 1, 20, "m")
			eventually(t, "a has all commands", func() bool { return len(history(t, c.host("a"), 1)) == 20 })
			c.stop("b")
			c.stop("c")
			time.Sleep(5 * time.Second)
			var after vfs.FS
			point := points[int(seed)%len(points)]
			wait := trap.arm(t, point, func(_ string, p failpoint) bool { return p == point }, func() {
				kept := []int{0, 100, rng.IntN(100)}[int(seed)/len(points)%3]
				after = c.nodes["a"].fs.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: rng})
			})
			if _, err := c.host("a").Recover(1, epochCommand); err != nil {
				t.Fatal(err)
			}
			wait()
			c.stop("a")
			c.nodes["a"].fs = after
			c.start("a", threeVoters)
			time.Sleep(5 * time.Second)
			if epoch := c.epochOf("a"); (epoch == 0) != (point == beforeEpochWrite) {
				t.Errorf("seed %d: a crash %s leaves epoch %d", seed, point, epoch)
			}
			if c.epochOf("a") == 0 {
				if _, err := c.host("a").Recover(1, epochCommand); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			c.mustPropose(c.leader(1), 1, 1, "after")
			if err := c.host("a").Barrier(context.Background(), 1); err != nil {
				t.Error(err)
			}
			if got := history(t, c.host("a"), 1); len(got) != 22 || got[20][:5] != "epoch" {
				t.Errorf("seed %d: %v", seed, got)
			}
		})
	}
}

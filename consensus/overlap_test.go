package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// clusterOnDisks returns three replicas that a leads, and their disks.
func clusterOnDisks(t *testing.T) (*cluster, map[string]*simdisk.Disk) {
	c, disks := newCluster(t, nil, "a", "b", "c"), map[string]*simdisk.Disk{}
	for i, name := range c.names {
		disks[name] = simdisk.New(uint64(i))
		c.nodes[name].fs = disks[name]
	}
	c.startAll(threeVoters)
	c.makeLeader("a")
	c.mustPropose("a", 1, 1, "first")
	time.Sleep(2 * minConfirmDelay)
	return c, disks
}

func TestLeaderAndFollowersSyncAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sync = 10 * time.Millisecond
		c, disks := clusterOnDisks(t)
		defer c.stopAll()
		for _, d := range disks {
			if err := d.Inflict(simdisk.Slow{Sync: sync}); err != nil {
				t.Fatal(err)
			}
		}
		start := time.Now()
		c.mustPropose("a", 1, 1, "m")
		if took := time.Since(start); took != sync {
			t.Errorf("a commit took %v of virtual time, want one sync of %v", took, sync)
		}
	})
}

// Raft counts the leader and one follower as a quorum, although only the follower has the entry.
func TestUnsyncedEntryIsNotCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, disks := clusterOnDisks(t)
		defer c.stopAll()
		c.isolate("c", true)
		if err := disks["a"].Inflict(simdisk.Slow{Sync: time.Hour}); err != nil {
			t.Fatal(err)
		}
		acked := make(chan error, 1)
		c.host("a").Propose(1, []byte("m"), func(_ any, err error) { acked <- err })
		time.Sleep(stallTimeout * 9 / 10) // Raft repeats its commit index meanwhile
		a, b := c.host("a").Status()[0], c.host("b").Status()[0]
		if b.LastIndex != a.LastIndex || a.Commit != a.LastIndex {
			t.Errorf("Raft does not count the entry as committed: a is %+v, b is %+v", a, b)
		}
		for _, name := range []string{"a", "b"} {
			if got := history(t, c.host(name), 1); len(got) != 1 {
				t.Errorf("%s has applied %q", name, got)
			}
		}
		if len(acked) > 0 {
			t.Error("the command is acknowledged before the leader's sync")
		}
		disks["a"].Heal()
		if err := <-acked; err != nil {
			t.Error(err)
		}
		eventually(t, "b applies the command", func() bool { return len(history(t, c.host("b"), 1)) == 2 })
	})
}

package consensus

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

const leftoverText = "Zq8xKv3WmB7pLr2T"

// forgetful is a Machine whose data has only the last command.
type forgetful struct{ counter }

func (*forgetful) Apply(tx Tx, _ int64, commands [][]byte) []any {
	tx.Set([]byte("last"), commands[len(commands)-1])
	return make([]any, len(commands))
}

// withLeftoverText starts three voters, of which c has leftoverText in a table.
func withLeftoverText(t *testing.T) *cluster {
	c := newCluster(t, func(cfg *Config) { cfg.Machine = func(uint32) Machine { return new(forgetful) } }, "a", "b", "c")
	disk := simdisk.New(1)
	c.nodes["c"].fs = disk
	c.startAll(threeVoters)
	c.mustPropose(c.leader(1), 1, 5, leftoverText)
	time.Sleep(time.Second)
	if err := c.host("c").Reclaim(context.Background()); err != nil {
		t.Fatal(err)
	}
	if files, err := disk.Find(leftoverText); len(files) == 0 {
		t.Fatalf("the text is not on the disk: %v", err)
	}
	return c
}

func (c *cluster) dropAtC() {
	c.t.Helper()
	c.remove("c")
	eventually(c.t, "c learns of its removal", func() bool { return c.host("c").group(1).status().Removed })
	if err := c.host("c").Drop(1); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) powerCycleC() {
	old := c.nodes["c"].fs.(*simdisk.Disk)
	disk := old.PowerLoss(0)
	old.Heal() // Pebble retries a failed flush without a pause, which would stop virtual time
	c.stop("c")
	c.nodes["c"].fs, c.nodes["c"].fatal = disk, nil
	c.start("c")
}

// expectLeftovers checks what c reports, and that its disk has the text only if it reports something.
func (c *cluster) expectLeftovers(want ...uint32) {
	c.t.Helper()
	unpurged, err := c.host("c").Unpurged()
	if err != nil || !slices.Equal(unpurged, want) {
		c.t.Errorf("the unpurged groups are %v, %v; want %v", unpurged, err, want)
	}
	files, err := c.nodes["c"].fs.(*simdisk.Disk).Find(leftoverText)
	if err != nil || len(want) == 0 && len(files) > 0 {
		c.t.Errorf("the text is in %q, %v", files, err)
	}
}

// The power fails at one point of the purge after another.
func TestDroppedReplicaIsPurged(t *testing.T) {
	for writes, interrupted := 0, true; interrupted && !t.Failed(); writes += 9 {
		synctest.Test(t, func(t *testing.T) {
			c := withLeftoverText(t)
			defer c.stopAll()
			c.dropAtC()
			c.expectLeftovers(1)
			if err := c.nodes["c"].fs.(*simdisk.Disk).Inflict(simdisk.PowerOff{After: writes}); err != nil {
				t.Fatal(err)
			}
			select {
			case <-c.host("c").ctx.Done():
			case <-time.After(2 * leftoverDelay):
				interrupted = false
			}
			c.powerCycleC()
			time.Sleep(2 * leftoverDelay)
			c.expectLeftovers()
		})
	}
}

func TestReplicaDroppedByEarlierReleaseIsPurged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withLeftoverText(t)
		defer c.stopAll()
		c.dropAtC()
		s := c.host("c").s
		b := s.db.NewBatch()
		_ = b.DeleteRange([]byte{tableLeftover}, []byte{tableLeftover + 1}, nil)
		_ = b.Delete(trackingKey, nil)
		if err := s.commit(b, s.write); err != nil {
			t.Fatal(err)
		}
		c.powerCycleC()
		c.expectLeftovers(0)
		time.Sleep(2 * leftoverDelay)
		c.expectLeftovers()
		c.powerCycleC()
		c.expectLeftovers()
	})
}

func TestReplicaReplacedBySnapshotIsPurged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withLeftoverText(t)
		defer c.stopAll()
		c.stop("c")
		c.mustPropose(c.leader(1, "c"), 1, 2, "later")
		if err := c.host(c.leader(1, "c")).Scrub(context.Background(), 1); err != nil {
			t.Fatal(err)
		}
		c.start("c", threeVoters)
		eventually(t, "c has the snapshot", func() bool { groups, _ := c.host("c").Unpurged(); return len(groups) > 0 })
		time.Sleep(2 * leftoverDelay)
		c.expectLeftovers()
	})
}

func TestRangesWithout(t *testing.T) {
	want := []groupRange{{1, 2}, {5, 8}, {10, absentGroups}}
	if got := rangesWithout([]uint32{0, 3, 4, 9}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

package consensus

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// On a slow disk a command takes at most two syncs. It does not wait for the watermark confirmation
// of the previous command.
func TestSlowDiskSyncsTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sync, commands = 30 * time.Millisecond, 20
		var slow atomic.Bool
		c := newCluster(t, nil, "a", "b", "c")
		for _, n := range c.nodes {
			n.fs = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if slow.Load() && op.Kind == errorfs.OpFileSyncData {
					time.Sleep(sync)
				}
				return nil
			}))
		}
		c.startAll(threeVoters)
		defer c.stopAll()
		l := c.leader(1)
		c.mustPropose(l, 1, 1, "first")
		time.Sleep(time.Second)
		slow.Store(true)
		var took time.Duration
		for i := range commands + 1 {
			start := time.Now()
			if _, err := c.propose(l, 1, fmt.Sprint("m", i)); err != nil {
				t.Fatal(err)
			}
			if i > 0 { // the sync duration is not known before the first command
				took += time.Since(start)
			}
		}
		if took /= commands; took > 2*sync+sync/4 {
			t.Errorf("a command takes %v where a sync takes %v", took, sync)
		}
	})
}

// At 20 commands a second, each costs one sync of the watermark. The last one is confirmed soon afterwards.
func TestQuietGroupSyncsWatermarkOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const commands = 40
		var syncs atomic.Int64
		c := newCluster(t, nil, "a")
		c.nodes["a"].fs = errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData && strings.Contains(op.Path, "tip.") {
				syncs.Add(1)
			}
			return nil
		}))
		c.startAll(oneVoter)
		defer c.stopAll()
		c.leader(1)
		time.Sleep(2 * time.Second)
		syncs.Store(0)
		for i := range commands {
			c.mustPropose("a", 1, 1, fmt.Sprint(i, "/"))
			time.Sleep(50 * time.Millisecond)
		}
		busy := syncs.Load()
		time.Sleep(time.Second)
		if busy != commands || syncs.Load() != commands+1 {
			t.Errorf("%d commands cost %d syncs, and %d a second later", commands, busy, syncs.Load())
		}
	})
}

package consensus

import (
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// TestBrokenLeaderWithSlowFollower breaks the store of a leader that has yet to read from it
// what a slow follower lacks: its process ends with the reason, and no part of it waits for ever.
func TestBrokenLeaderWithSlowFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		slow := simdisk.New(1)
		c.nodes["c"].fs = slow
		c.startAll(one)
		defer c.stopAll()
		c.leads("a")
		c.mustPropose("a", 1, 10, "m")
		time.Sleep(time.Second)
		if err := slow.Inflict(simdisk.Stall{For: time.Second}); err != nil {
			t.Fatal(err)
		}
		large := strings.Repeat("x", EntryBytes/2)
		for i := range pipelined + 1 + 3*maxAppendEntries { // more than is sent once c answers, and than is in memory
			if _, err := c.propose("a", 1, string(rune('a'+i))+large); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second + time.Millisecond) // all that was sent is answered; the rest goes after CommitTimeout
		_ = c.host("a").s.fail(syscall.EIO)
		endsWith(t, c, syscall.EIO)
		time.Sleep(time.Second)
		c.stop("a")
	})
}

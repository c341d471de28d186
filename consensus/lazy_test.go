package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

type countedStream struct {
	Stream
	writes *atomic.Int64
}

func (s countedStream) Write(b []byte) (int, error) {
	s.writes.Add(1)
	return s.Stream.Write(b)
}

// A lazy learner costs nothing while idle, and is still found after a restart, a cut and a lost disk.
func TestLazyLearner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Int64
		c := newCluster(t, func(cfg *Config) {
			joining(cfg)
			dial := cfg.Dial
			cfg.Metered = func(string) bool { return true }
			cfg.Lazy = func(_ uint32, _, learner string) bool { return learner == "b" }
			cfg.Dial = func(ctx context.Context, node string, snapshot bool) (Stream, error) {
				s, err := dial(ctx, node, snapshot)
				return countedStream{s, &writes}, err
			}
		}, "a", "b")
		group := Group{ID: 1, Voters: []string{"a"}}
		c.start("a", group)
		c.start("b")
		defer c.stopAll()
		c.atLeader("add b", func(h *Host) error { return h.AddLearner(t.Context(), 1, "b", 0) })
		expectIdle := func(after string, commands int) {
			t.Helper()
			time.Sleep(20 * time.Second)
			writes.Store(0)
			time.Sleep(time.Minute)
			b := c.host("b")
			if got := len(history(t, b, 1)); got != commands || writes.Load() > 0 || b.Leader(1) != "a" || b.Fresh(1).IsZero() {
				t.Fatalf("after %s: %d of %d commands, %d idle writes, %+v", after, got, commands, writes.Load(), b.Status())
			}
		}
		expectIdle("joining", 0)
		for i := range 100 {
			c.mustPropose("a", 1, 1, fmt.Sprint(i, "-"))
			time.Sleep(100 * time.Millisecond)
		}
		if writes.Load() > 40 {
			t.Errorf("100 commands took %d writes", writes.Load())
		}
		c.stop("b")
		c.start("b", group)
		expectIdle("a restart", 100)
		c.isolate("b", true)
		c.mustPropose("a", 1, 1, "cut")
		if time.Sleep(time.Minute); c.host("b").Leader(1) != "" {
			t.Error("the learner has a leader during a cut")
		}
		c.isolate("b", false)
		expectIdle("a cut", 101)
		c.stop("b")
		c.replace("b", simdisk.New(1))
		c.start("b")
		expectIdle("a lost disk", 101)
	})
}

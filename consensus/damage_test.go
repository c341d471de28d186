package consensus

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// flippedStream flips a bit in the write after the snapshot header. It simulates a damaged file,
// since real streams have integrity protection.
type flippedStream struct {
	Stream
	at    float64 // of the second write, 0 to 1
	wrote int
}

func (s *flippedStream) Write(p []byte) (int, error) {
	if s.wrote++; s.wrote == 2 {
		p = bytes.Clone(p)
		p[int(s.at*float64(len(p)))] ^= 1
	}
	return s.Stream.Write(p)
}

// A replica rejects snapshots with a flipped bit, and installs the first intact one.
func TestFault04SnapshotIsDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bad = 5
		var sent atomic.Int64
		c := newCluster(t, func(cfg *Config) {
			shortLogs(cfg)
			dial := cfg.Dial
			cfg.Dial = func(ctx context.Context, to string, snapshot bool) (Stream, error) {
				s, err := dial(ctx, to, snapshot)
				if err == nil && snapshot {
					if n := sent.Add(1); n <= bad {
						s = &flippedStream{Stream: s, at: float64(n) / (bad + 1)}
					}
				}
				return s, err
			}
		}, "a", "b", "c")
		c.leaveBehind("c")
		defer c.stopAll()
		want := history(t, c.host("a"), 1)
		c.isolate("c", false)
		eventually(t, "c has caught up", func() bool { return slices.Equal(history(t, c.host("c"), 1), want) })
		if n := c.nodes["c"].machines[1].restored; n != 1 || sent.Load() <= bad {
			t.Errorf("of %d snapshots, the first %d damaged, c took %d", sent.Load(), bad, n)
		}
		c.mustPropose("a", 1, 5, "after")
		if lost := missing(t, c, "a", nil); len(lost) > 0 {
			t.Error(summarize(lost))
		}
	})
}

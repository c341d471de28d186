package space

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/space/budget"
)

// slowStore takes long to find that its compactions do not fit, until data is deleted.
type slowStore struct {
	free, deleted atomic.Uint64
}

const slowReclaim = 75 * time.Second

func (s *slowStore) StoredBytes() uint64 { return 0 }

func (s *slowStore) Reclaim(ctx context.Context) error {
	if deleted := s.deleted.Swap(0); deleted > 0 {
		s.free.Add(deleted)
		return nil
	}
	backoff.Sleep(ctx, slowReclaim)
	return errors.New("no space for a compaction")
}

func TestDeletionFreesSpaceSoonAfterSlowReclaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, cl := &slowStore{}, cluster.New(cluster.Config{})
		store.free.Store(11 * mb)
		m := New(Config{
			Cluster: cl, Log: slog.New(slog.DiscardHandler), Announce: func(uint8) {}, Store: func() Store { return store },
			Measure: func() (uint64, uint64) { return store.free.Load(), 100 * mb },
		})
		m.update()
		freed := make(chan budget.Level, 1)
		m.OnChange(func(level budget.Level) { freed <- level })
		go func() { _ = m.Run(t.Context()) }()

		deletion := <-time.After(slowReclaim)
		store.deleted.Store(60 * mb)
		level := <-freed
		if took := time.Since(deletion); level != budget.Normal || took > 90*time.Second {
			t.Errorf("the level changes to %d, %v after the deletion", level, took)
		}
	})
}

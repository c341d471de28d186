package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
)

// CheckpointDue reports whether it is time to call Checkpoint for a room. A room is idle if no
// delivery is running or waiting for it.
func (t *Table[R]) CheckpointDue(r R, idle bool, now time.Time) bool {
	b, delay := r.base(), t.cfg.IdleCheckpointDelay
	if t.cfg.AlignCheckpoints {
		return !b.saving && b.checked.Before(t.aligned)
	}
	return !b.saving && (now.Sub(b.checked) >= t.cfg.CheckpointInterval || idle && delay > 0 && now.Sub(b.Active) >= delay)
}

// Checkpoint saves a room's progress if it differs from the stored record; done is as for Save.
// Otherwise it evicts the room if it is idle.
func (t *Table[R]) Checkpoint(r R, progress room.Owed, idle bool, done func(head uint64, err error)) {
	b := r.base()
	if progress.After != b.Stored.After || !slices.Equal(progress.Further, b.Stored.Further) {
		t.Save(r, progress, done)
		return
	}
	b.checked = time.Now()
	if idle {
		t.Evict(r)
	}
}

// Save writes a room's record in the background. The room must not be Saving. done, if not nil, is
// called with the lock held and the outcome of Store.Save. Save does nothing unless the table is
// Running.
func (t *Table[R]) Save(r R, record room.Owed, done func(head uint64, err error)) {
	b := r.base()
	b.saving = t.Go(func(ctx context.Context) {
		t.cfg.Store.Save(ctx, b.Group, record, func(head uint64, err error) {
			t.cfg.Mu.Lock()
			defer t.cfg.Mu.Unlock()
			b.saving = false
			if err == nil {
				b.Stored, b.checked = record, time.Now()
			}
			if done != nil {
				done(head, err)
			}
		})
	})
}

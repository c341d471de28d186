package dirsync

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// An outcome of an earlier epoch says nothing about the change with the same seq in a new one.
func TestChangesOfAnotherEpoch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var o outcomes
		refusal := errors.New("refused")
		for seq := uint64(1); seq <= 9; seq++ {
			o.record(seq, map[bool]error{true: refusal}[seq == 7])
		}
		if err := o.wait(t.Context(), 7); !errors.Is(err, refusal) {
			t.Errorf("change 7: got %v, want the refusal", err)
		}
		o.reset()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := o.wait(ctx, 7); ctx.Err() == nil {
			t.Errorf("change 7 of the new epoch returned %v before it was applied", err)
		}
		o.record(9, nil)
		if err := o.wait(t.Context(), 7); err != nil {
			t.Errorf("change 7 of the new epoch: %v", err)
		}
	})
}

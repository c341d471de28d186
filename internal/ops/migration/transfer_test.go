package migration

import (
	"context"
	"errors"
	"testing"
)

func TestCopyEndsWhenNodeStops(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err := copyUntilArrival(ctx, func() (bool, error) {
		if ctx.Err() != nil {
			t.Fatal("the copy continues")
		}
		stop()
		return false, nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the copy ended with %v", err)
	}
}

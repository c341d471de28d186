package migration

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	// restFactor is how many times longer than a bulk step the pause after it lasts.
	restFactor = 3
	// maxRest limits that pause, because a step may have waited for an election.
	maxRest = 2 * time.Second
)

// throttle leaves most of a group's time to its senders while this node copies or removes long histories.
// It runs one bulk step per group at a time, and pauses after each. A busy group takes longer for a step,
// and so gets longer pauses. The zero value is ready to use.
type throttle struct {
	mu sync.Mutex
	// turns holds, for each group without a running step, when the next one may start.
	turns map[uint32]chan time.Time
}

// do waits for the group's next turn, and runs step.
func (t *throttle) do(ctx context.Context, group uint32, step func() error) error {
	turn := t.turn(group)
	var next time.Time
	select {
	case next = <-turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { turn <- next }()
	if backoff.Sleep(ctx, time.Until(next)); ctx.Err() != nil {
		return ctx.Err()
	}
	start := time.Now()
	err := step()
	next = time.Now().Add(min(restFactor*time.Since(start), maxRest))
	return err
}

func (t *throttle) turn(group uint32) chan time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.turns == nil {
		t.turns = map[uint32]chan time.Time{}
	}
	if t.turns[group] == nil {
		t.turns[group] = make(chan time.Time, 1)
		t.turns[group] <- time.Time{}
	}
	return t.turns[group]
}

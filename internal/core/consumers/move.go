package consumers

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

const (
	// pauseTimeout limits how long a move waits for one Pauser, and for the running calls of
	// Consumer.Handle. A request that takes longer is repeated.
	pauseTimeout = 5 * time.Second
	// handlingPollInterval is how often a move checks whether those calls have ended.
	handlingPollInterval = 20 * time.Millisecond
)

// A Pauser stops the requests for a room that is about to move to a group, until resume is called. It
// waits for the running ones while ctx lasts, and returns its progress, or a zero record for none.
type Pauser func(ctx context.Context, key consumer.Key, to uint32) (progress room.Owed, resume func())

// OnMove registers a consumer whose requests leave the cluster. It must be called before the node runs.
func (s *Set) OnMove(p Pauser) { s.pausers = append(s.pausers, p) }

// Progress has the cursors of a room's consumers, which may be ahead of their checkpoints.
type Progress []room.Owed

// Pause stops a room's consumers before it moves to a group, until resume is called. With their progress,
// the move needs no checkpoint and repeats no delivery.
func (s *Set) Pause(ctx context.Context, key consumer.Key, to uint32) (progress Progress, resume func()) {
	var resumes []func()
	for _, n := range s.all {
		if n.Handle != nil { // first, so that no call starts that the move would have to cancel
			resumes = append(resumes, n.runner.Pause(key))
		}
	}
	for _, pause := range s.pausers { // in turn, so that the later ones work while one waits
		ctx, cancel := context.WithTimeout(ctx, pauseTimeout)
		record, resume := pause(ctx, key, to)
		cancel()
		progress, resumes = append(progress, record), append(resumes, resume)
	}
	for end := time.Now().Add(pauseTimeout); s.Handling(key) && ctx.Err() == nil && time.Now().Before(end); {
		backoff.Sleep(ctx, handlingPollInterval)
	}
	for _, n := range s.all {
		if n.Handle == nil {
			resumes = append(resumes, n.runner.Pause(key))
		}
		progress = append(progress, room.Owed{ID: key.ID, Consumer: n.Name, After: n.runner.Delivered(key.Group, key.ID)})
	}
	return progress, func() {
		for _, resume := range resumes {
			resume()
		}
	}
}

// Advance returns a stored record with its consumer's progress. head is the room's last seq.
func (p Progress) Advance(record room.Owed, head uint64) room.Owed {
	for _, later := range p {
		sameConsumer := later.ID == record.ID && later.To == record.To && later.Consumer == record.Consumer
		if sameConsumer && record.After <= later.After && later.After <= head {
			record = later
		}
	}
	return record
}

// Handling reports whether a call of Consumer.Handle is running for a room. A move would cancel it.
func (s *Set) Handling(key consumer.Key) bool {
	return slices.ContainsFunc(s.all, func(n *named) bool { return n.Handle != nil && n.runner.Running(key) })
}

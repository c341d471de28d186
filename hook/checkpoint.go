package hook

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sourceStore adapts a Source to consumer.Store.
type sourceStore struct{ source Source }

func (s sourceStore) Backlogs(group uint32, after room.ID, limit int) []room.Owed {
	return s.source.Owing(group, after, limit)
}

func (s sourceStore) Load(group uint32, id room.ID) (room.Owed, uint64, bool) {
	return s.source.Room(group, id)
}

func (s sourceStore) Save(_ context.Context, group uint32, record room.Owed, done func(uint64, error)) {
	s.source.Keep(group, record, func(err error) { done(0, err) })
}

// checkpoint saves the cursors of a room if they have moved, and evicts a room that has no backlog,
// or none that can be delivered now.
func (c *Courier) checkpoint(l *roomState, now time.Time) {
	if idle := l.isIdle(); c.table.CheckpointDue(l, idle, now) {
		c.table.Checkpoint(l, c.backlog(l), idle, nil)
	}
}

// isIdle reports whether a room has no delivery, retry or presence lookup pending.
func (l *roomState) isIdle() bool {
	for _, x := range l.cursors {
		if x.state != idle {
			return false
		}
	}
	return !l.lookupPending
}

// backlog returns the record to checkpoint for a room.
func (c *Courier) backlog(l *roomState) room.Owed {
	o := room.Owed{ID: l.ID, After: l.Head}
	for h := range c.webhooks(l.ID.App) {
		x := l.cursorFor(h)
		o.After = min(o.After, x.seq)
		if x.since == 0 {
			o.Further = append(o.Further, room.Cursor{Hook: h.Name, Seq: x.seq})
		}
	}
	if o.After == l.Head {
		o.Further = nil
	}
	slices.SortFunc(o.Further, func(a, b room.Cursor) int { return cmp.Compare(a.Hook, b.Hook) })
	return o
}

// pausePollInterval is how often Pause checks whether a room's requests have ended.
const pausePollInterval = 5 * time.Millisecond

// Pause starts no request for a room until resume is called. While ctx lasts, it waits for the running
// requests to webhooks that are not failing. It returns the room's cursors, or a zero record if they
// are not in memory. Pauses of one room must not overlap.
func (c *Courier) Pause(ctx context.Context, group uint32, id room.ID) (cursors room.Owed, resume func()) {
	key := consumer.Key{Group: group, ID: id}
	resume = c.table.Pause(key)
	for {
		if cursors, final := c.progress(key); final || ctx.Err() != nil {
			return cursors, resume
		}
		select {
		case <-time.After(pausePollInterval):
		case <-ctx.Done():
		}
	}
}

// progress returns a room's cursors, and false if a running request is likely to advance them.
func (c *Courier) progress(key consumer.Key) (cursors room.Owed, final bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.table.Get(key)
	if !ok {
		return cursors, true
	}
	for name, x := range l.cursors {
		if x.state == busy && x.tries == 0 && c.endpoint(hookKey{key.ID.App, name}).failures < TripsAfter {
			return c.backlog(l), false
		}
	}
	return c.backlog(l), true
}

// Replay sets a webhook's cursor in a room, so that delivery continues after the given seq. Moving
// it back redelivers events, and moving it forward skips them. Replay returns once the cursor is
// durable. It fails with not_leader if the room is not in a group that this node leads.
func (c *Courier) Replay(ctx context.Context, group uint32, id room.ID, hook string, after uint64) error {
	result := make(chan error, 1)
	for !c.trySetCursor(consumer.Key{Group: group, ID: id}, hook, after, result) {
		select {
		case <-time.After(replayRetryDelay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// replayRetryDelay is how long Replay waits before retrying while a checkpoint is in progress.
const replayRetryDelay = 20 * time.Millisecond

// trySetCursor is one attempt of Replay. It returns false during a checkpoint or a pause. Otherwise
// the outcome is sent to result.
func (c *Courier) trySetCursor(at consumer.Key, hook string, after uint64, result chan<- error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.table.Load(at)
	switch {
	case !ok:
		result <- wire.Errorf(wire.CodeNotLeader, "room %q is not in a group that this node leads", at.ID.Room)
		return true
	case l.Saving(), c.table.Paused(at):
		return false
	}
	x := l.cursors[hook]
	if x == nil {
		x = &cursor{}
		l.cursors[hook] = x
	}
	x.seq, x.partial, x.since, x.tries = min(after, l.Head), 0, 0, 0
	x.generation++
	if x.state == waiting {
		x.state = idle
	}
	c.table.Save(l, c.backlog(l), func(_ uint64, err error) { result <- err })
	c.offer(l)
	return true
}

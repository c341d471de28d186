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
func (c *Courier) checkpoint(l *ledger, now time.Time) {
	if idle := l.rests(); c.table.CheckpointDue(l, idle, now) {
		c.table.Checkpoint(l, c.owed(l), idle, nil)
	}
}

// rests reports whether no webhook waits for something of a room.
func (l *ledger) rests() bool {
	for _, x := range l.cursors {
		if x.state != idle {
			return false
		}
	}
	return !l.asks
}

// owed returns what is to be written of a room.
func (c *Courier) owed(l *ledger) room.Owed {
	o := room.Owed{ID: l.ID, After: l.Head}
	for h := range c.webhooks(l.ID.App) {
		x := l.of(h)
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

// Replay has a webhook get the events of a room again that come after a seq, or passes over
// what is before it. It returns when that is durable; the error is not_leader if the room is
// not in a group that this node leads.
func (c *Courier) Replay(ctx context.Context, group uint32, id room.ID, hook string, after uint64) error {
	kept := make(chan error, 1)
	for !c.setBack(consumer.Key{Group: group, ID: id}, hook, after, kept) {
		select {
		case <-time.After(keepAgain):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	select {
	case err := <-kept:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// keepAgain is how often a replay looks whether the room's cursors are being written.
const keepAgain = 20 * time.Millisecond

// setBack is a step of Replay. It reports whether kept gets to know how it ended.
func (c *Courier) setBack(at consumer.Key, hook string, after uint64, kept chan<- error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, ok := c.table.Load(at)
	switch {
	case !ok:
		kept <- wire.Errorf(wire.CodeNotLeader, "room %q is not in a group that this node leads", at.ID.Room)
		return true
	case l.Saving():
		return false
	}
	x := l.cursors[hook]
	if x == nil {
		x = &cursor{}
		l.cursors[hook] = x
	}
	x.seq, x.since, x.tries = min(after, l.Head), 0, 0
	x.turns++
	if x.state == waiting {
		x.state = idle
	}
	c.table.Save(l, c.owed(l), func(_ uint64, err error) { kept <- err })
	c.offer(l)
	return true
}

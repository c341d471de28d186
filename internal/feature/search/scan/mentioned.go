package scan

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxMentioned limits the users of one room. Looking up more would cost more than asking every group.
	maxMentioned = 256
	// mentionStep is how many events one step reads, and maxMentionEvents how many one call does.
	mentionStep, maxMentionEvents = 256, 32 << 10
	// maxMentionRooms limits the rooms that a node remembers. Further ones are read anew for each call.
	maxMentionRooms = 4096
)

// mentions is what a room's events up to a seq mention, deleted and edited ones included.
type mentions struct {
	users []string // sorted, and immutable once cached
	upto  uint64
	// These identify the history that was read.
	epoch uint64
	stay  uint32
	ts    int64 // of the event upto
}

// mentionCache lets a call read only the events since the last one. The zero value is ready to use.
type mentionCache struct {
	mu         sync.Mutex
	young, old map[room.ID]mentions
}

func (c *mentionCache) get(id room.ID) mentions {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m, ok := c.young[id]; ok {
		return m
	}
	return c.old[id]
}

func (c *mentionCache) put(id room.ID, m mentions) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.young == nil {
		c.young = map[room.ID]mentions{}
	}
	if _, known := c.young[id]; known || len(c.young) < maxMentionRooms {
		c.young[id] = m
	}
}

// Sweep forgets the mentions of the rooms that nobody has searched since the last call.
func (e *Engine) Sweep() {
	c := &e.mentions
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young, c.old = nil, c.young
}

// EndApp forgets the rooms of a deleted app.
func (e *Engine) EndApp(app string) {
	c := &e.mentions
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, rooms := range [...]map[room.ID]mentions{c.young, c.old} {
		maps.DeleteFunc(rooms, func(id room.ID, _ mentions) bool { return id.App == app })
	}
}

// Mentioned returns the users whom a room's events mention.
func (e *Engine) Mentioned(ctx context.Context, from Replica, id room.ID) (peerop.Mentioned, error) {
	l := &mentionList{id: id, decrypter: from.Decrypter(id), mentions: e.mentions.get(id)}
	l.users = slices.Clone(l.users)
	if err := e.run(ctx, id.App, from, l); err != nil || !l.found {
		return peerop.Mentioned{}, err
	}
	e.mentions.put(id, l.mentions)
	if !l.caughtUp || len(l.users) > maxMentioned {
		return peerop.Mentioned{}, nil
	}
	return peerop.Mentioned{Users: l.users, Complete: true}, nil
}

// mentionList extends the mentions of a room toward its head.
type mentionList struct {
	mentions
	id        room.ID
	decrypter Decrypter

	read            int // events, in this call
	found, caughtUp bool
}

func (l *mentionList) begin() {}

func (l *mentionList) done(time.Duration) bool {
	overLimit := l.read >= maxMentionEvents || len(l.users) > maxMentioned
	return !l.found || l.caughtUp || overLimit
}

func (l *mentionList) step(r index.View) (err error) {
	state, found := room.Load(r, l.id)
	if l.found = found; !found {
		return nil
	}
	sameGeneration := l.epoch == state.Epoch && l.stay == state.Stay
	sameHistory := sameGeneration && l.upto <= state.Head && l.timeOfLast(r) == l.ts
	if !sameHistory {
		l.mentions = mentions{epoch: state.Epoch, stay: state.Stay}
	}
	if len(l.users) > maxMentioned {
		return nil
	}
	after := max(l.upto, state.Cut)
	count := min(state.Head-min(after, state.Head), mentionStep)
	room.Visit(r, l.id, after, int(count), func(event []byte) {
		if _, content, _, detail := wire.CutContent(event); err != nil || content != nil && len(detail) == 0 {
			return
		}
		var e room.Event
		if e, err = l.decrypter.Decode(event); err == nil && e.Detail != nil {
			l.add(e.Detail.Mentions)
		}
	})
	l.upto, l.read = after+count, l.read+int(count)
	l.ts, l.caughtUp = l.timeOfLast(r), l.upto >= state.Head
	if err != nil {
		return err
	}
	return l.decrypter.Err()
}

func (l *mentionList) add(users []string) {
	for _, user := range users {
		if i, known := slices.BinarySearch(l.users, user); !known {
			l.users = slices.Insert(l.users, i, user)
		}
	}
}

// timeOfLast returns the time of the event l.upto, or 0.
func (l *mentionList) timeOfLast(r room.Reader) (ts int64) {
	if l.upto > 0 {
		room.Visit(r, l.id, l.upto-1, 1, func(event []byte) { ts = wire.EventTime(event) })
	}
	return ts
}

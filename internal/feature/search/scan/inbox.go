package scan

import (
	"context"
	"math"
	"time"

	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// inboxPage is how many conversations one step reads.
const inboxPage = 25

// Conversations returns the rooms of a user's most recent conversations.
func (e *Engine) Conversations(ctx context.Context, from Replica, app, user string) (peerop.SearchInboxResult, error) {
	l := &inboxList{id: room.ID{App: app, Room: room.InboxID(user)}, index: map[string]int{}}
	err := e.run(ctx, app, from, l)
	return l.result, err
}

// inboxList reads an inbox backward from its head. A conversation that changes meanwhile
// moves past that head, so the list ends by reading forward from there.
type inboxList struct {
	id     room.ID
	result peerop.SearchInboxResult
	index  map[string]int // into result.Rooms

	before, after     uint64
	forward, finished bool
}

func (l *inboxList) begin() {}

func (l *inboxList) done(time.Duration) bool { return l.finished }

func (l *inboxList) step(r index.View) error {
	state, ok := room.Load(r, l.id)
	if !ok {
		l.result, l.finished = peerop.SearchInboxResult{}, true
		return nil
	}
	if !l.result.Found {
		l.result.Found, l.before, l.after = true, state.Head+1, state.Head
	}
	in := room.Range{Before: l.before, Newest: true, Limit: inboxPage, Bytes: math.MaxInt}
	if l.forward {
		in.After, in.Before, in.Newest = l.after, 0, false
	}
	entries, first, last := room.History(r, replica.DecodeEvent, l.id, in) // the names of rooms are not encrypted
	for i := range entries {
		if e := &entries[i]; e.Kind != room.Later && e.Detail != nil && e.Detail.Conversation != nil {
			l.add(e.Detail.Conversation)
		}
	}
	if l.forward {
		l.after, l.finished = last, last >= state.Head
		return nil
	}
	more := first > state.Cut+1
	l.before, l.result.Limited = first, more && len(l.result.Rooms) >= MaxRooms
	l.forward = !more || l.result.Limited
	return nil
}

func (l *inboxList) add(c *room.Conversation) {
	if i, known := l.index[c.Room]; known {
		l.result.Rooms[i].Hidden = c.Hidden
		return
	}
	l.index[c.Room] = len(l.result.Rooms)
	l.result.Rooms = append(l.result.Rooms, peerop.SearchRoom{Room: c.Room, Hidden: c.Hidden})
}

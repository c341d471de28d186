package announce

import (
	"context"
	"slices"

	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// maxTextBytes limits the event that accompanies a notice. The leaders of inboxes read a larger one.
const maxTextBytes = 1 << 10

// text is a room's newest event. It spares each leader of an inbox a read of the room.
type text struct {
	id      room.ID
	event   []byte // as stored
	changes uint32 // conversations.Service.Changes before the read
	author  string
	name    *string // the author's display name; nil = unknown
}

// text returns nil unless the notice ends with an ordinary message, which is still the last event.
// changes is from before the read.
func (b builder) text(state *room.State, changes uint32) (t *text) {
	isLast := func(m peerop.NoticeMessage) bool { return m.Seq == b.Head && m.Thread == 0 && m.Call == "" }
	last := slices.IndexFunc(b.Messages, isLast)
	if b.Level != room.NotifyAll || last < 0 || state.Head != b.Head {
		return nil
	}
	room.Visit(b.store, b.id, b.Head-1, 1, func(event []byte) {
		if len(event) <= maxTextBytes {
			t = &text{id: b.id, event: slices.Clone(event), changes: changes, author: b.Messages[last].User}
		}
	})
	return t
}

// addAuthor looks up the name of the text's author, which the leaders of several inboxes would each do.
func (r *round) addAuthor(ctx context.Context) {
	if r.text == nil || r.text.name != nil {
		return
	}
	if name, known := r.cfg.NearName(ctx, r.key.ID.App, r.text.author); known {
		r.text.name = &name
	}
}

// textFor returns the round's text if it may go to any leader of a group.
func (r *round) textFor(group uint32) *text {
	if !r.cfg.Cluster.MayStore(r.key.Group, residency.Anywhere()) || !r.announces(group) {
		return nil
	}
	return r.text
}

// withText returns a request's handover with its text, unless the room has changed since the read.
func (a *announcer) withText(r *request) peerop.Handover {
	h, t := r.handover, r.text
	if t != nil && a.cfg.Lists.Changes(t.id) == t.changes {
		h.Text, h.AuthorName = t.event, t.name
	}
	return h
}

// names returns how many names take as much of a call as t.
func (t *text) names() int {
	const nameBytes = 64
	if t == nil {
		return 0
	}
	return len(t.event) / nameBytes
}

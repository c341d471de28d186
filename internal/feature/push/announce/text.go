package announce

import (
	"context"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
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

// readText returns nil unless a notice ends with an ordinary message, which is still the last event.
func (a *announcer) readText(key consumer.Key, n *peerop.Notice) (t *text) {
	isLast := func(m peerop.NoticeMessage) bool { return m.Seq == n.Head && m.Thread == 0 && m.Call == "" }
	last := slices.IndexFunc(n.Messages, isLast)
	if n.Level != room.NotifyAll || last < 0 || !a.cfg.ShowsText(key.ID.App) {
		return nil
	}
	changes := a.cfg.Lists.Changes(key.ID)
	_ = a.cfg.Replicas.Read(key.Group, func(store consensus.Reader) { // the text is optional
		if state, _ := room.Load(store, key.ID); state.Head != n.Head {
			return
		}
		room.Visit(store, key.ID, n.Head-1, 1, func(event []byte) {
			if len(event) <= maxTextBytes {
				t = &text{id: key.ID, event: slices.Clone(event), changes: changes, author: n.Messages[last].User}
			}
		})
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

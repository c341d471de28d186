package starling

import (
	"context"
	"time"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// seenWithin bounds the wait for an inbox that says, or is told, when its user was last seen.
const seenWithin = 3 * time.Second

// seen returns what the inbox of a user says of their presence, once it has noted that they were seen at
// a time, if that is not 0. A user who is there has an inbox made; that of one who has gone may be gone too.
func (n *Node) seen(about relay.Subject, there bool, at int64) (*wire.Seen, error) {
	ctx, cancel := context.WithTimeout(n.places.ctx, seenWithin)
	defer cancel()
	inbox := inboxOf(about)
	page, err := n.pageOf(ctx, inbox, &wire.History{Limit: headOnly}, 0)
	switch {
	case err != nil:
		return nil, err
	case page.HeadSeq == 0 && page.AgeMs == nil:
		return nil, wire.Errorf(wire.CodeUnavailable, "the replica of %s here has heard of nothing yet", inbox.Room)
	case page.Seen == nil:
		page.Seen = new(wire.Seen)
	}
	is := page.Seen
	if at <= is.LastMs || is.Hidden || page.HeadSeq == 0 && !there {
		return is, nil
	}
	if n.alike() { // else a release before would have to apply it
		if page.HeadSeq == 0 {
			err = n.noteSeen(ctx, inbox, about.User, 0)
		}
		if err == nil {
			err = n.noteSeen(ctx, inbox, about.User, at)
		}
	}
	is.LastMs = at
	return is, err
}

func (n *Node) noteSeen(ctx context.Context, inbox room.ID, user string, at int64) error {
	c := room.Command{ID: inbox, User: user, Kind: room.Seen, Rank: room.Owner, Detail: &room.Detail{Key: room.SeenByEveryone, Until: uint64(at)}}
	_, err := n.sendWait(ctx, c)
	return err
}

// inboxOf is the inbox of the user whom signals are about.
func inboxOf(about relay.Subject) room.ID {
	return room.ID{App: about.App, Room: room.InboxID(about.User)}
}

// seenOf is what an inbox says of its user's presence, nil if that is nothing.
func seenOf(r consensusReader, decode decoder, inbox room.ID) *wire.Seen {
	by, last := room.SeenOf(r, decode, inbox)
	if by == "" {
		return nil
	}
	return &wire.Seen{Hidden: by == room.SeenByNobody, LastMs: int64(last)}
}

// heardSeen has who sees a user be looked up again, if that may have changed with an event of an inbox.
func (n *Node) heardSeen(id room.ID, event []byte) {
	if wire.EventKind(event) == wire.Kind_KIND_SEEN {
		go n.signals.Look(relay.Subject{App: id.App, User: room.Parties(id.Room)[0]}) // which may wait for others
	}
}

package starling

import (
	"context"
	"time"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// backend carries out what sessions ask of the node.
type backend Node

// Moment implements relay.Backend.
func (b *backend) Moment() uint64 { return b.flights.clock.Load() }

// bring brings a client's command to its room, by the rules of its app.
func (n *Node) bring(c room.Command, moment uint64, done func(*wire.Ack, error)) {
	if c.ID == directoryRoom { // the doors refuse that; but not all that is said comes from them just now
		done(nil, wire.Errorf(wire.CodeNotFound, "room %s does not exist", c.ID.Room))
		return
	}
	app, _ := n.dir.state().App(c.ID.App)
	if c.Access == 0 { // neither a room that is made, nor said by a guest
		c.Access = room.Members
		if app.Open {
			c.Access = room.Open
		}
	}
	past := c.Detail != nil && c.Detail.Sent != 0
	if (past || c.Kind == room.Seen) && !n.alike() { // a release before does not know that there is such a thing
		done(nil, wire.Errorf(wire.CodeUnavailable, "history from elsewhere, and who sees a user, are taken once all nodes run one release").After(time.Second))
		return
	}
	if c.Rank == 0 {
		c.Within = window(app, c.Kind)
	}
	n.hooks.pass(c, moment, n.places.send, func(ack *wire.Ack, err error) {
		if ack != nil {
			ack.ClientMsgId = c.ClientMsgID
			if !ack.Duplicate && c.Kind != room.Create && !past {
				n.people.speaks(c.ID, c.User, time.Now())
			}
		}
		done(ack, err)
	})
}

// Propose implements relay.Backend.
func (b *backend) Propose(group uint32, command []byte, done func(*wire.Ack, error)) {
	n := (*Node)(b)
	if !n.replicates(group) {
		done(nil, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, n.cfg.Node))
		return
	}
	n.proposeHere(group, command, done)
}

// History implements relay.Backend.
func (b *backend) History(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	n := (*Node)(b)
	if h.Group != nil {
		return n.pageAsked(ctx, id, h, max)
	}
	private, _ := room.Private(id.Room, "")
	if h.Folded && h.User != "" && !p.Guest && id.Room != room.InboxID(h.User) {
		return n.pageSeen(ctx, id, h, max)
	}
	page, err := n.pageKnown(ctx, id, h, max)
	if err == nil && private && h.Folded {
		n.freshen(ctx, id, page)
		fit(page, h.Newest, max)
	}
	return page, err
}

// Readable implements relay.Backend.
func (b *backend) Readable(p relay.Peer, id room.ID) error {
	switch n := (*Node)(b); {
	case p.Node != "":
		return nil
	default:
		return n.mayPass(id, n.places.likely(id))
	}
}

// Admit implements relay.Backend.
func (b *backend) Admit(ctx context.Context, p relay.Peer, id room.ID) (relay.Entry, error) {
	page, err := (*Node)(b).pageOf(ctx, id, &wire.History{Limit: headOnly, User: p.Reader()}, 0)
	if err != nil {
		return relay.Entry{}, err
	}
	return relay.Entry{Barred: page.Barred, First: page.FirstSeq, Upto: page.HeadSeq, Receipts: !page.NoReceipts}, nil
}

// Query implements relay.Backend.
func (b *backend) Query(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	return (*Node)(b).query(ctx, p, q)
}

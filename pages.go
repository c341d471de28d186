package starling

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// headOnly asks for a page without events.
const headOnly = 1 << 31

// movesFollowed is how many groups are asked for a room that each says is in another one.
const movesFollowed = 4

// pageOf reads a page of a room, wherever that is.
func (n *Node) pageOf(ctx context.Context, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	f, err := n.places.find(ctx, id)
	if err != nil {
		return nil, err
	}
	page, err := n.page(ctx, id, f.group, h, max)
	for moves := 0; err == nil && page.Moved != 0; moves++ {
		if moves == movesFollowed {
			return nil, wire.Errorf(wire.CodeUnavailable, "room %q moves to another group", id.Room).After(leaderAgain)
		}
		f = found{group: page.Moved, exists: true, unsure: true}
		n.places.remember(id, f)
		page, err = n.page(ctx, id, f.group, h, max)
	}
	if err == nil && f.exists && page.HeadSeq == 0 {
		err = n.places.missed(ctx, id, f.group)
	}
	if err != nil {
		return nil, err
	}
	page.Moved, page.Placement, page.Stay = 0, 0, 0
	return page, nil
}

// pageKnown is pageOf for clients and those who begin to follow. Where no replica can be
// reached this node has still what it follows itself, in memory: a site that is cut off reads
// on. How old that is it cannot say.
func (n *Node) pageKnown(ctx context.Context, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	page, err := n.pageOf(ctx, id, h, max)
	if err == nil && page.Deleted {
		return nil, deleted(id)
	}
	if err == nil && page.Barred { // it says what one says that does not exist
		return &wire.Page{Epoch: page.Epoch, AgeMs: page.AgeMs}, nil
	}
	if err == nil || h.Linearizable || h.Folded || !wire.AsError(err).Retryable || ctx.Err() != nil {
		return page, err
	}
	after := h.AfterSeq
	if h.Limit == headOnly {
		after = math.MaxInt64
	}
	events, is, ok := n.hub.Tail(id, after, max)
	if !ok || is.Guarded && h.User != "" { // nobody can say whether the user may
		return nil, err
	}
	if h.Limit > 0 && len(events) > int(h.Limit) {
		events = events[:h.Limit]
	}
	return withEvents(&wire.Page{HeadSeq: is.Seq, Epoch: is.Epoch, Guarded: is.Guarded}, events)
}

// pageAsked reads a page for another node, of the one replica that it asks.
func (n *Node) pageAsked(ctx context.Context, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	group := h.GetGroup()
	if !n.replicates(group) {
		return nil, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, n.cfg.Node)
	}
	if h.Linearizable {
		if err := n.host.Barrier(ctx, group); err != nil {
			return nil, err
		}
	}
	return n.pageHere(id, group, h, max)
}

// page reads a page of history, of at most max bytes: here, or from the node
// that must or can tell.
func (n *Node) page(ctx context.Context, id room.ID, group uint32, h *wire.History, max int) (*wire.Page, error) {
	if h.Limit != headOnly || h.Conversation != nil { // who moves a room out of here asks whether it has arrived
		if err := n.mayPass(id, group); err != nil {
			return nil, err
		}
	}
	if h.Linearizable {
		leader, err := n.leader(group)
		if err != nil {
			return nil, err
		}
		if leader != n.cfg.Node {
			return n.askPage(ctx, leader, group, id, h, max)
		}
		if err := n.host.Barrier(ctx, group); err != nil {
			return nil, err
		}
	} else if !n.replicates(group) {
		q, err := n.hop(id, group, geo.LastDuty)
		if err != nil {
			return nil, err
		}
		parent := geo.NextRelay(q, geo.Decision{}, time.Now()).To.Node
		return n.askPage(ctx, parent, group, id, h, max)
	}
	return n.pageHere(id, group, h, max)
}

// pageWithin bounds the wait for a page of another node, which the asker asks for
// again: of the next leader, if this one has fallen silent.
const pageWithin = 3 * time.Second

// askPage asks another node for a page.
func (n *Node) askPage(ctx context.Context, node string, group uint32, id room.ID, h *wire.History, max int) (*wire.Page, error) {
	ask := &wire.History{
		App: id.App, Room: id.Room, AfterSeq: h.AfterSeq, Limit: h.Limit, Linearizable: h.Linearizable, MaxBytes: uint32(max),
		Group: &group, User: h.User, Folded: h.Folded, BeforeSeq: h.BeforeSeq, Newest: h.Newest, Thread: h.Thread,
		Conversation: h.Conversation, FromMs: h.FromMs, Hidden: h.Hidden, Pinned: h.Pinned,
	}
	asked := time.Now()
	within, way := historyWithin, n.histories.ask
	if h.Linearizable {
		within = pageWithin
	}
	if h.Limit == headOnly {
		within, way = pageWithin, n.links.ask
	}
	patient, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answer, err := way(patient, node, &wire.Frame{Body: &wire.Frame_History{History: ask}})
	if err != nil {
		e := wire.AsError(err)
		switch {
		case e.Code == wire.CodeNotLeader:
			n.hints.set(group, e.Node)
		case h.Linearizable && patient.Err() != nil:
			n.seekLeader(ctx, group)
		}
		return nil, e
	}
	if answer.GetPage() == nil {
		return nil, wire.Errorf(wire.CodeInternal, "a %T answers History", answer.Body)
	}
	page := answer.GetPage()
	if page.AgeMs != nil && !h.Linearizable {
		setAge(page, time.Duration(*page.AgeMs)*time.Millisecond+time.Since(asked))
	}
	return page, nil
}

// setAge says in a page how old it is, rounded up.
func setAge(page *wire.Page, age time.Duration) {
	ms := uint32(min((age+time.Millisecond-1)/time.Millisecond, math.MaxUint32))
	page.AgeMs = &ms
}

// pageHere reads a page from the replica on this node.
func (n *Node) pageHere(id room.ID, group uint32, h *wire.History, max int) (*wire.Page, error) {
	page := new(wire.Page)
	var encoded [][]byte
	var elsewhere error
	o := n.sealing.of(id)
	fresh := n.host.Fresh(group)
	err := n.host.Read(group, func(r consensusReader) {
		page.Epoch = room.Epoch(r, id)
		s, ok := room.Load(r, id)
		if !ok {
			private, in := room.Private(id.Room, h.User)
			page.Guarded, page.Barred = private, private && !in && h.User != ""
			if page.Moved, _ = room.Moved(r, id); page.Moved == 0 {
				elsewhere = n.elsewhere(r, id)
			}
			page.Placement = room.Placement(r)
			return
		}
		page.HeadSeq, page.Stay, page.Guarded, page.CutSeq, page.Deleted = s.Head, s.Stay, s.Guarded(), s.Cut, s.Deleted
		page.Barred = page.Guarded && h.User != "" && !room.MayRead(r, id, h.User)
		page.NoReceipts = room.Has(r, id, room.SettingReceipts)
		if c := h.Conversation.Known(); c != nil && !page.Barred {
			page.Conversation = conversationOf(r, o.decode, id, h.User, *c)
		} else if s.Access == room.Inbox && !page.Barred {
			page.Seen = seenOf(r, o.decode, id)
		}
		if !h.Folded {
			page.FirstSeq = s.Anew(r, id, h.User)
		}
		if h.Limit == headOnly || page.Barred {
			return
		}
		limit := int(h.Limit)
		if limit == 0 || limit > wire.PageEvents {
			limit = wire.PageEvents
		}
		if h.FromMs > 0 {
			h.AfterSeq = room.Before(r, decodeEvent, id, h.FromMs-1)
		}
		if h.Folded {
			fold(page, r, o.decode, id, h, limit, max)
			return
		}
		encoded = room.Read(r, id, h.AfterSeq, limit, max)
	})
	if err == nil {
		err = cmp.Or(elsewhere, o.err)
	}
	if err == nil {
		encoded, err = o.all(encoded)
	}
	if err != nil {
		return nil, err
	}
	switch {
	case h.Linearizable:
		setAge(page, 0)
	case !fresh.IsZero():
		setAge(page, time.Since(fresh))
	}
	return withEvents(page, encoded)
}

// withEvents returns a page that is not folded with these events. Before its FirstSeq what was said is
// left out: that was for an erased user of the reader's name.
func withEvents(page *wire.Page, encoded [][]byte) (*wire.Page, error) {
	for _, b := range encoded {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return nil, err
		}
		if e.Seq < page.FirstSeq && e.Kind != wire.Kind_KIND_SET && e.Type+e.Content+string(e.Removed) != "" {
			e.Type, e.Content, e.Removed = "", "", make([]byte, room.PrintBytes)
		}
		page.Events, page.HasMore = append(page.Events, e), e.Seq < page.HeadSeq
	}
	return page, nil
}

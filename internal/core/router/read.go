package router

import (
	"context"
	"math"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// HeadOnly, as the limit of a history request, asks for a page without events.
const HeadOnly = 1 << 31

const (
	// pageTimeout bounds a linearizable or head-only read from another node. It
	// is short so that the caller can retry with the next leader.
	pageTimeout = 3 * time.Second
	// bulkPageTimeout bounds any other read from another node. It allows for the
	// most concurrent pages at the lowest rate that bulk traffic gets.
	bulkPageTimeout = 10 * time.Second
)

// Read reads a page of at most maxBytes from a room, wherever the room is.
func (rt *Router) Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	loc, err := rt.Find(ctx, id)
	if err != nil {
		return nil, err
	}
	page, err := rt.ReadGroup(ctx, id, loc.Group, h, maxBytes)
	for redirects := 0; err == nil && page.Moved != 0; redirects++ {
		if redirects == maxRedirects {
			rt.dropDeadRedirects(ctx, id)
			return nil, errMoving(id)
		}
		loc = movingTo(page.Moved)
		rt.Remember(id, loc)
		page, err = rt.ReadGroup(ctx, id, loc.Group, h, maxBytes)
	}
	if err == nil && loc.Exists && page.HeadSeq == 0 {
		err = rt.Missed(ctx, id, loc.Group)
	}
	if err != nil {
		return nil, err
	}
	page.Moved, page.Placement, page.Stay = 0, 0, 0
	return page, nil
}

// ReadOrCached is [Router.ReadOrRecent] for clients and new subscribers. If no replica
// is reachable it serves the events that the hub holds in memory, so that a
// partitioned site can still read. Such a page has no age.
func (rt *Router) ReadOrCached(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	page, err := rt.ReadOrRecent(ctx, id, h, maxBytes)
	if err == nil && page.Deleted {
		return nil, cluster.RoomDeleted(id)
	}
	if err == nil && page.Barred { // indistinguishable from a room that does not exist
		return &wire.Page{Epoch: page.Epoch, AgeMs: page.AgeMs}, nil
	}
	if err == nil || h.Linearizable || h.Folded || h.FromMs > 0 || h.Records != nil || !wire.AsError(err).Retryable || ctx.Err() != nil {
		return page, err
	}
	after := h.AfterSeq
	if h.Limit == HeadOnly {
		after = math.MaxInt64
	}
	events, head, ok := rt.cfg.Hub.Tail(id, after, maxBytes)
	if !ok || head.Guarded && h.User != "" { // only a replica can check the user's access
		return nil, err
	}
	if h.Limit > 0 && len(events) > int(h.Limit) {
		events = events[:h.Limit]
	}
	return withEvents(&wire.Page{HeadSeq: head.Seq, Epoch: head.Epoch, Guarded: head.Guarded}, events)
}

// ReadForPeer serves another node's read from the local replica of h.Group.
func (rt *Router) ReadForPeer(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	group := h.GetGroup()
	if !rt.cfg.Replicas.Has(group) {
		return nil, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, rt.cfg.Cluster.Node)
	}
	if h.Linearizable {
		if err := rt.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
			return nil, err
		}
	}
	return rt.readLocal(id, group, h, maxBytes)
}

// ReadGroup reads a page from one group without following redirects: from the
// leader if the read is linearizable, else from the local or nearest replica.
func (rt *Router) ReadGroup(ctx context.Context, id room.ID, group uint32, h *wire.History, maxBytes int) (*wire.Page, error) {
	// Head-only reads are exempt: a node that moves a room out of its region
	// must be able to ask whether the room has arrived.
	if h.Limit != HeadOnly || h.Conversation != nil {
		if err := rt.cfg.Cluster.CheckTransit(id, group); err != nil {
			return nil, err
		}
	}
	if h.Linearizable {
		leader, err := rt.cfg.Replicas.Leader(group)
		if err != nil {
			return nil, err
		}
		if leader != rt.cfg.Cluster.Node {
			return rt.readRemote(ctx, leader, group, id, h, maxBytes)
		}
		if err := rt.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
			return nil, err
		}
	} else if !rt.cfg.Replicas.Has(group) {
		return rt.readNearest(ctx, id, group, h, maxBytes)
	}
	return rt.readLocal(id, group, h, maxBytes)
}

// readRemote requests a page from another node.
func (rt *Router) readRemote(ctx context.Context, node string, group uint32, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
	if h.Entries {
		maxBytes = min(maxBytes, wire.PageBytes)
	}
	request := &wire.History{
		App: id.App, Room: id.Room, AfterSeq: h.AfterSeq, Limit: h.Limit, Linearizable: h.Linearizable, MaxBytes: uint32(maxBytes),
		Group: &group, User: h.User, Folded: h.Folded, BeforeSeq: h.BeforeSeq, Newest: h.Newest, Thread: h.Thread,
		Conversation: h.Conversation, FromMs: h.FromMs, Hidden: h.Hidden, Pinned: h.Pinned, Records: h.Records, Asker: h.Asker, Threads: h.Threads, Entries: h.Entries,
	}
	start := time.Now()
	timeout, ask := bulkPageTimeout, rt.cfg.Peers.AskBulk
	if h.Linearizable {
		timeout = pageTimeout
	} else if rt.cfg.Cluster.BeyondUplink(node) {
		ask = func(ctx context.Context, node string, f *wire.Frame) (answer *wire.Frame, err error) {
			answer, start, err = rt.askAcrossUplink(ctx, node, f)
			return answer, err
		}
	}
	if h.Limit == HeadOnly || h.Entries && h.AfterSeq > 0 { // a live list must not wait for bulk traffic
		timeout, ask = pageTimeout, rt.cfg.Peers.Ask
	}
	attempt, cancel := rt.cfg.Peers.WithTimeout(ctx, node, timeout)
	defer cancel()
	answer, err := ask(attempt, node, &wire.Frame{Body: &wire.Frame_History{History: request}})
	if err != nil {
		e := wire.AsError(err)
		switch {
		case e.Code == wire.CodeNotLeader:
			rt.cfg.Replicas.SetLeaderHint(group, e.Node)
		case h.Linearizable && (attempt.Err() != nil || !rt.cfg.Peers.Connected(node)): // or every retry would ask the same dead voter
			rt.cfg.Replicas.SeekLeader(ctx, group)
		}
		return nil, e
	}
	page := answer.GetPage()
	if page == nil {
		return nil, wire.Errorf(wire.CodeInternal, "unexpected response from node %q to a history request: %T", node, answer.Body)
	}
	for _, e := range page.Events {
		e.Redact() // older releases do not
	}
	if page.AgeMs != nil && !h.Linearizable {
		setAge(page, time.Duration(*page.AgeMs)*time.Millisecond+time.Since(start))
	}
	return page, nil
}

package upstream

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// subscribeTimeout limits the wait for an upstream node's response.
	subscribeTimeout = 5 * time.Second
	// subscribeRetryDelay is the minimum pause after a failed subscription.
	subscribeRetryDelay = 50 * time.Millisecond
)

// Feed returns the source of events for the hub.
func (u *Upstream) Feed() relay.Feed { return feed{u} }

// feed is a separate type because relay.Feed has its own Run method.
type feed struct{ *Upstream }

// Run implements relay.Feed. It returns early if a local replica takes over; see checkLocalFeed.
func (f feed) Run(ctx context.Context, id room.ID, duty relay.Duty, last func() (uint64, bool)) {
	c := f.addChoice(ctx, id, geo.Duty(duty))
	context.AfterFunc(ctx, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.wake(c)
	})
	f.serve(ctx, id, c, last)
}

// serve feeds a room from one source after another until ctx ends, and then removes its choice.
func (u *Upstream) serve(ctx context.Context, id room.ID, c *choice, last func() (uint64, bool)) {
	for ctx.Err() == nil {
		local, err := u.subscribe(ctx, id, c, last)
		if local != nil {
			local.ended = func(err error) {
				u.pauseAfter(ctx, id, err)
				u.serve(ctx, id, c, last)
			}
			u.checkLocalFeed(c, local)
			return
		}
		u.pauseAfter(ctx, id, err)
	}
	u.removeChoice(id, c)
}

// pauseAfter waits until a subscription that has ended with err may be repeated.
func (u *Upstream) pauseAfter(ctx context.Context, id room.ID, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	u.cfg.Log.Debug("upstream subscription failed; retrying", "app", id.App, "room", id.Room, "err", err)
	if id == cluster.DirectoryRoom {
		u.cfg.Cluster.DirectoryLost()
	}
	if wire.Code(err) == wire.CodeDeleted && u.endDeleted(ctx, id) { // deletion is permanent
		<-ctx.Done()
		return
	}
	backoff.Sleep(ctx, max(subscribeRetryDelay, time.Duration(wire.AsError(err).RetryAfterMs)*time.Millisecond))
}

// endDeleted ends the subscriptions of a room that was deleted before this node had subscribed to it.
// Subscribers first read the events up to the deletion as history. It returns false if a retry may
// succeed.
func (u *Upstream) endDeleted(ctx context.Context, id room.ID) bool {
	readCtx, cancel := context.WithTimeout(ctx, subscribeTimeout)
	defer cancel()
	page, err := u.cfg.Router.Read(readCtx, id, &wire.History{Limit: router.HeadOnly}, 0)
	switch {
	case ctx.Err() != nil: // another feed may serve the room by now
	case err == nil && page.Deleted:
		u.cfg.Hub.Begin(id, page.HeadSeq, page.Epoch)
	case err == nil, wire.AsError(err).Retryable: // the replica lags or is unreachable
		return false
	default:
		u.cfg.Hub.End(id)
	}
	return true
}

// watchFunc blocks while a source of events should stay in use. The source is
// lost when either channel is closed.
type watchFunc func(ended, gone <-chan struct{}) error

// subscribe feeds a room from the best source until that source is lost or
// another is better. It also returns if the room does not exist and the
// placement changes, because the room may then be created in another group.
// If the source is a local replica, it returns that feed at once.
func (u *Upstream) subscribe(ctx context.Context, id room.ID, c *choice, last func() (uint64, bool)) (*localFeed, error) {
	cl := u.cfg.Cluster
	var placementChanged <-chan struct{}
	if id != cluster.DirectoryRoom {
		placementChanged = cl.PlacementChanged()
	}
	select {
	case <-c.relocated: // before this lookup
	default:
	}
	at, err := u.locate(ctx, id)
	if err != nil {
		return nil, err
	}
	if at.Exists {
		placementChanged = nil
	}
	u.mu.Lock()
	c.group = at.Group
	u.mu.Unlock()
	u.refreshCarriers(ctx, c, id, at.Group)
	way, err := u.choose(c, id, at.Group)
	if err != nil {
		return nil, err
	}
	early, earlyWanted := u.wantsEarly(id, way)
	stillBest := u.reviewer(ctx, id, c, at.Group, way)
	// The choice is reviewed whenever nodes, replicas or link statistics change,
	// and when a better alternative has lasted long enough to switch to.
	watch := func(ended, gone <-chan struct{}) error {
		for {
			viewChanged, statsChanged := u.changesFor(way)
			directoryChanged := cl.Changed()
			if !stillBest() {
				return nil
			}
			select {
			case <-viewChanged:
			case <-statsChanged:
			case <-u.reviewTimer(c):
			case <-directoryChanged:
			case <-placementChanged:
				return nil
			case <-earlyWanted:
				return nil
			case <-c.relocated:
				return nil
			case <-ended:
				return errSourceEnded
			case <-gone:
				return wire.Errorf(wire.CodeUnavailable, "the link to upstream node %q was lost", way.To.Node)
			case <-ctx.Done():
				return nil
			}
		}
	}
	if way.To.Node != "" {
		return nil, u.subscribeRemote(ctx, id, c, way, early, last, watch)
	}
	departed := u.cfg.Replicas.Departed(at.Group)
	if err := u.beginLocal(ctx, id, at); err != nil {
		return nil, err
	}
	return &localFeed{group: at.Group, stopped: ctx.Done(), departed: departed, placementChanged: placementChanged, stillBest: stillBest}, nil
}

// reviewer returns a function that reports whether a way is still the best source of a room.
func (u *Upstream) reviewer(ctx context.Context, id room.ID, c *choice, group uint32, way geo.Way) func() bool {
	cl := u.cfg.Cluster
	refreshed, to, asks := time.Now(), way.To, way.Asks() // so that the closure does not retain way
	return func() bool {
		if cl.CheckTransit(id, group) != nil {
			return false
		}
		if to.Region != cl.Region && time.Since(refreshed) > carriersInterval {
			u.refreshCarriers(ctx, c, id, group)
			refreshed = time.Now()
		}
		best, err := u.choose(c, id, group)
		return err != nil || best.To == to && best.Asks() == asks
	}
}

// locate finds a room's group. If the room's content must not pass through this
// node, it ends the room's subscriptions and returns an error.
func (u *Upstream) locate(ctx context.Context, id room.ID) (router.Location, error) {
	ctx, cancel := context.WithTimeout(ctx, subscribeTimeout)
	defer cancel()
	at, err := u.cfg.Router.Find(ctx, id)
	if err != nil {
		return at, err
	}
	if err = u.cfg.Cluster.CheckTransit(id, at.Group); err != nil {
		u.cfg.Hub.End(id)
	}
	return at, err
}

// subscribeRemote feeds a room from another node until watch returns.
func (u *Upstream) subscribeRemote(
	ctx context.Context, id room.ID, c *choice, way geo.Way, early bool, last func() (uint64, bool), watch watchFunc,
) error {
	node := way.To.Node
	link := u.cfg.Peers.Link(node)
	if link == nil {
		return wire.Errorf(wire.CodeUnavailable, "upstream node %q is unreachable", node)
	}
	after, resuming := last()
	epoch := u.cfg.Hub.Epoch(id)
	request := &wire.Follow{
		App: id.App, Room: id.Room, AfterSeq: after, AfterMsgId: c.newest.idAt(after), FromHead: !resuming, Epoch: epoch,
		AsRelay: way.Asks() >= geo.RelayDuty, ToReplica: way.Asks() == geo.LastDuty, Early: early,
	}
	copies := &earlyRelay{hub: u.cfg.Hub, id: id}
	followCtx, cancel := u.cfg.Peers.WithTimeout(ctx, node, subscribeTimeout)
	answer, ended, stop, err := link.Follow(followCtx, request, func(events [][]byte) {
		if u.cfg.OnEventsReceived != nil {
			u.cfg.OnEventsReceived(node, events)
		}
		for _, e := range events {
			u.cfg.Tracer.Arrived(e, admin.HopRelay, node, time.Time{})
			u.cfg.Replicas.Deliver(id, wire.EventSeq(e), wire.RedactEvent(e)) // older releases do not redact
		}
		if n := len(events); n > 0 {
			c.newest.set(wire.EventSeq(events[n-1]), string(wire.EventMsgID(events[n-1])))
			copies.after.Store(wire.EventSeq(events[n-1]))
		}
	}, copies.pass)
	cancel()
	if err != nil {
		return err
	}
	defer stop()
	copies.begin(request, answer)
	if resuming && !answer.Recovered && answer.Epoch <= epoch { // the room was rolled back, or this limited site has lost its access
		u.cfg.Hub.End(id)
	}
	if !resuming || !answer.Recovered {
		u.cfg.Hub.Begin(id, answer.HeadSeq, answer.Epoch)
		c.newest.set(answer.HeadSeq, answer.HeadMsgId)
		if resuming {
			return nil // the requested position belongs to an earlier epoch
		}
	} else if epoch == 0 {
		u.cfg.Hub.Begin(id, after, answer.Epoch)
	}
	return watch(ended, link.Gone())
}

// beginLocal starts a topic that the local replica feeds. The stored events
// are its history, and the replica appends each later event as it applies it.
func (u *Upstream) beginLocal(ctx context.Context, id room.ID, at router.Location) error {
	var head, epoch uint64
	var moved error
	err := u.cfg.Replicas.Read(at.Group, func(r consensus.Reader) {
		epoch = room.Epoch(r, id)
		if s, ok := room.Load(r, id); ok {
			head = s.Head
		} else {
			moved = u.cfg.Router.Elsewhere(r, id)
		}
	})
	if err == nil {
		err = moved
	}
	if err == nil && at.Exists && head == 0 {
		err = u.cfg.Router.Missed(ctx, id, at.Group)
	}
	if err == nil {
		u.cfg.Hub.Begin(id, head, epoch)
	}
	return err
}

// Read implements relay.Feed.
func (f feed) Read(ctx context.Context, id room.ID, after uint64, maxBytes int) ([][]byte, error) {
	events, err := f.readReplica(ctx, id, after, maxBytes)
	if err != nil {
		if page, _ := f.cfg.Router.RecentAfter(err, id, &wire.History{AfterSeq: after}, maxBytes); len(page.GetEvents()) > 0 {
			return encodeEvents(page), nil
		}
	}
	return events, err
}

func (f feed) readReplica(ctx context.Context, id room.ID, after uint64, maxBytes int) ([][]byte, error) {
	// The session's other rooms wait for this read, so it needs a deadline.
	ctx, cancel := f.cfg.Peers.WithTimeout(peer.ForSubscribers(ctx), "", subscribeTimeout)
	defer cancel()
	at, err := f.cfg.Router.Find(ctx, id)
	if err != nil {
		return nil, err
	}
	if f.cfg.Replicas.Has(at.Group) {
		if events, found, err := f.readLocal(id, at.Group, after, maxBytes); err != nil || found {
			return events, err
		}
	}
	page, err := f.cfg.Router.Read(ctx, id, &wire.History{AfterSeq: after, Limit: wire.PageEvents}, maxBytes)
	if err != nil {
		return nil, err
	}
	if page.Deleted && len(page.Events) == 0 {
		return nil, cluster.RoomDeleted(id)
	}
	return encodeEvents(page), nil
}

func encodeEvents(page *wire.Page) [][]byte {
	events := make([][]byte, len(page.Events))
	for i, e := range page.Events {
		events[i] = wire.EncodeEvent(e)
	}
	return events
}

// readLocal reads events from the local replica, if that holds the room.
func (u *Upstream) readLocal(id room.ID, group uint32, after uint64, maxBytes int) (events [][]byte, found bool, err error) {
	var state room.State
	err = u.cfg.Replicas.Read(group, func(r consensus.Reader) {
		// Events without a room state belong to a migration and may be incomplete.
		if state, found = room.Load(r, id); found {
			events = room.Read(r, id, after, wire.PageEvents, maxBytes)
		}
	})
	if err == nil && state.Deleted && len(events) == 0 {
		err = cluster.RoomDeleted(id)
	}
	if err == nil && found {
		events, err = u.cfg.Keys.Decrypter(id).All(events)
	}
	return events, found, err
}

// Head implements relay.Feed.
func (f feed) Head(ctx context.Context, id room.ID) (relay.Head, error) {
	page, err := f.cfg.Router.ReadOrCached(ctx, id, &wire.History{Limit: router.HeadOnly}, 0)
	if err != nil {
		return relay.Head{}, err
	}
	return relay.Head{Seq: page.HeadSeq, Epoch: page.Epoch, Guarded: page.Guarded, MsgID: page.HeadMsgId}, nil
}

// LatestHead implements relay.HubConfig.LatestHead.
func (u *Upstream) LatestHead(ctx context.Context, id room.ID, seq uint64) (head relay.Head, msgID string, err error) {
	page, err := u.cfg.Router.Read(ctx, id, &wire.History{AfterSeq: max(seq, 1) - 1, Limit: 1, Linearizable: true}, 1)
	if err != nil {
		return head, "", err
	}
	if len(page.Events) > 0 && page.Events[0].Seq == seq {
		msgID = page.Events[0].MsgId
	}
	return relay.Head{Seq: page.HeadSeq, Epoch: page.Epoch, Guarded: page.Guarded}, msgID, nil
}

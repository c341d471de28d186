package peer

import (
	"context"
	"sync"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// Link is the relay session to one node. A reconnect creates a new Link.
type Link struct {
	*client.Session
	// Node is the name of the other node.
	Node string

	gone  chan struct{}
	peers *Peers

	mu            sync.Mutex
	subscriptions map[uint64]*subscription // by the ID of the Follow frame
}

// subscription is one room subscribed to over a link.
type subscription struct {
	onEvents func(events [][]byte)
	onEarly  func(*wire.Pending) // nil unless the subscription asks for early copies
	ended    chan struct{}       // closed if the other node ends the subscription
}

// Gone returns a channel that is closed when the link has ended.
func (l *Link) Gone() <-chan struct{} { return l.gone }

// Follow subscribes to a room at the other node. The session's reading goroutine
// calls onEvents with consecutive events until the link is gone, stop is called,
// or the other node ends the subscription, which closes ended. If the request asks
// for early copies, that goroutine passes them to onEarly.
func (l *Link) Follow(
	ctx context.Context, request *wire.Follow, onEvents func(events [][]byte), onEarly func(*wire.Pending),
) (answer *wire.Followed, ended <-chan struct{}, stop func(), err error) {
	sub := &subscription{onEvents: onEvents, ended: make(chan struct{})}
	if request.Early {
		sub.onEarly = onEarly
	}
	type result struct {
		id     uint64
		answer *wire.Followed
		err    error
	}
	answered := make(chan result, 1)
	l.Call(&wire.Frame{Body: &wire.Frame_Follow{Follow: request}}, func(a *wire.Frame, err error) {
		if err == nil && a.GetFollowed() == nil {
			err = wire.Errorf(wire.CodeProtocol, "unexpected response from node %q to a subscription request: %T", l.Node, a.Body)
		}
		if err != nil {
			answered <- result{err: err}
			return
		}
		// Register here, before the reading goroutine proceeds to the events.
		l.mu.Lock()
		l.subscriptions[a.Id] = sub
		l.mu.Unlock()
		answered <- result{id: a.Id, answer: a.GetFollowed()}
	})
	select {
	case r := <-answered:
		if r.err != nil {
			return nil, nil, nil, r.err
		}
		return r.answer, sub.ended, func() { l.unfollow(r.id) }, nil
	case <-ctx.Done():
		go func() {
			if r := <-answered; r.err == nil {
				l.unfollow(r.id)
			}
		}()
		return nil, nil, nil, ctx.Err()
	}
}

func (l *Link) unfollow(id uint64) {
	l.mu.Lock()
	delete(l.subscriptions, id)
	l.mu.Unlock()
	l.Call(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: id}}}, nil)
}

func (l *Link) deliver(id uint64, events [][]byte) {
	l.mu.Lock()
	sub := l.subscriptions[id]
	l.mu.Unlock()
	if sub != nil {
		sub.onEvents(events)
	}
}

func (l *Link) deliverEarly(p *wire.Pending) {
	l.mu.Lock()
	sub := l.subscriptions[p.Follow]
	l.mu.Unlock()
	if sub != nil && sub.onEarly != nil {
		sub.onEarly(p)
	}
}

// endSubscription handles a subscription that the other node has ended.
func (l *Link) endSubscription(id uint64, _ *wire.Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sub := l.subscriptions[id]; sub != nil {
		delete(l.subscriptions, id)
		close(sub.ended)
	}
}

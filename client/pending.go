package client

import (
	"slices"
	"sync"

	"github.com/starling-im/starling/wire"
)

// WithPending makes a subscription call each whenever the room's list of pending messages changes.
// These are the messages of any user that the client's node has accepted (see LevelAccepted) but
// not yet committed, up to the newest 1,000. They have no Seq, and arrive as ordinary events once
// committed. each must not block. It is never called concurrently, but may be called once more
// after Close.
func WithPending(each func([]Event)) FollowOption {
	return func(f *Follow) { f.pending.each = each }
}

// maxPendingEvents limits the pending messages that a Follow tracks.
const maxPendingEvents = 1000

// pending tracks a room's pending messages on the node of the current subscription.
type pending struct {
	each func([]Event) // nil = not wanted

	mu  sync.Mutex // held while each runs
	sub *subscription
	all []Event
}

// begin switches to a new subscription and discards the list of the previous one.
func (p *pending) begin(s *subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sub = s
	if len(p.all) > 0 {
		p.all = nil
		p.each(nil)
	}
}

// receive applies a Pending frame and calls the callback.
func (p *pending) receive(s *subscription, update *wire.Pending) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.each == nil || p.sub != s {
		return
	}
	for _, e := range update.Events {
		if p.find(e) < 0 {
			p.all = append(p.all, eventOf(s.f.room, e))
		}
	}
	for _, e := range update.Ended {
		if i := p.find(e); i >= 0 {
			p.all = slices.Delete(p.all, i, i+1)
		}
	}
	p.all = p.all[max(0, len(p.all)-maxPendingEvents):]
	p.each(slices.Clone(p.all))
}

func (p *pending) find(e *wire.Event) int {
	return slices.IndexFunc(p.all, func(x Event) bool { return x.ID == e.ClientMsgId && x.User == e.User })
}

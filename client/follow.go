package client

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// maxQueuedEvents and maxQueuedBytes limit the unread events of one Follow. At either limit, the
// client unsubscribes until the queue is half empty.
const (
	maxQueuedEvents = 4096
	maxQueuedBytes  = 1 << 20
	// eventOverhead is the memory that a queued event uses in addition to its encoding.
	eventOverhead = 64
)

// Follow is a subscription to one room. It yields the room's events in order, without gaps or
// duplicates, across reconnects. Head, Close and ReadStream are safe for concurrent use; call the
// other methods from one goroutine at a time.
type Follow struct {
	c         *Client
	room      string
	signals   signals
	pending   pending
	copies    earlyCopies
	list      *liveList     // nil without WithConversations
	woken     chan struct{} // holds a token when queue or err has changed
	confirmed chan struct{} // closed when the first Follow was answered

	mu       sync.Mutex
	queue    [][]byte // encoded events up to last
	bytes    int
	fromHead bool   // last is not known yet
	last     uint64 // seq of the last event that was queued
	lastID   string // message ID of the event at last, or "" if it is unknown
	head     uint64
	epoch    uint64
	sub      *subscription // the active subscription on a link, or nil
	full     bool          // paused until the reader catches up
	tries    int           // consecutive failures to subscribe
	timer    *time.Timer
	err      error // what Next returns after the queue
	streams  map[*streamReader]struct{}
}

// Follow subscribes to the events of a room with a seq greater than after. Pass 0 to start at the
// beginning. It returns once a node has confirmed the subscription. The error is a [*TooFar], an
// [*EpochChanged], an [*Error], or the error of ctx.
func (c *Client) Follow(ctx context.Context, room string, after uint64, opts ...FollowOption) (*Follow, error) {
	return c.follow(ctx, &Follow{room: room, last: after, head: after}, opts)
}

// WithAfterMsgID gives the message ID of the event after which a subscription starts. Store it with
// the seq: if the room has lost that event, the subscription fails with [*EpochChanged] instead of
// skipping the events that reuse its seq.
func WithAfterMsgID(msgID string) FollowOption {
	return func(f *Follow) { f.lastID = msgID }
}

// FollowFromHead is like [Client.Follow], but subscribes to new events only.
func (c *Client) FollowFromHead(ctx context.Context, room string, opts ...FollowOption) (*Follow, error) {
	return c.follow(ctx, &Follow{room: room, fromHead: true}, opts)
}

func (c *Client) follow(ctx context.Context, f *Follow, opts []FollowOption) (*Follow, error) {
	for _, o := range opts {
		o(f)
	}
	f.c, f.woken, f.confirmed = c, make(chan struct{}, 1), make(chan struct{})
	c.mu.Lock()
	if c.end != nil {
		c.mu.Unlock()
		return nil, c.end
	}
	c.follows[f] = struct{}{}
	l := c.link
	c.mu.Unlock()
	if l != nil {
		f.attach(l)
	}
	select {
	case <-f.confirmed:
	case <-ctx.Done():
		f.Close()
		return nil, context.Cause(ctx)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return nil, f.err
	}
	return f, nil
}

// Room returns the ID of the subscribed room.
func (f *Follow) Room() string { return f.room }

// Head returns the room's newest seq that is known to the client.
func (f *Follow) Head() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(f.head, f.last)
}

// Close ends the subscription. Events that are already queued can still be read.
func (f *Follow) Close() { f.fail(ErrClosed) }

// Next waits for the next event. Once the subscription has ended and its queued events are read,
// Next returns the reason: [*TooFar], [*EpochChanged], ErrClosed, or an [*Error] such as
// ErrDeleted.
func (f *Follow) Next(ctx context.Context) (Event, error) {
	raw, err := f.take(ctx, 1)
	if err != nil {
		return Event{}, err
	}
	return f.decode(raw[0])
}

// NextBatch waits until an event is available, then returns up to max queued events.
func (f *Follow) NextBatch(ctx context.Context, max int) ([]Event, error) {
	raw, err := f.take(ctx, max)
	if err != nil {
		return nil, err
	}
	events := make([]Event, len(raw))
	for i, r := range raw {
		if events[i], err = f.decode(r); err != nil {
			return events[:i], err
		}
	}
	return events, nil
}

// Events returns an iterator over the results of [Follow.Next]. It stops after it has yielded the
// first error, which may be that of ctx.
func (f *Follow) Events(ctx context.Context) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for {
			e, err := f.Next(ctx)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

func (f *Follow) decode(raw []byte) (Event, error) {
	e, err := wire.DecodeEvent(raw)
	if err != nil {
		f.fail(err)
		return Event{}, err
	}
	return eventOf(f.room, e), nil
}

// take waits for events and removes at most max of them from the queue.
func (f *Follow) take(ctx context.Context, max int) ([][]byte, error) {
	for {
		raw, err, resume := f.pop(max)
		if resume {
			if l := f.c.current(); l != nil {
				f.attach(l)
			}
		}
		if len(raw) > 0 || err != nil {
			return raw, err
		}
		select {
		case <-f.woken:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (f *Follow) pop(max int) (raw [][]byte, err error, resume bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue) == 0 {
		return nil, f.err, false
	}
	n := min(len(f.queue), max)
	raw = append(raw, f.queue[:n]...)
	clear(f.queue[:n])
	f.queue = f.queue[n:]
	for _, r := range raw {
		f.bytes -= len(r) + eventOverhead
	}
	if f.full && len(f.queue) <= maxQueuedEvents/2 && f.bytes <= maxQueuedBytes/2 {
		f.full = false
		resume = true
	}
	return raw, nil, resume
}

// wake tells the reader that queue or err has changed.
func (f *Follow) wake() {
	select {
	case f.woken <- struct{}{}:
	default:
	}
}

// fail ends the Follow, once.
func (f *Follow) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failLocked(err)
}

func (f *Follow) failLocked(err error) {
	if f.err != nil {
		return
	}
	f.err = err
	if f.timer != nil {
		f.timer.Stop()
	}
	f.detach()
	f.copies.discard()
	f.started()
	f.wake()
	f.wakeStreams()
	f.c.removeFollow(f)
}

// started unblocks Client.follow, which waits for the node's first response.
func (f *Follow) started() {
	select {
	case <-f.confirmed:
	default:
		close(f.confirmed)
	}
}

func (c *Client) removeFollow(f *Follow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.follows, f)
}

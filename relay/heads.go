package relay

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// headLookups coalesces the lookups of a room's newest seq, which may go to another region. Callers
// that arrive while a lookup is in flight share the next one. So a burst of subscribers costs two
// lookups, and no caller gets a result older than its call.
type headLookups struct {
	mu       sync.Mutex
	inFlight *headLookup // the last lookup started; nil once it completes
	next     *headLookup
}

type headLookup struct {
	done chan struct{}
	head Head
	err  error
}

// maxHeadWait is how long a lookup waits for the previous one, which may have gone to a dead node.
const maxHeadWait = 250 * time.Millisecond

// get returns the current head of the topic's room.
func (h *headLookups) get(ctx context.Context, t *topic) (Head, error) {
	q := h.join(t)
	select {
	case <-q.done:
		return q.head, q.err
	case <-ctx.Done():
		return Head{}, wire.Errorf(wire.CodeUnavailable, "the newest seq of room %q is not known yet", t.id.Room).After(readRetryDelay)
	}
}

// join returns a lookup that had not started before the call.
func (h *headLookups) join(t *topic) *headLookup {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next != nil {
		return h.next
	}
	q := &headLookup{done: make(chan struct{})}
	h.next = q
	if h.inFlight == nil {
		h.send(t)
		return q
	}
	time.AfterFunc(maxHeadWait, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.next == q {
			h.send(t)
		}
	})
	return q
}

// send starts the next lookup. h.mu must be held.
func (h *headLookups) send(t *topic) {
	q := h.next
	h.inFlight, h.next = q, nil
	if !t.hub.spawn(func() { h.run(t, q) }) {
		q.err = errHubClosed
		close(q.done)
	}
}

func (h *headLookups) run(t *topic, q *headLookup) {
	ctx, cancel := context.WithTimeout(t.hub.ctx, requestTimeout)
	defer cancel()
	q.head, q.err = t.hub.cfg.Feed.Head(ctx, t.id)
	if q.err == nil {
		t.mu.Lock()
		t.public.noteHead(q.head)
		t.mu.Unlock()
	}
	close(q.done)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.inFlight != q {
		return
	}
	if h.inFlight = nil; h.next != nil {
		h.send(t)
	}
}

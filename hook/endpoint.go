package hook

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
)

// endpoint is the queue and circuit breaker of one webhook. After TripsAfter rooms fail in a row,
// it backs off and then gets one request at a time until one succeeds. A hanging endpoint thus uses
// few resources and delays no other. A room that always fails counts only once, so it does not
// block other rooms.
type endpoint struct {
	hookKey
	ready      []*roomState
	working    int
	window     window
	failures   int // rooms that have failed in a row
	tries      int // backoffs since the last success
	backingOff bool
	waiting    int   // rooms waiting for their own retry timers
	failure    error // the last one, nil after a success
	suspension suspension
	// overflowed means that some rooms did not fit into the queue, and must be found by a scan once
	// there is space. scans holds the running scans by group, which started at scanStart.
	overflowed bool
	scans      map[uint32]consumer.Scan
	scanStart  time.Time
}

// endpoint returns a webhook's state, creating it if needed. Unexported methods in this file
// require mu unless they say otherwise.
func (c *Courier) endpoint(at hookKey) *endpoint {
	e := c.endpoints[at]
	if e == nil {
		e = &endpoint{hookKey: at, scans: map[uint32]consumer.Scan{}}
		c.endpoints[at] = e
	}
	return e
}

// start launches deliveries for queued rooms, up to the endpoint's concurrency limit.
func (c *Courier) start(e *endpoint) {
	limit := min(e.window.size(), max(RoomsAtOnce, e.working+maxWidenedRequests-c.working))
	if e.failures >= TripsAfter {
		limit = 1
	}
	for c.table.Running() && !e.backingOff && e.working < limit && len(e.ready) > 0 && !c.suspended(e) {
		l := e.ready[0]
		e.ready = e.ready[1:]
		l.cursors[e.hook].state = busy
		e.working++
		c.working++
		c.table.Go(func(ctx context.Context) { c.serve(ctx, e, l) })
	}
}

// serve delivers a room's next events and records the outcome. It is called without mu.
func (c *Courier) serve(ctx context.Context, e *endpoint, l *roomState) {
	err := c.deliver(ctx, e, l)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.working--
	if e.working--; e.working == 0 && len(e.ready) == 0 {
		e.window.extra = 0
	}
	x := l.cursors[e.hook]
	switch {
	case ctx.Err() != nil:
		return
	case err == nil && isInbox(l.ID):
		c.wait(e, l, x, OfflineEvery)
	case err == nil:
		x.state = idle
		c.offer(l)
	default:
		c.log.Debug("a webhook failed", "app", e.app, "hook", e.hook, "room", l.ID.Room, "err", err)
		c.failed(e, l, x, err)
	}
	c.start(e)
}

// failed schedules a room's retry: after its own backoff, or after the endpoint's if the circuit
// breaker is open.
func (c *Courier) failed(e *endpoint, l *roomState, x *cursor, err error) {
	if x.tries == 0 {
		e.failures++
	}
	e.failure = err
	e.window.failed()
	x.tries++
	if e.failures < TripsAfter {
		if e.waiting < RoomsWaiting {
			c.wait(e, l, x, retryDelay(x.tries))
		} else {
			x.state, e.overflowed = idle, true
		}
		return
	}
	x.state = queued
	e.ready = append(e.ready, l)
	if !e.backingOff {
		e.backingOff = true
		e.tries++
		time.AfterFunc(retryDelay(e.tries), func() { c.endBackoff(e) })
	}
}

// retryDelay returns the backoff after a number of consecutive failures.
func retryDelay(failures int) time.Duration {
	return consumer.RetryDelay(RetryFirst, RetryMost, failures)
}

// wait schedules a room's next attempt after a delay.
func (c *Courier) wait(e *endpoint, l *roomState, x *cursor, pause time.Duration) {
	x.state = waiting
	e.waiting++
	time.AfterFunc(pause, func() { c.retry(e, l, x) })
}

// retry queues a room whose delay has passed. It is called without mu.
func (c *Courier) retry(e *endpoint, l *roomState, x *cursor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.waiting--
	if x.state == waiting {
		x.state = idle
	}
	if c.table.Holds(l) {
		c.offer(l)
	}
}

// endBackoff resumes delivery to an endpoint. It is called without mu.
func (c *Courier) endBackoff(e *endpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.backingOff = false
	c.start(e)
}

// deliver sends the next events of a room, one after the other. It is called without mu.
func (c *Courier) deliver(ctx context.Context, e *endpoint, l *roomState) error {
	next, ok := c.nextTask(e, l)
	if ok && isInbox(l.ID) && time.Since(next.checkedAt) > presenceTTL { // the presence is stale
		c.lookUpPresence(ctx, l.ID.App, []*roomState{l})
		next, ok = c.nextTask(e, l)
	}
	if !ok {
		return nil
	}
	if isInbox(l.ID) && (!next.offline || !Wants(next.hook, room.News)) {
		c.advance(e, l, next.generation, room.Event{Seq: next.checkedSeq, TS: math.MaxInt64}, true, false)
		return nil
	}
	events, epoch, err := c.source.Events(l.Group, l.ID, next.seq, readEvents, readBytes)
	if err != nil {
		return err
	}
	if len(events) == 0 { // the room has left the group
		c.evict(l)
	}
	events = slices.DeleteFunc(events, func(e room.Event) bool {
		return e.Seq == next.seq+1 && e.Order > 0 && e.Order <= next.partial
	})
	encode := func(e *room.Event) []byte { return encodeFor(next.hook, l.ID, epoch, e) }
	if isInbox(l.ID) {
		if encode, err = c.offlineEncoder(ctx, l.Group, l.ID, next.seq); err != nil {
			return err
		}
	}
	return c.send(ctx, e, l, next, events, encode)
}

// send delivers events in order. It halves a batch that the endpoint refuses as too large.
// It is called without mu.
func (c *Courier) send(ctx context.Context, e *endpoint, l *roomState, next task, events []room.Event, encode func(*room.Event) []byte) error {
	for batch := next.hook.Batch; len(events) > 0; {
		packed := 0
		n, id, body := pack(batch, next.since, events, func(event *room.Event) []byte {
			b := encode(event)
			if b != nil {
				packed++
			}
			return b
		})
		if body != nil {
			err := c.call(ctx, e, next.hook, id, body)
			switch tooLarge := statusOf(err).code == http.StatusRequestEntityTooLarge; {
			case tooLarge && packed > 1:
				batch = packed / 2
				continue
			case tooLarge:
				return fmt.Errorf(
					"%w to a single event of %d bytes in room %q: raise the endpoint's limit, or skip the "+
						"event with %s", err, len(body), l.ID.Room,
					shellcmd.Format("edge-node webhooks replay %s %s --room ROOM --from %s",
						l.ID.App, next.hook.Name, events[n-1].Seq+1))
			case err != nil:
				return c.suspend(e, next.hook, err)
			}
		}
		complete := n == len(events) || events[n].Seq != events[n-1].Seq
		if !c.advance(e, l, next.generation, events[n-1], complete, body != nil) {
			return nil
		}
		events = events[n:]
	}
	return nil
}

// call makes one request, and adapts the endpoint's window to it. It is called without mu.
func (c *Courier) call(ctx context.Context, e *endpoint, h directory.Hook, id string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, DeliverWithin)
	defer cancel()
	c.mu.Lock()
	start, running := time.Now(), e.working
	c.mu.Unlock()
	if _, err := c.caller.Call(ctx, e.app, h, id, body); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.window.succeeded(time.Since(start), running, len(e.ready) > 0)
	c.start(e)
	return nil
}

// encodeFor encodes an event for a webhook. It returns nil for imported and unsubscribed events, and for
// an erased user's part of a merged join.
func encodeFor(h directory.Hook, id room.ID, epoch uint64, e *room.Event) []byte {
	if e.Detail.Imported() || !Wants(h, e.Kind) || e.IsErasedJoin() {
		return nil
	}
	return Encode(id, epoch, *e)
}

// pack builds a request body from a prefix of events, and returns the length of that prefix. It
// skips events before since and those for which encode returns nil; body is nil if it skips all. If
// batch is 0, the body is a single event instead of an array.
func pack(batch int, since int64, events []room.Event, encode func(*room.Event) []byte) (n int, msgID string, body []byte) {
	var wanted [][]byte
	for _, e := range events {
		n++
		if e.TS < since {
			continue
		}
		b := encode(&e)
		if b == nil {
			continue
		}
		if wanted = append(wanted, b); batch == 0 {
			return n, e.MsgID, wanted[0]
		}
		if msgID == "" {
			msgID = e.MsgID
		}
		if len(wanted) == batch {
			break
		}
	}
	if len(wanted) == 0 {
		return n, "", nil
	}
	return n, fmt.Sprint(msgID, "-", len(wanted)), slices.Concat([]byte("["), bytes.Join(wanted, []byte(",")), []byte("]"))
}

// task is a snapshot of the state needed for one delivery.
type task struct {
	hook directory.Hook
	cursor
	presence
}

// nextTask returns the next delivery, or false if the webhook or the room is gone, or the room is
// paused. It is called without mu.
func (c *Courier) nextTask(e *endpoint, l *roomState) (next task, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for h := range c.webhooks(e.app) {
		if h.Name == e.hook && c.table.Holds(l) && !c.table.Paused(l.Key) {
			return task{h, *l.cursors[e.hook], l.presence}, true
		}
	}
	return next, false
}

// advance moves a webhook's cursor to event, and reports whether delivery should continue. complete
// is false if more joins of the same seq follow. It is called without mu.
func (c *Courier) advance(e *endpoint, l *roomState, generation int, event room.Event, complete, called bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := l.cursors[e.hook]
	if called {
		e.failures, e.tries, e.failure, x.tries = 0, 0, nil, 0
	}
	if x.generation != generation || !c.table.Holds(l) {
		return false
	}
	x.seq, x.partial, l.Active = event.Seq, 0, time.Now()
	if !complete {
		x.seq, x.partial = event.Seq-1, event.Order
	}
	l.Head = max(l.Head, event.Seq) // the store may be ahead of News
	if event.TS >= x.since {
		x.since = 0
	}
	return e.suspension.cause == nil && !c.table.Paused(l.Key)
}

// evict drops a room from memory. It is called without mu.
func (c *Courier) evict(l *roomState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.Evict(l)
}

// Wants reports whether a webhook subscribes to events of kind k. An empty h.Events selects all
// kinds, with two exceptions: inbox updates (room.News) require Offline to be listed, and
// records, commits, and the follows and read markers of threads, are never delivered.
func Wants(h directory.Hook, k room.Kind) bool {
	if k == room.News {
		return slices.Contains(h.Events, Offline)
	}
	if k == room.Record || k == room.Commit { // they hold users' profiles, blocks and devices
		return false
	}
	return (k < room.FollowThread || k > room.ReadThread) && (len(h.Events) == 0 || slices.Contains(h.Events, k.String()))
}

// Stats is the delivery status of one webhook on this node.
type Stats struct {
	Hook string `json:"hook"`
	// Rooms counts the rooms in memory that have undelivered events for the webhook.
	Rooms int `json:"rooms"`
	// Failure is the last delivery error, or empty after a success.
	Failure string `json:"failure,omitempty"`
}

// Stats returns the status of each webhook of an app for which this node has made or queued a
// delivery.
func (c *Courier) Stats(app string) []Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []Stats{}
	for at, e := range c.endpoints {
		if at.app != app {
			continue
		}
		s := Stats{Hook: at.hook}
		if err := cmp.Or(e.suspension.cause, e.failure); err != nil {
			s.Failure = err.Error()
		}
		for _, l := range c.table.Rooms() {
			if x := l.cursors[at.hook]; l.ID.App == app && x != nil && x.seq < l.Head {
				s.Rooms++
			}
		}
		all = append(all, s)
	}
	return all
}

// Rooms returns the number of rooms whose delivery state is in memory.
func (c *Courier) Rooms() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.Len()
}

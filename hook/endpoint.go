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
	"github.com/starling-im/starling/room"
)

// endpoint is one webhook, with the rooms that wait for it. After failures of some rooms in a
// row it rests, and then gets one request at a time until one succeeds: so one that hangs costs
// little, and the rooms of others nothing. A room that it never takes counts once: others go on.
type endpoint struct {
	address
	ready      []*ledger
	working    int
	failures   int // rooms that have failed in a row
	tries      int // how often it has rested since a success
	rests      bool
	waiting    int   // rooms that wait for another turn, each for its own
	failure    error // the last one, nil after a success
	suspension suspension
	// passed: some rooms found no place, and are looked for once there is some. looks are those
	// that go on, by group, and began is when they did.
	passed bool
	looks  map[uint32]consumer.Scan
	began  time.Time
}

// endpoint is called with mu held, as all below is that does not say otherwise.
func (c *Courier) endpoint(at address) *endpoint {
	e := c.endpoints[at]
	if e == nil {
		e = &endpoint{address: at, looks: map[uint32]consumer.Scan{}}
		c.endpoints[at] = e
	}
	return e
}

// start has as many rooms be delivered as may be.
func (c *Courier) start(e *endpoint) {
	most := RoomsAtOnce
	if e.failures >= TripsAfter {
		most = 1
	}
	for c.table.Running() && !e.rests && e.working < most && len(e.ready) > 0 && !c.suspended(e) {
		l := e.ready[0]
		e.ready = e.ready[1:]
		l.cursors[e.hook].state = busy
		e.working++
		c.table.Go(func(ctx context.Context) { c.serve(ctx, e, l) })
	}
}

// serve delivers some events of a room, and notes what came of it. It is called without mu.
func (c *Courier) serve(ctx context.Context, e *endpoint, l *ledger) {
	err := c.deliver(ctx, e, l)
	c.mu.Lock()
	defer c.mu.Unlock()
	e.working--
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

// failed has a room try again later: at its own pace, or once the endpoint has rested.
func (c *Courier) failed(e *endpoint, l *ledger, x *cursor, err error) {
	if x.tries == 0 {
		e.failures++
	}
	e.failure = err
	x.tries++
	if e.failures < TripsAfter {
		if e.waiting < RoomsWaiting {
			c.wait(e, l, x, pause(x.tries))
		} else {
			x.state, e.passed = idle, true
		}
		return
	}
	x.state = queued
	e.ready = append(e.ready, l)
	if !e.rests {
		e.rests = true
		e.tries++
		time.AfterFunc(pause(e.tries), func() { c.rested(e) })
	}
}

// pause returns how long to wait after so many failures in a row.
func pause(failures int) time.Duration { return consumer.RetryDelay(RetryFirst, RetryMost, failures) }

// wait has a room try again after a time of its own.
func (c *Courier) wait(e *endpoint, l *ledger, x *cursor, pause time.Duration) {
	x.state = waiting
	e.waiting++
	time.AfterFunc(pause, func() { c.again(e, l, x) })
}

// again tries a room once more. It is called without mu.
func (c *Courier) again(e *endpoint, l *ledger, x *cursor) {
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

// rested lets an endpoint be asked again. It is called without mu.
func (c *Courier) rested(e *endpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.rests = false
	c.start(e)
}

// deliver sends the next events of a room, one after the other. It is called without mu.
func (c *Courier) deliver(ctx context.Context, e *endpoint, l *ledger) error {
	next, ok := c.take(e, l)
	if ok && isInbox(l.ID) && time.Since(next.asked) > askedFor { // it has waited long
		c.learn(ctx, l.ID.App, []*ledger{l})
		next, ok = c.take(e, l)
	}
	if !ok {
		return nil
	}
	if isInbox(l.ID) && (!next.away || !Wants(next.hook, room.News)) {
		c.has(e, l, next.turns, room.Event{Seq: next.known, TS: math.MaxInt64}, false)
		return nil
	}
	events, epoch, err := c.source.Events(l.Group, l.ID, next.seq, readEvents, readBytes)
	if err != nil {
		return err
	}
	if len(events) == 0 { // the room has left the group
		c.forget(l)
	}
	encode := func(e *room.Event) []byte { return encodeFor(next.hook, l.ID, epoch, e) }
	if isInbox(l.ID) {
		var devices []Device
		if c.devices != nil {
			if devices, err = c.devices(l.Group, l.ID); err != nil {
				return err
			}
		}
		encode = alerts(l.ID, c.source.Badge(l.Group, l.ID), devices)
	}
	return c.send(ctx, e, l, next, events, encode)
}

// send delivers events in order. It halves a batch that the endpoint refuses as too large.
// It is called without mu.
func (c *Courier) send(ctx context.Context, e *endpoint, l *ledger, next task, events []room.Event, encode func(*room.Event) []byte) error {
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
			call, cancel := context.WithTimeout(ctx, DeliverWithin)
			_, err := c.caller.Call(call, l.ID.App, next.hook, id, body)
			cancel()
			switch tooLarge := statusOf(err).code == http.StatusRequestEntityTooLarge; {
			case tooLarge && packed > 1:
				batch = packed / 2
				continue
			case tooLarge:
				return fmt.Errorf("%w to a single event of %d bytes in room %q: raise the endpoint's limit, or skip the event with edge-node webhooks replay --from %d",
					err, len(body), l.ID.Room, events[n-1].Seq+1)
			case err != nil:
				return c.suspend(e, next.hook, err)
			}
		}
		if !c.has(e, l, next.turns, events[n-1], body != nil) {
			return nil
		}
		events = events[n:]
	}
	return nil
}

// encodeFor encodes an event for a webhook, nil if that is not to hear of it.
func encodeFor(h directory.Hook, id room.ID, epoch uint64, e *room.Event) []byte {
	if e.Detail.Imported() || !Wants(h, e.Kind) {
		return nil
	}
	return Encode(id, epoch, *e)
}

// pack makes the body of a request of the first of some events, and returns how many that
// settles; body is nil if the webhook wants none of them, for which encode returns nil. A batch of
// 0 is one event that is in no list.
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

// task is what a webhook is to get next of a room.
type task struct {
	hook directory.Hook
	cursor
	presence
}

// take returns a task; false if there is nothing to do any more. It is called without mu.
func (c *Courier) take(e *endpoint, l *ledger) (next task, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for h := range c.webhooks(e.app) {
		if h.Name == e.hook && c.table.Holds(l) {
			return task{h, *l.cursors[e.hook], l.presence}, true
		}
	}
	return next, false
}

// has notes that a webhook has the events up to one, and reports whether the next is to follow.
// It is called without mu.
func (c *Courier) has(e *endpoint, l *ledger, turn int, event room.Event, called bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := l.cursors[e.hook]
	if called {
		e.failures, e.tries, e.failure, x.tries = 0, 0, nil, 0
	}
	if x.turns != turn || !c.table.Holds(l) {
		return false
	}
	x.seq, l.Active = event.Seq, time.Now()
	l.Head = max(l.Head, event.Seq) // the store may be ahead of News
	if event.TS >= x.since {
		x.since = 0
	}
	return e.suspension.cause == nil
}

// forget is called without mu.
func (c *Courier) forget(l *ledger) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.Evict(l)
}

// Wants reports whether a webhook is to hear of a kind of events: of News, which alert users who
// are away, only if it says so.
func Wants(h directory.Hook, k room.Kind) bool {
	if k == room.News {
		return slices.Contains(h.Events, Offline)
	}
	// Records hold users' profiles, blocks and devices.
	return k != room.Record && (len(h.Events) == 0 || slices.Contains(h.Events, k.String()))
}

// Stats say how a webhook fares at this node.
type Stats struct {
	Hook string `json:"hook"`
	// Rooms are those of which it has yet to hear something, that are in memory.
	Rooms int `json:"rooms"`
	// Failure is the last one, "" after a success.
	Failure string `json:"failure,omitempty"`
}

// Stats returns those of the webhooks of an app that were called, or are to be. It is called
// without mu.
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

// Rooms returns how many rooms are in memory. It is called without mu.
func (c *Courier) Rooms() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.Len()
}

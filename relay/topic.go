package relay

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/invariants"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A topic holds the tail of one room's events on this node.
//
// The tail is a list of consecutive blocks, appended at the end and trimmed from the front. Older
// events are read through the feed: see pages. Cursors that are up to date wait in the topic, and
// the next event hands the whole list to the pump in constant time.
type topic struct {
	id   room.ID
	hub  *Hub
	stop context.CancelFunc // ends the feed; guarded by hub.mu

	mu           sync.Mutex
	blocks       []*block
	next         uint64 // the next expected seq; 0 if the tail's start is unknown
	bytes        int
	epoch        uint64 // the room's epoch; 0 if unknown
	initialEpoch uint64 // the epoch to assume if the room's first event arrives
	generation   uint64 // incremented by a new epoch and by end; invalidates cursors
	gone         bool   // released by its last subscriber; accepts no events
	// redactedAt is the seq of the newest event that deleted text, or 0. The tail before it still
	// holds that text.
	redactedAt uint64
	moderated  moderationLog
	public     publicRoom
	early      *earlyFrames // nil until a cursor wants early copies, then constant

	waiting []*cursor
	spare   []*cursor // an empty list, for reuse
	readers []*Reader // waiting Readers
	older   pages
	heads   headLookups

	turn turn // guarded by the pump's lock

	// Guarded by hub.mu.
	refs    int
	clients int // the part of refs that clients hold
	duty    Duty
	// See Hub.EarlyAsked.
	earlyAsked   bool
	onEarlyAsked chan struct{}
}

// append adds an event and reports whether it was new. After a gap the tail restarts at seq, and
// subscribers read the gap from history.
func (t *topic) append(seq uint64, event []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if seq < t.next || t.gone {
		return false
	}
	if t.epoch == 0 {
		t.epoch = t.initialEpoch
	}
	if seq > t.next {
		t.restart(seq)
	}
	t.add(event)
	kind := wire.EventKind(event)
	t.public.noteEvent(seq, kind, event)
	t.early.settle(kind, event)
	switch kind {
	case wire.Kind_KIND_RECALL, wire.Kind_KIND_EXPIRE, wire.Kind_KIND_NEWS, wire.Kind_KIND_MARK: // inbox updates supersede earlier ones
		t.redactedAt = seq
		t.older.forget()
	case wire.Kind_KIND_MUTE, wire.Kind_KIND_BAN, wire.Kind_KIND_KICK, wire.Kind_KIND_APPOINT:
		t.moderated.add(seq, event)
	}
	t.hub.stats.lag.Add(max(0, time.Since(time.UnixMilli(wire.EventTime(event)))))
	t.trim(t.hub.cfg.TailBytes, 1)
	t.changed()
	if invariants.Enabled {
		invariants.Hold(t.checkNewest())
	}
	return true
}

// tailBlocks is the minimum number of blocks in a full tail, which is trimmed by whole blocks.
const tailBlocks = 4

// add puts an event at the end. t.mu must be held.
func (t *topic) add(event []byte) {
	var last *block
	if len(t.blocks) > 0 {
		last = t.blocks[len(t.blocks)-1]
	}
	before := 0
	if last == nil || !last.fits(event) {
		size := 0
		if last != nil {
			size = cap(last.run)
		}
		last = newBlock(t.next, event, size, t.hub.cfg.TailBytes/tailBlocks)
		t.blocks = append(t.blocks, last)
	} else {
		before = last.bytes()
	}
	last.add(event)
	t.next++
	t.account(last.bytes() - before)
}

// account adds n to the topic's and the hub's byte counts. t.mu must be held.
func (t *topic) account(n int) {
	t.bytes += n
	t.hub.bytes.Add(int64(n))
}

// restart empties the tail and starts it at seq. t.mu must be held.
func (t *topic) restart(seq uint64) {
	t.account(-t.bytes)
	t.blocks, t.next, t.redactedAt = nil, seq, 0
	t.moderated.skipTo(max(seq, 1) - 1)
	t.early.dropCopies() // the gap may hold their commits
}

// begin implements Hub.Begin. If head is beyond the tail, the tail restarts there and waiting
// cursors read the gap from history. A newer epoch always restarts the tail and ends the
// subscriptions, because the room may have lost the cached events.
func (t *topic) begin(head, epoch uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	renewed := t.epoch != 0 && epoch > t.epoch
	t.initialEpoch = epoch
	if head > 0 || renewed { // a room that does not exist yet may be created in another group
		t.epoch = max(t.epoch, epoch)
	}
	if renewed {
		t.public = publicRoom{}
		t.generation++
		t.older.forget()
	}
	if t.gone || !renewed && head < t.next {
		return
	}
	t.restart(head + 1)
	t.changed()
}

// checkEpoch returns the topic's generation, and whether a freshly read epoch agrees with the
// topic's. A topic without an epoch adopts it if known is set. known means that the room exists, or
// that the subscriber has events of it and must learn if it returns in another epoch, as after a
// restore.
func (t *topic) checkEpoch(known bool, epoch uint64) (generation uint64, current bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.epoch == 0 && known {
		t.epoch = epoch
	}
	return t.generation, t.epoch == 0 || epoch == t.epoch
}

// position returns the position for a subscription that starts now.
func (t *topic) position(after, generation uint64) position {
	t.mu.Lock()
	defer t.mu.Unlock()
	return position{after: after, generation: generation, floor: t.redactedAt}
}

// end ends all subscriptions and discards the tail and the cached history.
func (t *topic) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.generation++
	t.epoch, t.public = 0, publicRoom{} // after a rollback, the room may return in an earlier epoch
	t.older.forget()
	t.restart(0)
	t.changed()
}

// checkGeneration returns epoch_changed if events read in this generation may no longer be valid.
func (t *topic) checkGeneration(generation uint64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.checkGenerationLocked(generation)
}

// checkGenerationLocked is checkGeneration with t.mu held.
func (t *topic) checkGenerationLocked(generation uint64) error {
	if generation == t.generation {
		return nil
	}
	return wire.Errorf(wire.CodeEpochChanged, "subscribe to room %q again: it was recovered with data loss, or has moved", t.id.Room)
}

// changed wakes all waiting cursors and readers. t.mu must be held.
func (t *topic) changed() {
	if len(t.waiting) > 0 {
		t.hub.pump.wake(t, t.waiting)
		t.waiting, t.spare = t.spare, nil
	}
	for i, r := range t.readers {
		r.wake()
		t.readers[i] = nil
	}
	t.readers = t.readers[:0]
}

// reuse recycles a list of cursors that were woken.
func (t *topic) reuse(woken []*cursor) {
	clear(woken)
	t.mu.Lock()
	defer t.mu.Unlock()
	if cap(woken) > cap(t.spare) {
		t.spare = woken[:0]
	}
}

// trim drops the oldest blocks until the tail is down to the given bytes or the given number of
// blocks. t.mu must be held.
func (t *topic) trim(bytes, blocks int) {
	n, size := 0, t.bytes
	for ; size > bytes && len(t.blocks)-n > blocks; n++ {
		size -= t.blocks[n].bytes()
	}
	if n > 0 {
		t.blocks = slices.Delete(t.blocks, 0, n)
		t.account(size - t.bytes)
	}
}

// halve drops the older half of the tail to relieve the node's memory.
func (t *topic) halve() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.older.forget()
	t.trim(t.bytes/2, 0)
}

// last returns the seq after which the feed must resume. known is false if the tail has not
// started.
func (t *topic) last() (seq uint64, known bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(t.next, 1) - 1, t.next > 0
}

// reached reports whether after, which may be any number, is at or beyond the end of the tail. t.mu
// must be held.
func (t *topic) reached(after uint64) bool { return t.next > 0 && after >= t.next-1 }

// find returns the block with the event after a position. Without a block, reached means that the
// event does not exist yet; otherwise the feed has it. t.mu must be held.
func (t *topic) find(after uint64) (b *block, reached bool) {
	if t.reached(after) {
		return nil, true
	}
	for _, b := range slices.Backward(t.blocks) {
		if b.has(after) {
			return b, false
		}
	}
	return nil, false
}

// take returns the next events, at most max bytes but at least one, and advances p. all means that
// p is now up to date. older means that the events must be read from history, and p is unchanged.
// t.mu must be held.
func (t *topic) take(p *position, max int) (got chunk, all, older bool, err error) {
	if err := t.checkGenerationLocked(p.generation); err != nil {
		return chunk{}, false, false, err
	}
	b, reached := t.find(p.after)
	switch {
	case b != nil && p.after+1 >= p.floor:
		got = b.after(p.after, max)
		p.after += uint64(got.events)
		t.hub.stats.hits.Add(1)
	case !reached:
		t.hub.stats.misses.Add(1)
		return chunk{}, false, true, nil
	}
	return got, t.reached(p.after), false, nil
}

// read calls take for a cursor. A cursor that is then up to date waits in the topic, and may be
// woken at any time.
func (t *topic) read(c *cursor, max int) (got chunk, waits, older bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	got, waits, older, err = t.take(&c.position, max)
	if waits {
		t.wait(c)
	}
	return got, waits, older, err
}

// await adds c to the waiting list if c is up to date, and reports whether it is.
func (t *topic) await(c *cursor) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.drained(c.position) {
		return false
	}
	t.wait(c)
	return true
}

// drained reports whether the topic knows of no event after p. t.mu must be held.
func (t *topic) drained(p position) bool {
	return p.generation == t.generation && (t.next == 0 || t.reached(p.after))
}

// wait adds c to the waiting list, unless forget was called for it. t.mu must be held.
func (t *topic) wait(c *cursor) {
	if !c.gone {
		t.waiting = append(t.waiting, c)
	}
}

// lags reports whether the topic knows of an event after the position.
func (t *topic) lags(after uint64) bool {
	last, _ := t.last()
	return after < last
}

// forget removes c from the waiting list permanently.
func (t *topic) forget(c *cursor) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.wantsCopies && !c.gone {
		t.countEarlyReaders(-1)
	}
	c.gone = true
	if i := slices.Index(t.waiting, c); i >= 0 {
		last := len(t.waiting) - 1
		t.waiting[i], t.waiting[last] = t.waiting[last], nil
		t.waiting = t.waiting[:last]
	}
}

// checkContiguous verifies that events directly follow the position. The error is retryable if the
// feed lags behind the topic, and internal if the feed skips a seq.
func checkContiguous(t *topic, after uint64, events [][]byte) error {
	if len(events) == 0 && t.lags(after) {
		return wire.Errorf(wire.CodeUnavailable, "the events of room %q after seq %d are not available yet", t.id.Room, after)
	}
	for i, e := range events {
		if want := after + 1 + uint64(i); wire.EventSeq(e) != want {
			return wire.Errorf(wire.CodeInternal, "history of %q has seq %d, expected %d", t.id.Room, wire.EventSeq(e), want)
		}
	}
	return nil
}

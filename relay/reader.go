package relay

import (
	"context"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Reader is an in-process subscription to a room's events, without a Session. It is not safe for
// concurrent use.
type Reader struct {
	position
	topic *topic
	woken chan struct{}
}

// Follow subscribes to the room's events after the given seq. The caller must close the Reader.
func (h *Hub) Follow(id room.ID, after uint64) (*Reader, error) {
	t, err := h.acquire(id, 0, false)
	if err != nil {
		return nil, err
	}
	generation, _ := t.checkEpoch(false, 0)
	return &Reader{position: t.position(after, generation), topic: t, woken: make(chan struct{}, 1)}, nil
}

// Meet reports whether the hub's cache of the room is in the given epoch. head and epoch are the
// room's newest seq and epoch, read after Follow returned. If the hub knows no epoch yet and the
// room exists, the hub adopts this one. False means that the hub or the caller is out of date.
func (r *Reader) Meet(head, epoch uint64) bool {
	_, current := r.topic.checkEpoch(head > 0, epoch)
	return current
}

func (r *Reader) wake() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// Next waits for events and returns them encoded, in order, without a gap. An
// error of the feed is returned; Next may then be called again, unless it is
// epoch_changed.
func (r *Reader) Next(ctx context.Context) ([][]byte, error) {
	for {
		got, waits, err := r.read(ctx)
		switch {
		case err != nil:
			return nil, err
		case got.events > 0:
			return wire.SplitRun(got.run), nil
		case !waits:
			continue
		}
		select {
		case <-r.woken:
		case <-ctx.Done():
			r.forget()
			return nil, ctx.Err()
		}
	}
}

// read returns the next events. If there are none yet, it registers the reader for a wakeup.
func (r *Reader) read(ctx context.Context) (got chunk, waits bool, err error) {
	t := r.topic
	t.mu.Lock()
	got, all, older, err := t.take(&r.position, chunkBytes)
	waits = all && got.events == 0 && err == nil
	if waits {
		t.readers = append(t.readers, r)
	}
	t.mu.Unlock()
	if !older {
		return got, waits, err
	}
	b, err := t.older.get(ctx, t, r.after, r.generation)
	if err == nil {
		err = t.checkGeneration(r.generation)
	}
	if err != nil {
		return chunk{}, false, err
	}
	if b != nil {
		got = b.after(r.after, chunkBytes)
		r.after += uint64(got.events)
		return got, false, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if waits = t.drained(r.position); waits {
		t.readers = append(t.readers, r)
	}
	return chunk{}, waits, nil
}

func (r *Reader) forget() {
	r.topic.mu.Lock()
	defer r.topic.mu.Unlock()
	r.topic.readers = slices.DeleteFunc(r.topic.readers, func(x *Reader) bool { return x == r })
}

// Close ends the subscription.
func (r *Reader) Close() {
	r.forget()
	r.topic.hub.release(r.topic, false)
}

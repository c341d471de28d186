package streams

import (
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// position is how much of a message a reader has, or a feed holds.
type position struct {
	attempt         uint32
	text, reasoning int
}

// A feed is the text of one message that readers may see, and their positions in it. Readers have
// no queue: each flush offers them everything after their position.
type feed struct {
	// interval is the least time between two flushes that send new text.
	interval time.Duration
	author   atomic.Pointer[string] // see setAuthor

	mu              sync.Mutex
	attempt         uint32
	text, reasoning []byte
	readers         map[relay.StreamReader]*position
	flushed         time.Time
	timer           *time.Timer // set while a flush is scheduled
	closed          bool
	cause           error // of closed; nil if the message has ended
}

// attach adds a reader and sends it what it lacks.
func (f *feed) attach(from *wire.ReadStream, r relay.StreamReader) (detach func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		r.End(f.cause)
		return func() {}
	}
	if f.readers == nil {
		f.readers = map[relay.StreamReader]*position{}
	}
	at := &position{from.Attempt, int(from.Offset), int(from.ReasoningOffset)}
	f.readers[r] = at
	if !f.send(r, at, new(deltaCache)) {
		f.schedule(wire.DeltaInterval)
	}
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.readers, r)
	}
}

// unused reports whether the feed has no readers.
func (f *feed) unused() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.readers) == 0
}

// add appends text. A higher attempt discards the earlier text first.
func (f *feed) add(attempt uint32, text, reasoning string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || attempt < f.attempt || attempt == f.attempt && text == "" && reasoning == "" {
		return
	}
	if attempt > f.attempt {
		f.attempt, f.text, f.reasoning = attempt, nil, nil
	}
	f.text, f.reasoning = append(f.text, text...), append(f.reasoning, reasoning...)
	if wait := f.interval - time.Since(f.flushed); wait > 0 {
		f.schedule(wait)
	} else {
		f.flush()
	}
}

// schedule arranges a flush, unless one is due already. f is locked.
func (f *feed) schedule(wait time.Duration) {
	if f.timer != nil {
		return
	}
	f.timer = time.AfterFunc(wait, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.timer = nil
		f.flush()
	})
}

// flush sends each reader what it lacks. f is locked.
func (f *feed) flush() {
	var cache deltaCache
	behind := false
	for r, at := range f.readers {
		behind = !f.send(r, at, &cache) || behind
	}
	if cache.delta != nil {
		f.flushed = time.Now()
	}
	if behind {
		f.schedule(wire.DeltaInterval)
	}
}

// deltaCache shares one delta between the readers at the same position, which most are.
type deltaCache struct {
	from  position
	delta *wire.Delta
}

// send offers a reader the text after its position. It returns false if it must be offered again.
// A reader can be ahead of the feed after a leader change; it then waits for the writer to catch up.
func (f *feed) send(r relay.StreamReader, at *position, cache *deltaCache) bool {
	from := *at
	if from.attempt < f.attempt {
		from = position{attempt: f.attempt}
	} else if from.attempt > f.attempt || from.text >= len(f.text) && from.reasoning >= len(f.reasoning) {
		return true
	}
	if cache.delta == nil || cache.from != from {
		d := &wire.Delta{Attempt: f.attempt}
		d.Offset, d.Text = after(f.text, from.text)
		d.ReasoningOffset, d.Reasoning = after(f.reasoning, from.reasoning)
		if !utf8.ValidString(d.Text) || !utf8.ValidString(d.Reasoning) {
			delete(f.readers, r)
			r.End(wire.Errorf(wire.CodeBadRequest, "offset %d or %d is inside a character: offsets count bytes of UTF-8", from.text, from.reasoning))
			return true
		}
		*cache = deltaCache{from, d}
	}
	if !r.Offer(cache.delta) {
		return false
	}
	*at = position{f.attempt, max(from.text, len(f.text)), max(from.reasoning, len(f.reasoning))}
	return true
}

// after returns the text from an offset on, or zero values if there is none.
func after(text []byte, offset int) (uint32, string) {
	if offset < 0 || offset >= len(text) {
		return 0, ""
	}
	return uint32(offset), string(text[offset:])
}

// close ends all reads and drops the text. cause is nil if the message has ended.
func (f *feed) close(cause error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	if f.timer != nil {
		f.timer.Stop()
	}
	for r := range f.readers {
		r.End(cause)
	}
	f.closed, f.cause, f.readers, f.text, f.reasoning = true, cause, nil, nil, nil
}

package client

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/starling-im/starling/wire"
)

// endEventTimeout is how long a reader waits for the edit with the final text after the last Delta,
// before it asks the room's history.
const endEventTimeout = 2 * time.Second

// StreamUpdate is the state of a streamed message after a change.
type StreamUpdate struct {
	// StreamInfo has the state, the attempt and the reasoning so far. Data is that of the last edit
	// that the read has seen.
	StreamInfo
	// Text is the whole text so far. Once State is not StreamOpen, it is the stored text.
	Text string
	// Added is what Text has gained since the last update.
	Added string
	// Reset says that the text of earlier updates is void, and Added is the whole text. That happens
	// after a restart, or if the stored text does not continue it.
	Reset bool
	// Removed reports that the message was deleted or has expired. State is then StreamCancelled.
	Removed bool
}

// ReadStream yields the growing text of the streamed message with that seq, from its start. It
// resumes after a reconnect to any node. A slow caller gets fewer, larger updates. The last update
// has a state other than StreamOpen and the stored text; it is the only one if the message had
// already ended. Otherwise the last item is an error: that of ctx, of the Follow, or a *wire.Error.
//
// ReadStream may run in other goroutines than Next, and takes no event away from it. Keep calling
// Next meanwhile: a Follow whose queue is full pauses its streams too.
func (f *Follow) ReadStream(ctx context.Context, seq uint64) iter.Seq2[StreamUpdate, error] {
	return func(yield func(StreamUpdate, error) bool) {
		r := &streamReader{f: f, seq: seq, changed: make(chan struct{}, 1), info: StreamInfo{State: StreamOpen}}
		r.start()
		defer r.close()
		for {
			u, err := r.next(ctx)
			if !yield(u, err) || err != nil || u.State != StreamOpen {
				return
			}
		}
	}
}

// A streamReader is one run of Follow.ReadStream. The Follow's lock guards it.
type streamReader struct {
	f       *Follow
	seq     uint64
	changed chan struct{} // holds a token after any change

	info            StreamInfo
	text, reasoning strings.Builder
	removed         bool
	err             error
	lastUpdate      StreamUpdate // the last update

	call     *streamCall // nil while there is none
	answered bool        // a Delta other than the last has come
	tries    int
	due      time.Time // of the next ReadStream, or of the lookup
	lookup   bool      // the Deltas have ended without the final text
}

// A streamCall is one ReadStream frame.
type streamCall struct {
	sub *subscription
	id  uint64
}

// start registers the reader, and shows it the events that the caller has not taken yet.
func (r *streamReader) start() {
	f := r.f
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, raw := range f.queue {
		if e := messageChange(raw); e != nil {
			r.event(e)
		}
	}
	if f.streams == nil {
		f.streams = map[*streamReader]struct{}{}
	}
	f.streams[r] = struct{}{}
}

func (r *streamReader) close() {
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	delete(r.f.streams, r)
	r.hangUp()
}

// hangUp ends the ReadStream in progress.
func (r *streamReader) hangUp() {
	if c := r.call; c != nil {
		r.call = nil
		c.sub.link.session.take(c.id)
		_ = c.sub.link.session.TryCall(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: c.id}}}, nil)
	}
}

func (r *streamReader) wake() {
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

// wakeStreams makes the readers check the subscription. The Follow is locked.
func (f *Follow) wakeStreams() {
	for r := range f.streams {
		r.wake()
	}
}

// showStreams passes an event to the readers. The Follow is locked.
func (f *Follow) showStreams(raw []byte) {
	if len(f.streams) == 0 {
		return
	}
	if e := messageChange(raw); e != nil {
		for r := range f.streams {
			r.event(e)
		}
	}
}

// messageChange decodes an edit or a recall, and returns nil for other events.
func messageChange(raw []byte) *wire.Event {
	if kind := wire.EventKind(raw); kind != wire.Kind_KIND_EDIT && kind != wire.Kind_KIND_RECALL {
		return nil
	}
	e, err := wire.DecodeEvent(raw)
	if err != nil {
		return nil // Follow.Next reports it
	}
	return e
}

// event applies an edit or a recall, if it is about the message.
func (r *streamReader) event(e *wire.Event) {
	d := e.GetDetail()
	if r.seq < d.GetTargetSeq() || r.seq > max(d.GetTargetSeq(), d.GetUptoSeq()) {
		return
	}
	change := eventOf(r.f.room, e)
	change.Removed = change.Removed || change.Kind == KindRecall
	r.apply(change)
}

// apply takes the state from an edit, or from the message in folded history.
func (r *streamReader) apply(e Event) {
	switch s := currentStream(e); {
	case s.State != StreamOpen:
		r.info, r.removed = s, e.gone()
		r.text.Reset()
		if !r.removed {
			r.text.WriteString(e.Content)
		}
	case r.info.State == StreamOpen && s.Attempt >= r.info.Attempt:
		r.advance(s.Attempt)
		r.info.Data = s.Data
	}
	r.wake()
}

// advance discards the text if attempt is a new one.
func (r *streamReader) advance(attempt uint32) {
	if attempt > r.info.Attempt {
		r.info.Attempt = attempt
		r.text.Reset()
		r.reasoning.Reset()
	}
}

// next waits for the next update.
func (r *streamReader) next(ctx context.Context) (StreamUpdate, error) {
	for ctx.Err() == nil {
		r.f.mu.Lock()
		r.subscribe()
		u, changed := r.update()
		err, due, lookup := r.err, r.due, r.lookup
		if err == nil {
			err = r.f.err
		}
		r.f.mu.Unlock()
		switch {
		case changed:
			return u, nil
		case err != nil:
			return StreamUpdate{}, err
		case lookup && !time.Now().Before(due):
			r.lookUp(ctx)
		default:
			r.wait(ctx, due)
		}
	}
	return StreamUpdate{}, context.Cause(ctx)
}

// wait returns after a change, or at due unless that is zero.
func (r *streamReader) wait(ctx context.Context, due time.Time) {
	var timeout <-chan time.Time
	if !due.IsZero() {
		t := time.NewTimer(time.Until(due))
		defer t.Stop()
		timeout = t.C
	}
	select {
	case <-r.changed:
	case <-timeout:
	case <-ctx.Done():
	}
}

// update returns the current state, and whether it differs from the last update.
func (r *streamReader) update() (StreamUpdate, bool) {
	u := StreamUpdate{StreamInfo: r.info, Text: r.text.String(), Removed: r.removed}
	if u.State == StreamOpen {
		u.Reasoning = r.reasoning.String()
		if u.Text == r.lastUpdate.Text && u.Attempt == r.lastUpdate.Attempt && u.Reasoning == r.lastUpdate.Reasoning && u.Data == r.lastUpdate.Data {
			return u, false
		}
	}
	added, continues := strings.CutPrefix(u.Text, r.lastUpdate.Text)
	restarted := u.State == StreamOpen && u.Attempt != r.lastUpdate.Attempt && r.lastUpdate.Text != ""
	if u.Added, u.Reset = added, !continues || restarted; u.Reset {
		u.Added = u.Text
	}
	r.lastUpdate = u
	return u, true
}

// subscribe sends ReadStream if the Follow's subscription lacks one.
func (r *streamReader) subscribe() {
	sub := r.f.sub
	if r.call != nil && r.call.sub != sub {
		r.hangUp()
	}
	if r.call != nil || r.lookup || r.err != nil || r.info.State != StreamOpen || time.Now().Before(r.due) {
		return
	}
	r.due = time.Time{}
	if sub == nil || !sub.live {
		return
	}
	c := &streamCall{sub: sub}
	r.call = c
	c.id = sub.link.session.Call(&wire.Frame{Body: &wire.Frame_ReadStream{ReadStream: &wire.ReadStream{
		Follow: sub.id, Seq: r.seq, Attempt: r.info.Attempt, Offset: uint32(r.text.Len()), ReasoningOffset: uint32(r.reasoning.Len()),
	}}}, func(f *wire.Frame, err error) { r.receive(c, f, err) })
}

// receive takes a response to ReadStream.
func (r *streamReader) receive(c *streamCall, f *wire.Frame, err error) {
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	if r.call != c {
		c.sub.link.session.take(c.id)
		return
	}
	defer r.wake()
	d := f.GetDelta()
	if err == nil && d == nil {
		err = wire.Errorf(wire.CodeProtocol, "unexpected response to ReadStream: %T", f.Body)
	}
	switch {
	case r.info.State != StreamOpen:
		r.hangUp()
	case err != nil:
		r.call = nil
		r.failed(c, wire.AsError(err))
	case !r.delta(d):
		r.hangUp()
		r.retry(0)
	case d.Last:
		// If the message had ended before this read, its edit may be long past.
		r.call, r.lookup, r.due = nil, true, time.Now()
		if r.answered {
			r.due = r.due.Add(endEventTimeout)
		}
	default:
		r.answered, r.tries = true, 0
	}
}

// failed decides what follows an error of a ReadStream.
func (r *streamReader) failed(c *streamCall, e *wire.Error) {
	switch {
	case c.sub != r.f.sub: // the next subscription starts another
	case e.Retryable:
		r.retry(time.Duration(e.RetryAfterMs) * time.Millisecond)
	case e.Code == wire.CodeNotFound, e.Code == wire.CodeBadRequest:
		// It is an ordinary message, or its writer has sent other text to a new leader.
		r.lookup, r.due = true, time.Now()
	default:
		r.err = e
	}
}

func (r *streamReader) retry(atLeast time.Duration) {
	r.due = time.Now().Add(max(atLeast, halfJitter(r.tries, retryMin, retryMax)))
	r.tries++
}

// delta adds a Delta's text. It returns false if that would leave a gap or exceed the limit.
func (r *streamReader) delta(d *wire.Delta) bool {
	if d.Attempt < r.info.Attempt {
		return true // the restart's event came first
	}
	r.advance(d.Attempt)
	return extend(&r.text, d.Offset, d.Text) && extend(&r.reasoning, d.ReasoningOffset, d.Reasoning)
}

func extend(b *strings.Builder, offset uint32, text string) bool {
	if text == "" {
		return true
	}
	if uint64(offset) > uint64(b.Len()) || int(offset)+len(text) > wire.Content {
		return false
	}
	b.WriteString(text[min(b.Len()-int(offset), len(text)):])
	return true
}

// lookUp reads the message's state from the room's history.
func (r *streamReader) lookUp(ctx context.Context) {
	e, err := r.f.c.Message(ctx, r.f.room, r.seq)
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	r.lookup = false
	switch {
	case r.info.State != StreamOpen:
	case err != nil:
		r.err = err
	default:
		r.apply(e)
		r.retry(0)
	}
}

package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// appendInterval is the least time between two Appends of a writer. Text written meanwhile goes
	// out together.
	appendInterval = 20 * time.Millisecond
	// appendHeartbeat is how often an idle writer sends an empty Append. The response tells it of
	// a cancel, and of a new leader that lacks the text.
	appendHeartbeat = time.Second
)

// StreamWriter writes the text of a streamed message. Writes return at once and are sent in the
// background, across reconnects and leader changes. It is safe for concurrent use.
type StreamWriter struct {
	c       *Client
	m       Message // as opened
	ack     Ack
	attempt uint32
	parent  context.Context
	ctx     context.Context
	stop    context.CancelCauseFunc
	written chan struct{} // holds a token when there is new text

	mu              sync.Mutex
	text, reasoning streamText

	ending sync.Mutex // held during End
	endID  string     // of an end whose outcome is unknown
	ended  bool
	result error // of End, once ended
}

// StreamOption changes how OpenStream opens a message.
type StreamOption func(*streamOptions)

type streamOptions struct{ restart func(Event) bool }

// RestartIf makes OpenStream call restart before it takes over a streamed message that is already
// open. restart receives that message. If it returns false, OpenStream returns a *StreamStopped.
func RestartIf(restart func(Event) bool) StreamOption {
	return func(o *streamOptions) { o.restart = restart }
}

// OpenStream sends m as a streamed message and returns its writer. m.Content is the start of the
// text, and is usually empty. Finish with End or Close.
//
// If m.ID was used for the same message before and that is still open, it is restarted: readers
// discard its text, and its earlier writer is stopped. If it has ended, the error is a
// *StreamStopped. Other errors are those of Publish.
//
// The writer stops when ctx ends. The message then stays open, for End or for a restart, until the
// node ends it as failed after 60 s.
func (c *Client) OpenStream(ctx context.Context, m Message, options ...StreamOption) (*StreamWriter, error) {
	o := streamOptions{restart: func(Event) bool { return true }}
	for _, set := range options {
		set(&o)
	}
	chosenID := m.ID != ""
	if !chosenID {
		m.ID = newID()
	}
	if m.Level == LevelAccepted {
		return nil, &Rejected{m.ID, wire.Errorf(wire.CodeBadRequest, "a streamed message cannot use the ack level accepted: it needs its seq")}
	}
	first, detail := m.Content, Detail{}
	if m.Detail != nil {
		detail = *m.Detail
	}
	detail.Stream = &StreamInfo{State: StreamOpen}
	m.Content, m.Detail = "", &detail
	ack, err := c.Publish(ctx, m)
	if err != nil {
		return nil, err
	}
	w := &StreamWriter{c: c, m: m, ack: ack, parent: ctx, written: make(chan struct{}, 1)}
	w.text.limit, w.reasoning.limit = c.maxContent(), room.StreamExtraBytes
	// The duplicate of a generated ID is this call's own resend.
	if ack.Duplicate && chosenID {
		if err := w.restart(ctx, o.restart); err != nil {
			return nil, err
		}
	}
	w.text.write([]byte(first))
	w.ctx, w.stop = context.WithCancelCause(ctx)
	unwatch := context.AfterFunc(c.ctx, func() { w.stop(context.Cause(c.ctx)) })
	c.spawn(func() {
		w.stop(w.run())
		unwatch()
	})
	return w, nil
}

// restart takes over the open message with its next attempt.
func (w *StreamWriter) restart(ctx context.Context, wanted func(Event) bool) error {
	e, err := w.c.Message(ctx, w.m.Room, w.ack.Seq)
	if err != nil {
		return err
	}
	s := currentStream(e)
	if s.State != StreamOpen || !wanted(e) {
		return &StreamStopped{w.m.Room, w.ack.Seq, s.State, s.Attempt}
	}
	w.attempt = s.Attempt + 1
	_, err = w.c.Publish(ctx, w.edit("", "", StreamInfo{State: StreamOpen, Restart: true}))
	return w.explain(ctx, err)
}

// edit returns an edit of the message in the writer's attempt.
func (w *StreamWriter) edit(id, text string, s StreamInfo) Message {
	s.Attempt = w.attempt
	return Message{
		Room: w.m.Room, ID: id, Kind: KindEdit, Content: text, ActAs: w.m.ActAs, Level: w.m.Level, Trace: w.m.Trace,
		Detail: &Detail{Target: w.ack.Seq, Stream: &s},
	}
}

// explain turns a refusal into a *StreamStopped if the message has ended or has another writer.
func (w *StreamWriter) explain(ctx context.Context, err error) error {
	if code := wire.Code(err); code != wire.CodeConflict && code != wire.CodeNotFound {
		return err
	}
	e, readErr := w.c.Message(ctx, w.m.Room, w.ack.Seq)
	if readErr != nil {
		return err
	}
	s := currentStream(e)
	return &StreamStopped{w.m.Room, w.ack.Seq, s.State, s.Attempt}
}

// Ack returns the ack of the send that opened the streamed message.
func (w *StreamWriter) Ack() Ack { return w.ack }

// Seq returns the message's seq.
func (w *StreamWriter) Seq() uint64 { return w.ack.Seq }

// Attempt returns how often the message was restarted before this writer got it.
func (w *StreamWriter) Attempt() uint32 { return w.attempt }

// Context returns a context that ends when the writer stops. Pass it to whatever produces the
// text. Its cause is a *StreamStopped if the message was cancelled or taken over.
func (w *StreamWriter) Context() context.Context { return w.ctx }

// Text returns the text written so far.
func (w *StreamWriter) Text() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return string(w.text.text)
}

// Full reports whether the text has reached the content limit, so that a Write was cut.
func (w *StreamWriter) Full() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.full
}

// Write adds to the text without waiting for the network. p may end inside a UTF-8 character, and
// invalid bytes become U+FFFD. At the content limit it keeps what fits and returns ErrTooLarge.
// Once the writer has stopped, it returns context.Cause(w.Context()).
func (w *StreamWriter) Write(p []byte) (int, error) {
	n, full, err := w.write(&w.text, p)
	if err == nil && full {
		err = wire.TooLarge("the streamed text", 0, uint64(w.text.limit))
	}
	return n, err
}

// WriteString is Write for a string.
func (w *StreamWriter) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

// WriteReasoning adds to a model's reasoning, which readers get apart from the text. Reasoning
// beyond 8 KiB is dropped.
func (w *StreamWriter) WriteReasoning(s string) error {
	_, _, err := w.write(&w.reasoning, []byte(s))
	return err
}

func (w *StreamWriter) write(t *streamText, p []byte) (n int, full bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx.Err() != nil {
		return 0, false, context.Cause(w.ctx)
	}
	before := len(t.text)
	n = t.write(p)
	if len(t.text) > before {
		select {
		case w.written <- struct{}{}:
		default:
		}
	}
	return n, t.full, nil
}

// run sends the text, one Append at a time, and returns why it stopped.
func (w *StreamWriter) run() error {
	held := new(wire.Appended) // what the leader has
	for tries := 0; w.ctx.Err() == nil; {
		a := w.unsent(held)
		if a.Text == "" && a.Reasoning == "" && tries == 0 {
			w.idle()
			a = w.unsent(held)
		}
		sent := time.Now()
		got, err := w.append(a)
		wait := appendInterval - time.Since(sent)
		switch {
		case err == nil && got.State != wire.StreamState_STREAM_STATE_OPEN:
			return &StreamStopped{w.m.Room, w.ack.Seq, StreamState(got.State), w.attempt}
		case err == nil:
			if a.Text+a.Reasoning != "" && got.Offset == a.Offset && got.ReasoningOffset == a.ReasoningOffset {
				wait = appendHeartbeat // the leader takes no more
			}
			held, tries = got, 0
		case !wire.AsError(err).Retryable:
			return w.explain(w.ctx, err)
		default:
			wait = max(halfJitter(tries, retryMin, retryMax), time.Duration(wire.AsError(err).RetryAfterMs)*time.Millisecond)
			tries++
		}
		pause(w.ctx, wait)
	}
	return context.Cause(w.ctx)
}

// idle waits for new text, or until a heartbeat is due.
func (w *StreamWriter) idle() {
	t := time.NewTimer(appendHeartbeat)
	defer t.Stop()
	select {
	case <-w.written:
	case <-t.C:
	case <-w.ctx.Done():
	}
}

// unsent returns an Append with all text that the leader lacks.
func (w *StreamWriter) unsent(held *wire.Appended) *wire.Append {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-w.written:
	default:
	}
	a := &wire.Append{Room: w.m.Room, Seq: w.ack.Seq, Attempt: w.attempt, ActAs: w.m.ActAs}
	a.Offset, a.Text = w.text.from(held.Offset)
	a.ReasoningOffset, a.Reasoning = w.reasoning.from(held.ReasoningOffset)
	return a
}

// append sends one Append, as soon as there is a session.
func (w *StreamWriter) append(a *wire.Append) (*wire.Appended, error) {
	l, err := w.c.wait(w.ctx)
	if err = cmp.Or(err, context.Cause(w.ctx)); err != nil {
		return nil, err
	}
	// A killed node does not close its connections.
	probe := time.AfterFunc(probeAfter, func() { w.c.onStall(l.session, true) })
	defer probe.Stop()
	f, err := l.session.Ask(w.ctx, &wire.Frame{Body: &wire.Frame_Append{Append: a}})
	if err == nil && f.GetAppended() == nil {
		err = wire.Errorf(wire.CodeProtocol, "unexpected response to Append: %T", f.Body)
	}
	return f.GetAppended(), err
}

// StreamEnd says how a streamed message ends. The zero value ends it normally.
type StreamEnd struct {
	// State is StreamDone by default, or StreamTooLong if the text did not fit.
	State StreamState
	// Text replaces the written text, unless it is empty.
	Text string
	// Data is stored as StreamInfo.Data. Only backends may set it.
	Data string
	// InputTokens and OutputTokens are the model's usage, if known.
	InputTokens, OutputTokens int
}

// End stores the whole text and ends the message. The error is a *StreamStopped if a cancel,
// another end or another writer came first. If the app's filters reject the text, End ends the
// message as failed without text and returns the *Rejected. After any other error it may be called
// again.
func (w *StreamWriter) End(ctx context.Context, end StreamEnd) error {
	w.ending.Lock()
	defer w.ending.Unlock()
	if w.ended {
		return w.result
	}
	if end.State == StreamOpen || end.State > StreamTooLong {
		return wire.Errorf(wire.CodeBadRequest, "a streamed message cannot end with the state %v", end.State)
	}
	w.stop(ErrClosed)
	var stopped *StreamStopped
	if errors.As(context.Cause(w.ctx), &stopped) {
		w.ended, w.result = true, stopped
		return stopped
	}
	text, s := w.final(end)
	w.endID = cmp.Or(w.endID, newID())
	_, err := w.c.Publish(ctx, w.edit(w.endID, text, s))
	w.ended = err == nil
	if wire.Code(err) == wire.CodeRejected {
		s = StreamInfo{State: StreamFailed, InputTokens: s.InputTokens, OutputTokens: s.OutputTokens}
		_, failErr := w.c.Publish(ctx, w.edit("", "", s))
		w.ended = failErr == nil
	}
	w.result = w.explain(ctx, err)
	w.ended = w.ended || errors.As(w.result, &stopped)
	return w.result
}

// final returns the text and the state to store.
func (w *StreamWriter) final(end StreamEnd) (string, StreamInfo) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := &w.text
	if end.Text != "" {
		text = &streamText{limit: w.text.limit}
		text.write([]byte(end.Text))
	}
	text.flush()
	w.reasoning.flush()
	s := StreamInfo{State: cmp.Or(end.State, StreamDone), Data: end.Data, InputTokens: end.InputTokens, OutputTokens: end.OutputTokens}
	if s.State == StreamDone && text.full {
		s.State = StreamTooLong
	}
	s.Reasoning = string(w.reasoning.text[:runeBoundary(w.reasoning.text, room.StreamBytes-len(text.text)-len(end.Data))])
	return string(text.text), s
}

// Close is End with the zero StreamEnd and the context of OpenStream.
func (w *StreamWriter) Close() error { return w.End(w.parent, StreamEnd{}) }

package streams

import (
	"context"
	"strings"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Writer writes one attempt of a streamed message from inside the node that leads its room's
// group. Append may run concurrently with the other methods.
type Writer struct {
	service *Service
	source  *source
	attempt uint32
	opened  time.Time
	ctx     context.Context
	cancel  context.CancelCauseFunc

	finalData string // guarded by the source's lock
}

// Open opens the message c as a stream. If its client_msg_id was used before, Open restarts that
// message with the next attempt and keeps its data, or returns ErrEnded. Other errors are
// *wire.Error. The writer stops when ctx ends; the caller must close it.
func (s *Service) Open(ctx context.Context, c room.Command) (*Writer, error) {
	detail := room.Detail{}
	if c.Detail != nil {
		detail = *c.Detail
	}
	detail.Stream = &room.Stream{State: room.StreamOpen}
	c.Kind, c.Detail = room.Message, &detail
	ack, err := s.commit(ctx, c, func() bool { return s.leads(s.cfg.Router.LikelyGroup(c.ID)) })
	if err != nil {
		return nil, err
	}
	src, state, err := s.source(ctx, room.StreamID{ID: c.ID, Seq: ack.Seq}, 0, true)
	switch {
	case err != nil:
		return nil, err
	case !state.IsOpen():
		return nil, ErrEnded
	}
	w := &Writer{service: s, source: src, opened: time.Now()}
	if ack.Duplicate {
		if err := w.restart(ctx); err != nil {
			return nil, err
		}
	}
	src.mu.Lock()
	defer src.mu.Unlock()
	switch {
	case src.cause != nil:
		return nil, src.cause
	case src.state.Attempt != w.attempt || src.writer != nil:
		return nil, errSuperseded(src.id, src.state.Attempt)
	}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	src.writer = w
	return w, nil
}

// WritingSince returns when the oldest Writer in a group was opened, or zero if it has none.
func (s *Service) WritingSince(group uint32) (oldest time.Time) {
	var sources []*source
	s.mu.Lock()
	for _, inRoom := range s.sources {
		for _, src := range inRoom {
			if src.group == group {
				sources = append(sources, src)
			}
		}
	}
	s.mu.Unlock()
	for _, src := range sources {
		src.mu.Lock()
		if w := src.writer; w != nil && (oldest.IsZero() || w.opened.Before(oldest)) {
			oldest = w.opened
		}
		src.mu.Unlock()
	}
	return oldest
}

// Streaming reports whether a room that this node leads has an open streamed message.
func (s *Service) Streaming(id room.ID) bool { return len(s.sourcesOf(id)) > 0 }

// restart commits the next attempt. The barrier confirms that this node still leads.
func (w *Writer) restart(ctx context.Context) error {
	s, src := w.service, w.source
	if err := s.cfg.Replicas.Host().Barrier(ctx, src.group); err != nil {
		return wire.AsError(err)
	}
	s.refresh(src)
	state, decrypter := src.current(), s.cfg.Keys.Decrypter(src.id.ID)
	if !state.IsOpen() {
		return ErrEnded
	}
	data := decrypter.Text(state.Data)
	if decrypter.Err() != nil {
		return decrypter.Err()
	}
	w.attempt = state.Attempt + 1
	return s.edit(ctx, src, "", room.Stream{State: room.StreamOpen, Attempt: w.attempt, Restart: true, Data: data})
}

// Seq returns the message's seq.
func (w *Writer) Seq() uint64 { return w.source.id.Seq }

// Attempt returns the attempt that w writes, counted from 0.
func (w *Writer) Attempt() uint32 { return w.attempt }

// Context returns a context that is done once w can no longer write. Its cause is ErrEnded if the
// message has ended.
func (w *Writer) Context() context.Context { return w.ctx }

// Append adds text without blocking. It keeps what fits and returns ErrTooLong at the limit of
// the text. Reasoning beyond its limit is dropped.
func (w *Writer) Append(text, reasoning string) error {
	src := w.source
	src.mu.Lock()
	defer src.mu.Unlock()
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	return src.write(uint32(len(src.text.raw)), strings.ToValidUTF8(text, "\uFFFD"), uint32(len(src.reasoning.raw)), strings.ToValidUTF8(reasoning, "\uFFFD"))
}

// SetData commits the message's data. It fails if the message has ended or was restarted.
func (w *Writer) SetData(ctx context.Context, data string) error {
	return w.service.edit(ctx, w.source, "", room.Stream{State: room.StreamOpen, Attempt: w.attempt, Data: data})
}

// SetFinalData sets the data to store if something else ends the message, such as a cancel.
func (w *Writer) SetFinalData(data string) {
	w.source.mu.Lock()
	defer w.source.mu.Unlock()
	w.finalData = data
}

// End commits the end of the message. It returns ErrEnded if another end came first. If the app's
// filters or hooks reject the text, the message ends as failed, with the reason in its data.
func (w *Writer) End(ctx context.Context, e End) error {
	return w.service.end(ctx, w.source, w.attempt, e)
}

// Close releases the writer. A message that is still open can be restarted, or else times out.
func (w *Writer) Close() {
	w.source.mu.Lock()
	defer w.source.mu.Unlock()
	if w.source.writer == w {
		w.source.detachWriter(context.Canceled)
	}
}

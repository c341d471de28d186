package client

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// Stream is the bidirectional byte stream that a Session runs over. *quic.Stream and net.Conn
// implement it. It is unrelated to streamed messages.
type Stream interface {
	io.ReadWriteCloser
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

// EventStream is the stream on which a server sends events.
type EventStream interface {
	io.Reader
	SetReadDeadline(time.Time) error
}

// maxOpenCalls limits the unanswered calls of one session, including accepted sends that await
// their final outcome. A node's own limit is lower.
const maxOpenCalls = 1 << 17

// SessionConfig holds a Session's streams, limits and callbacks. The callbacks run on the
// goroutines that read the streams, so a slow one delays later frames. Any of them may be nil.
type SessionConfig struct {
	Commands Stream
	// Events waits for the peer to open the event stream. If it is nil, events arrive on Commands.
	Events func(context.Context) (EventStream, error)
	// MaxFrame is the frame size limit in bytes, and should match the peer's (default
	// wire.ClientFrame). A larger request fails locally and does not end the session.
	MaxFrame int
	// MaxUnsent bounds the bytes that wait to be written (default 4 MaxFrame).
	MaxUnsent int
	// Packer compresses outgoing frames, and is only for links between nodes. It may be nil.
	Packer *wire.Packer
	// OnEvents receives a subscription's encoded wire.Events in room order, and may retain them.
	// With a separate event stream, they may arrive before the Followed response. Otherwise they
	// arrive after that response's callback has returned.
	OnEvents func(follow uint64, events [][]byte)
	// OnError receives an error for a call that was already answered, which means that the
	// subscription with that ID has ended.
	OnError func(id uint64, err *wire.Error)
	// OnSignals receives Signals, Pending and ListUpdate frames, and Aggregate frames between nodes.
	OnSignals func(*wire.Frame)
	// OnGoaway is called when the peer asks this side to reconnect to another node.
	OnGoaway func(*wire.Goaway)
	// OnExpiring is called when the session will end soon unless its token is refreshed.
	OnExpiring func(*wire.Expiring)
}

// Session is one low-level protocol connection: it sends request frames to a peer, matches the
// responses and receives pushed events. Unlike [Client], it does not reconnect or retry. It is safe
// for concurrent use.
type Session struct {
	cfg        SessionConfig
	queue      *sendq.Queue
	end        chan struct{} // closed when writing has failed
	late       sync.WaitGroup
	framesRead atomic.Uint64
	midFrame   atomic.Bool // bytes have arrived since the last whole frame
	lastRead   instant
	lastCall   instant
	busy       chan struct{} // see notifyBusy

	mu       sync.Mutex
	last     uint64 // the last frame ID assigned
	open     map[uint64]func(*wire.Frame, error)
	writeErr error
	ended    bool
}

// NewSession returns a session over the streams in cfg. Requests can be sent at once, but responses
// are read only while [Session.Run] is running.
func NewSession(cfg SessionConfig) *Session {
	if cfg.MaxFrame == 0 {
		cfg.MaxFrame = wire.ClientFrame
	}
	if cfg.MaxUnsent == 0 {
		cfg.MaxUnsent = 4 * cfg.MaxFrame
	}
	s := &Session{cfg: cfg, open: make(map[uint64]func(*wire.Frame, error)), end: make(chan struct{})}
	s.busy = make(chan struct{}, 1)
	s.lastRead.origin, s.lastCall.origin = time.Now(), time.Now()
	s.queue = sendq.New(cfg.Commands, sendq.Config{Max: cfg.MaxUnsent, Stall: wire.WriteStall, Failed: s.writeFailed})
	if cfg.Packer != nil {
		s.Call(&wire.Frame{Body: &wire.Frame_Compression{Compression: &wire.Compression{Dictionaries: wire.Dictionaries()}}}, s.agree)
	}
	return s
}

// agree selects a compression dictionary from the peer's list. An older release responds with an
// error, and gets frames compressed without a dictionary.
func (s *Session) agree(a *wire.Frame, _ error) {
	s.cfg.Packer.Agree(a.GetCompression().GetDictionaries())
}

// Run reads frames until the connection or ctx ends, and returns the reason: the peer's *wire.Error
// if it sent one, or io.EOF if it just closed the stream. By then all unanswered calls have failed
// with wire.CodeUnavailable, and later calls fail the same way. Run closes SessionConfig.Commands;
// the caller must close the underlying connection.
func (s *Session) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ends := make(chan error, 2)
	var readers sync.WaitGroup
	readers.Go(func() { ends <- s.read(ctx, s.cfg.Commands) })
	if s.cfg.Events != nil {
		readers.Go(func() { ends <- s.readEvents(ctx) })
	}
	var err error
	select {
	case err = <-ends:
	case <-s.end:
		err = s.writeError()
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	stop()
	_ = s.cfg.Commands.SetWriteDeadline(longAgo)
	_ = s.cfg.Commands.SetReadDeadline(longAgo)
	_ = s.cfg.Commands.Close()
	readers.Wait()
	s.failOpen(err)
	s.late.Wait()
	return err
}

// longAgo, as a deadline, ends a read or write at once.
var longAgo = time.Unix(1, 0)

// Call assigns f.Id, sends the request and returns the ID. It never blocks. If the send buffer is
// full, nothing is sent and the call fails with wire.CodeOverloaded.
//
// done, which may be nil, is called once with the response or a *wire.Error. After an Ack of the
// level accepted, it is called again with the final outcome, and for ReadStream it is called with
// each Delta. done never runs on the calling goroutine during Call, so the caller may hold a lock
// that done acquires.
func (s *Session) Call(f *wire.Frame, done func(*wire.Frame, error)) uint64 {
	err := s.TryCall(f, done)
	if err == nil || done == nil {
		return f.Id
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		go done(nil, err)
	} else {
		s.late.Go(func() { done(nil, err) })
	}
	return f.Id
}

// TryCall is like [Session.Call], but if nothing was sent it returns the error and never calls done.
// A caller can then keep a later request from overtaking this one.
func (s *Session) TryCall(f *wire.Frame, done func(*wire.Frame, error)) error {
	err := s.register(f, done)
	if err != nil {
		return err
	}
	err = s.push(f)
	if err != nil && done != nil && s.take(f.Id) == nil {
		return nil // failOpen has already taken done
	}
	return err
}

// register assigns f.Id and records the callback for the response.
func (s *Session) register(f *wire.Frame, done func(*wire.Frame, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	f.Id = s.last
	s.lastCall.setNow()
	switch {
	case s.ended:
		return errLost(nil)
	case done == nil:
	case len(s.open) >= maxOpenCalls:
		return wire.Errorf(wire.CodeOverloaded, "too many requests in progress: %d", maxOpenCalls)
	default:
		s.open[f.Id] = done
		if f.GetPing() == nil {
			s.notifyBusy()
		}
	}
	return nil
}

// push queues a frame that has its id.
func (s *Session) push(f *wire.Frame) error {
	if size := f.SizeVT(); size > s.cfg.MaxFrame {
		return wire.TooLarge("the request", uint64(size), uint64(s.cfg.MaxFrame))
	}
	var b []byte
	if s.cfg.Packer != nil {
		b = s.cfg.Packer.Append(nil, f)
	} else {
		b = wire.AppendMessage(nil, f)
	}
	switch err := s.queue.Push(b); {
	case errors.Is(err, sendq.ErrFull):
		return wire.Errorf(wire.CodeOverloaded, "the send buffer is full: %d bytes are waiting", s.queue.Len())
	case err != nil:
		return errLost(err)
	}
	return nil
}

// Ask sends a request and waits for the response. If ctx ends first, Ask returns, but the peer may
// still execute the request.
func (s *Session) Ask(ctx context.Context, f *wire.Frame) (*wire.Frame, error) {
	return s.Start(f)(ctx)
}

// Start sends a request and returns a function that waits for the response. Use it to pipeline
// requests: the peer receives them in the order in which they were started.
func (s *Session) Start(f *wire.Frame) (wait func(context.Context) (*wire.Frame, error)) {
	type answer struct {
		f   *wire.Frame
		err error
	}
	answers := make(chan answer, 1)
	id := s.Call(f, func(f *wire.Frame, err error) { answers <- answer{f, err} })
	return func(ctx context.Context) (*wire.Frame, error) {
		select {
		case a := <-answers:
			return a.f, a.err
		case <-ctx.Done():
			s.take(id)
			return nil, ctx.Err()
		}
	}
}

// take removes an open call and returns its callback, or nil if there is none.
func (s *Session) take(id uint64) func(*wire.Frame, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := s.open[id]
	delete(s.open, id)
	return done
}

// await registers done again, for a call that has more than one response.
func (s *Session) await(id uint64, done func(*wire.Frame, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[id] = done
}

// failOpen ends all open calls, and all later ones. Calls that could not be
// sent before are waited for in Run.
func (s *Session) failOpen(err error) {
	s.mu.Lock()
	s.ended = true
	open := s.open
	s.open = make(map[uint64]func(*wire.Frame, error))
	s.mu.Unlock()
	lost := errLost(err)
	for _, done := range open {
		done(nil, lost)
	}
}

func errLost(err error) *wire.Error {
	if err == nil {
		return wire.Errorf(wire.CodeUnavailable, "the session has ended")
	}
	return wire.Errorf(wire.CodeUnavailable, "the connection was lost: %v", err)
}

func (s *Session) writeFailed(err error) {
	s.mu.Lock()
	s.writeErr = err
	s.mu.Unlock()
	close(s.end)
}

func (s *Session) writeError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeErr
}

// readEvents reads the stream that the server opens for events.
func (s *Session) readEvents(ctx context.Context) error {
	r, err := s.cfg.Events(ctx)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = r.SetReadDeadline(longAgo) })()
	return s.read(ctx, r)
}

// read handles the frames of one stream in order.
func (s *Session) read(ctx context.Context, r io.Reader) error {
	frames := wire.NewReader(arrivals{r, s}, s.cfg.MaxFrame)
	for ctx.Err() == nil {
		payload, err := frames.Payload()
		if err != nil {
			return err
		}
		s.framesRead.Add(1)
		s.midFrame.Store(false)
		if follow, events, ok := wire.SplitEvents(payload); ok {
			if s.cfg.OnEvents != nil {
				s.cfg.OnEvents(follow, events)
			}
			continue
		}
		f := new(wire.Frame)
		if err := f.UnmarshalVT(payload); err != nil {
			return wire.Errorf(wire.CodeProtocol, "frame cannot be decoded: %v", err)
		}
		if err := s.handle(f); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// handle acts on one frame. An error ends the session.
func (s *Session) handle(f *wire.Frame) error {
	done := s.take(f.Id)
	e := f.GetError()
	switch {
	case f.Id == 0 && e != nil:
		return &peerError{e}
	case f.Id == 0 && (f.GetSignals() != nil || f.GetAggregate() != nil || f.GetPending() != nil || f.GetListUpdate() != nil):
		if s.cfg.OnSignals != nil {
			s.cfg.OnSignals(f)
		}
	case f.Id == 0:
		if g := f.GetGoaway(); g != nil && s.cfg.OnGoaway != nil {
			s.cfg.OnGoaway(g)
		}
		if e := f.GetExpiring(); e != nil && s.cfg.OnExpiring != nil {
			s.cfg.OnExpiring(e)
		}
	case done != nil && e != nil:
		done(nil, e)
	case done != nil:
		if f.GetAck().GetLevel() == wire.AckLevel_ACK_LEVEL_ACCEPTED || f.GetDelta() != nil && !f.GetDelta().Last {
			s.await(f.Id, done)
		}
		done(f, nil)
	case e != nil && s.cfg.OnError != nil:
		s.cfg.OnError(f.Id, e)
	}
	return nil
}

// peerError is an error with which the peer refused or ended the session, as opposed to one
// detected locally.
type peerError struct{ err *wire.Error }

func (f *peerError) Error() string { return f.err.Error() }
func (f *peerError) Unwrap() error { return f.err }

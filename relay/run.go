package relay

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/wire"
)

// closeTimeout limits the wait to write a session's final error.
const closeTimeout = 200 * time.Millisecond

// A run is the time for which a session serves its peer.
type run struct {
	*Session
	parent context.Context
	detach func() bool // from parent
	ended  func(error) // nil for Session.Run
}

// Run serves the peer until ctx or the session ends, and returns the cause: io.EOF if the peer
// disconnected. A *wire.Error is also sent to the peer, unless the peer was reading too slowly.
// When Run returns, the session's work has stopped and the caller can close the connection.
func (s *Session) Run(ctx context.Context) error {
	r := s.newRun(ctx, nil)
	for {
		if _, err := r.serveFrame(); err != nil {
			return r.shutDown(err)
		}
	}
}

// Start is like Run, but returns at once and passes the cause to ended. It suits sessions that are
// many and mostly idle, because they then wait with the smallest stack.
func (s *Session) Start(ctx context.Context, ended func(error)) {
	go s.newRun(ctx, ended).serveArrived(nil)
}

func (s *Session) newRun(ctx context.Context, ended func(error)) *run {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endAt(s.cfg.Until)
	return &run{s, ctx, context.AfterFunc(ctx, func() { s.end(context.Cause(ctx)) }), ended}
}

// serveArrived handles the frames that have arrived, after a wait that returned err. It leaves the
// next wait to a new goroutine, because a stack that has grown stays large. A peer that is sending
// keeps this one, which saves growing a stack for each message.
func (r *run) serveArrived(err error) {
	for sending := false; err == nil; {
		var arrived bool
		switch arrived, err = r.cfg.Frames.Poll(); {
		case err != nil:
		case arrived:
			sending, err = r.serveFrame()
		case sending:
			sending, err = false, r.cfg.Frames.Await()
		default:
			go r.await()
			return
		}
	}
	r.ended(r.shutDown(err))
}

// await is the bottom of an idle session's stack, so it must have no large variables.
func (r *run) await() { r.serveArrived(r.cfg.Frames.Await()) }

// serveFrame reads and handles a frame, and reports whether it was a send. It handles none once
// r.parent has ended, although r.ctx follows later.
func (r *run) serveFrame() (send bool, err error) {
	f, err := r.cfg.Frames.Frame()
	if err = cmp.Or(r.ctx.Err(), r.parent.Err(), err); err != nil {
		return false, err
	}
	return f.GetPublish() != nil || f.GetAppend() != nil, r.handle(f)
}

// shutDown stops the session's work after a failure to read or handle a frame, and returns the cause of its end.
func (r *run) shutDown(err error) error {
	defer r.detach()
	r.end(cmp.Or(context.Cause(r.parent), err))
	r.close()
	err = context.Cause(r.ctx) // the first cause wins
	var wireErr *wire.Error
	if errors.As(err, &wireErr) && wireErr.Code != wire.CodeSlowReader {
		r.replyError(0, wireErr)
		last, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_ = r.replies.Flush(last)
	}
	return err
}

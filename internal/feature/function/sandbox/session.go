package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

const (
	// cancelGrace is how long a caller waits for the usage of a canceled call.
	cancelGrace = 250 * time.Millisecond
	// maxBacklogBytes bounds the requests that a slow worker has not read.
	maxBacklogBytes = 64 << 20
	// maxMissedPings is how many pings in a row a worker may ignore, or let pass without ending a
	// canceled call. Pings are counted, not time, so that a suspended machine does not kill its worker.
	maxMissedPings = 10
)

// session is the pool's side of one worker's life.
type session struct {
	conn  *conn
	ctx   context.Context
	end   context.CancelCauseFunc
	tasks sync.WaitGroup
	ready chan struct{}
	pid   int     // of a child process
	local *worker // if there is none

	pings, pongs atomic.Uint64 // pongs is the value of pings at the last answer
	warnings     []string      // set before ready is closed

	mu       sync.Mutex
	lastID   uint64
	requests map[uint64]chan *frame
	canceled map[uint64]uint64 // the value of pings when a request was given up
	stats    cacheStats
}

// startSession starts a worker, which runs until ctx ends, close is called or it fails.
func (p *Pool) startSession(ctx context.Context, heapBytes uint64) *session {
	s := &session{ready: make(chan struct{}), requests: map[uint64]chan *frame{}, canceled: map[uint64]uint64{}}
	s.ctx, s.end = context.WithCancelCause(ctx)
	if len(p.cfg.Command) == 0 {
		s.startLocal()
	} else if err := s.startChild(p.cfg.Command); err != nil {
		s.end(err)
		return s
	} else {
		s.tasks.Go(func() { s.watch(p.pingInterval) })
	}
	s.conn.send(frameSetup, 0, number(protocolVersion), []byte(p.cfg.CacheDir), number(heapBytes))
	s.tasks.Go(func() { _ = s.conn.writeLoop(s.ctx.Done()) }) // if it fails, the worker has ended
	s.tasks.Go(s.readLoop)
	return s
}

// startLocal runs the worker in this process, behind the same protocol.
func (s *session) startLocal() {
	requests, toWorker := io.Pipe()
	fromWorker, answers := io.Pipe()
	s.conn, s.local = newConn(fromWorker, toWorker), newWorker(requests, answers)
	s.tasks.Go(func() {
		s.end(s.local.serve(func(uint64) []string { return nil }))
		s.local.tasks.Wait()
		s.local.cache.close()
	})
	s.tasks.Go(func() {
		<-s.ctx.Done()
		_, _ = toWorker.Close(), fromWorker.Close()
	})
}

func (s *session) close() {
	s.end(nil)
	s.tasks.Wait()
}

// cause returns why the session ended.
func (s *session) cause() error { return context.Cause(s.ctx) }

func (s *session) waitReady() error {
	select {
	case <-s.ready:
		return nil
	case <-s.ctx.Done():
		return s.cause()
	}
}

func (s *session) readLoop() {
	for first := true; ; first = false {
		f, err := s.conn.receive()
		if err == nil && first != (f.kind == frameReady) {
			err = fmt.Errorf("%w of type %d", errBadFrame, f.kind)
		}
		if err == nil {
			err = s.dispatch(f)
		}
		if errors.Is(err, errBadFrame) { // otherwise the worker has ended, and its exit tells why
			s.end(err)
		}
		if err != nil {
			return
		}
	}
}

func (s *session) dispatch(f *frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch f.kind {
	case frameReady:
		for _, warning := range f.fields {
			if warning != nil {
				s.warnings = append(s.warnings, string(warning))
			}
		}
		close(s.ready)
	case framePong:
		s.pongs.Store(s.pings.Load())
		s.stats = cacheStats{f.number(0), f.number(1), f.number(2)}
	case frameHost, frameLoad, frameDone:
		frames := s.requests[f.id]
		if f.kind == frameDone {
			delete(s.requests, f.id)
			delete(s.canceled, f.id)
		}
		if frames != nil && len(frames) < cap(frames) {
			frames <- f
		}
	default:
		return fmt.Errorf("%w of type %d", errBadFrame, f.kind)
	}
	return nil
}

// watch ends the session if the worker stops answering.
func (s *session) watch(interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.ctx.Done():
			return
		}
		now, oldest := s.pings.Load(), s.pongs.Load()
		s.mu.Lock()
		for _, at := range s.canceled {
			oldest = min(oldest, at)
		}
		s.mu.Unlock()
		if oldest+maxMissedPings <= now {
			s.end(fmt.Errorf("it did not answer for %v, and was killed", maxMissedPings*interval))
			return
		}
		s.pings.Add(1)
		s.conn.send(framePing, 0)
	}
}

func (s *session) cacheStats() cacheStats {
	if s.local != nil {
		return s.local.cache.stats()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stats
}

// request sends a request, and answers the worker's questions until it is done.
// It returns the last frame, also with the guest's error, or nil if the worker did not finish.
func (s *session) request(ctx context.Context, answer func(*frame) ([]byte, error), kind frameType, fields ...[]byte) (*frame, error) {
	if s.conn.backlog() > maxBacklogBytes {
		return nil, guest.Errorf(Busy, "the function worker is behind with its requests")
	}
	frames := make(chan *frame, 2) // a question, and the end
	s.mu.Lock()
	s.lastID++
	id := s.lastID
	s.requests[id] = frames
	s.mu.Unlock()
	s.conn.send(kind, id, fields...)
	for ctx.Err() == nil {
		select {
		case f := <-frames:
			if f.kind == frameDone {
				return f, doneError(f)
			}
			if answer == nil {
				s.end(fmt.Errorf("%w of type %d", errBadFrame, f.kind))
			} else if data, err := answer(f); ctx.Err() != nil {
				continue // the guest must not go on
			} else if err != nil {
				s.conn.send(frameRefuse, id, []byte(guest.Errorf(Exception, "%v", err).Message))
			} else {
				s.conn.send(frameAnswer, id, data)
			}
		case <-s.ctx.Done():
			return nil, s.endedError()
		case <-ctx.Done():
		}
	}
	return s.cancel(id, frames)
}

// cancel stops a request, and waits briefly for its end.
func (s *session) cancel(id uint64, frames chan *frame) (*frame, error) {
	s.conn.send(frameCancel, id)
	grace := time.NewTimer(cancelGrace)
	defer grace.Stop()
	for {
		select {
		case f := <-frames:
			if f.kind == frameDone {
				return f, doneError(f)
			}
		case <-s.ctx.Done():
			return nil, s.endedError()
		case <-grace.C:
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.requests[id] != nil {
				s.canceled[id] = s.pings.Load()
			}
			return nil, guest.Errorf(Unavailable, "the function worker did not answer in time")
		}
	}
}

func (s *session) endedError() error {
	return guest.Errorf(Unavailable, "the function worker stopped: %v", s.cause())
}

func doneError(f *frame) error {
	if f.fields[0] == nil && f.fields[1] == nil {
		return nil
	}
	kind := ErrorKind(f.text(0))
	if _, known := outcomeIndex[kind]; !known || kind == "" {
		kind = Unavailable
	}
	return &Error{Kind: kind, Message: f.text(1)}
}

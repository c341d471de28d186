package relay

import (
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// A Sender is a stream with non-blocking writes, so that one goroutine can serve many peers.
type Sender interface {
	// Send writes buf[wire.Headroom:] without waiting for the peer. It may overwrite the headroom
	// and does not retain buf. If done is false, the write continues in the background and sent is
	// called once with its result. Send must not be called again before that.
	Send(buf []byte, sent func(error)) (done bool, err error)
}

// writeState is the state of a session's event writer.
type writeState int

const (
	writeIdle    writeState = iota // nothing to write
	writeQueued                    // waiting for a worker or for the batching delay
	writeRunning                   // a worker is building the write
	writeSending                   // the Sender has not completed the write
)

// enqueue marks c as ready and schedules a write.
func (s *Session) enqueue(c *cursor) {
	if s.add(c, writeQueued) {
		s.cfg.Hub.pump.write(s)
	}
}

// woken is enqueue for a pump worker, which must call write if it returns true.
func (s *Session) woken(c *cursor) bool { return s.add(c, writeRunning) }

// add marks c as ready, and reports whether the session entered the given state.
func (s *Session) add(c *cursor, state writeState) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.ended || s.subs == nil {
		return false
	}
	s.markReady(c)
	return s.scheduleWrite(state)
}

// markReady appends c to the ready list. s.mu must be held.
func (s *Session) markReady(c *cursor) {
	if n := len(s.ready); n == cap(s.ready) && s.next > n/2 { // a busy session may never empty the list
		s.ready = slices.Delete(s.ready, 0, s.next)
		s.next = 0
	}
	s.ready = append(s.ready, c)
}

// scheduleWrite moves an idle session with ready cursors to state and returns true, or starts its
// batching delay. An ended session never writes again, because its last write may have stopped
// inside a frame. s.mu must be held.
func (s *Session) scheduleWrite(state writeState) bool {
	if s.writing != writeIdle || s.next == len(s.ready) || s.subs == nil || s.ctx.Err() != nil {
		return false
	}
	s.room = s.ready[s.next].topic
	now := time.Now()
	if gather, q := s.cfg.Hub.pump.batching(s.firstSubscribed, now); !s.more && now.Sub(s.flushed) < gather {
		s.writing = writeQueued
		s.cfg.Hub.pump.writeAt(q, s, s.flushed.Add(gather))
		return false
	}
	s.writing = state
	return true
}

// begin moves a queued session to writeRunning. It returns false if the session has ended.
func (s *Session) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.subs == nil {
		s.setIdle()
		return false
	}
	s.writing = writeRunning
	return true
}

// setIdle ends a write. s.mu must be held.
func (s *Session) setIdle() {
	s.writing = writeIdle
	if s.writeDone != nil {
		close(s.writeDone)
		s.writeDone = nil
	}
}

// take returns the next cursor to send, with the history that was fetched for it, nil if
// there is none.
func (s *Session) take() (c *cursor, history *block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.next < len(s.ready) && s.subs != nil {
		c := s.ready[s.next]
		s.ready[s.next] = nil
		s.next++
		switch {
		case c.ended:
		case c == s.fetching && s.fetched == nil: // its history was evicted
			s.fetchAgain()
		case c == s.fetching:
			return c, s.fetched
		default:
			return c, nil
		}
	}
	clear(s.ready[s.next:])
	s.ready, s.next = s.ready[:0], 0
	return nil, nil
}

// write collects events from the ready cursors in a worker's buffer, and sends them in one write.
func (s *Session) write(buf *[]byte) {
	out := (*buf)[:wire.Headroom]
	events, user := 0, s.cfg.Peer.Reader()
	overEgress := s.cfg.Account.readLimitOf(user)
	for len(out) < wire.Headroom+pumpBytes-chunkBytes {
		c, history := s.take()
		if c == nil {
			break
		}
		if c.final != nil {
			out = wire.AppendMessage(out, errorFrame(c.follow, c.final))
			continue
		}
		if overEgress != nil {
			s.endAfterEvent(c, errResubscribe(overEgress))
			continue
		}
		got, more, err := c.advance(history)
		got = got.above(c.known, c.after)
		// A room's first event affects only subscriptions that predate the room.
		recheck := err == nil && s.needsAccessCheck(c, got.accessChange) && (c.after > 1 || c.early)
		recheck = recheck || err == nil && c.ahead && got.events > 0
		delivered := got.events > 0 && !c.denied && !(recheck && (c.early || c.ahead))
		if delivered {
			out = s.appendRun(out, c.follow, got.runFor(c.first))
			events += got.events
		}
		if recheck {
			more, err = false, c.finalError(got.run)
		}
		if c.wantsCopies && err == nil { // a change of access has set err
			out = c.topic.appendEarly(out, c)
		}
		if len(got.traced) > 0 && !c.denied {
			s.recordTraced(got.traced)
		}
		switch {
		case recheck && delivered:
			s.endAfterEvent(c, err)
		case err != nil:
			s.fail(c, err)
		case more:
			s.mu.Lock()
			s.markReady(c)
			s.mu.Unlock()
		}
	}
	if cap(out) <= 2*cap(*buf) { // do not keep a buffer grown by a rare, large node event
		*buf = out[:0]
	}
	s.flush(out, user, events)
}

// flush sends and meters what write has collected, if anything.
func (s *Session) flush(out []byte, user string, events int) {
	s.mu.Lock()
	if len(out) == wire.Headroom {
		s.setIdle()
		again := s.scheduleWrite(writeQueued)
		s.mu.Unlock()
		if again {
			s.cfg.Hub.pump.write(s)
		}
		return
	}
	s.writing, s.flushed = writeSending, time.Now()
	s.more = s.next < len(s.ready)
	s.mu.Unlock()
	if s.cfg.Sent != nil {
		s.cfg.Sent(events, len(out)+s.replies.Len())
	}
	s.cfg.Hub.stats.sent(events, len(out)-wire.Headroom)
	s.cfg.Account.delivered(user, events, len(out)-wire.Headroom)
	if done, err := s.sender.Send(out, s.onSent); done {
		s.sent(err)
		return
	}
	s.mu.Lock()
	s.evictFetched()
	s.mu.Unlock()
}

// finalError returns the error that ends a subscription after the last event of run, which may have
// changed the reader's access.
func (c *cursor) finalError(run []byte) error {
	events := wire.SplitRun(run)
	if k := len(events); k > 0 && wire.EventKind(events[k-1]) == wire.Kind_KIND_DELETE {
		return wire.Errorf(wire.CodeDeleted, "room %q was deleted", c.topic.id.Room)
	}
	return wire.Errorf(wire.CodeEpochChanged, "subscribe to room %q again: its read access has changed", c.topic.id.Room)
}

// needsAccessCheck reports whether r requires a new check of the subscriber's read access.
func (s *Session) needsAccessCheck(c *cursor, r *accessChange) bool {
	if r == nil || s.cfg.Peer.Node != "" {
		return r != nil && c.limited && r.concernsLimited(c)
	}
	if r.merged != nil {
		return c.denied && r.joins(s.cfg.Peer.User)
	}
	if r.everyone || r.user != s.cfg.Peer.User {
		return r.everyone
	}
	switch r.kind {
	case wire.Kind_KIND_BAN: // applies in public rooms too
		return true
	case wire.Kind_KIND_JOIN: // a user who could read still can
		return c.denied
	}
	return c.guarded
}

// sent is called when a write has completed or failed.
func (s *Session) sent(err error) {
	if err != nil {
		s.end(stalled(err))
	}
	if len(s.traced) > 0 {
		s.reportTraced(err)
	}
	s.mu.Lock()
	s.setIdle()
	again := s.scheduleWrite(writeQueued)
	s.mu.Unlock()
	if again {
		s.cfg.Hub.pump.write(s)
	}
}

// recordTraced saves the traced events of the next write. It copies only to combine several lists.
func (s *Session) recordTraced(events [][]byte) {
	switch {
	case s.cfg.Hub.cfg.Traced == nil:
	case s.traced == nil:
		s.traced = events
	default:
		s.traced = append(s.traced, events...)
	}
}

// reportTraced passes a successful write's traced events to HubConfig.Traced.
func (s *Session) reportTraced(err error) {
	for _, e := range s.traced {
		if err == nil {
			s.cfg.Hub.cfg.Traced(e, s.cfg.Peer, s.flushed)
		}
	}
	s.traced = nil
}

// appendRun appends an events frame. It compresses for nodes, as inter-region traffic costs money.
func (s *Session) appendRun(out []byte, follow uint64, run []byte) []byte {
	if s.cfg.Peer.Node == "" {
		return wire.AppendRun(out, follow, run)
	}
	return s.cfg.Packer.AppendRun(out, follow, run)
}

// readRetryDelay is how long a cursor waits after history could not be read.
const readRetryDelay = 100 * time.Millisecond

// fail handles a cursor's read error. It retries after a transient error, and otherwise ends the
// subscription with err.
func (s *Session) fail(c *cursor, err error) {
	if s.ctx.Err() != nil {
		return
	}
	if e := wire.AsError(err); e.Retryable && e.Code != wire.CodeEpochChanged {
		time.AfterFunc(max(readRetryDelay, time.Duration(e.RetryAfterMs)*time.Millisecond), func() { s.enqueue(c) })
		return
	}
	if s.finish(c) {
		s.replyError(c.follow, err)
	}
}

// endAfterEvent ends a subscription with the event that is being written. The error takes the path of
// events, because a response could overtake that event. It is delayed, because a client would take
// an error that overtakes Followed for the response to its Follow.
func (s *Session) endAfterEvent(c *cursor, err error) {
	if s.finish(c) {
		last := &cursor{session: s, follow: c.follow, topic: c.topic, final: wire.AsError(err)}
		time.AfterFunc(readRetryDelay, func() { s.enqueue(last) })
	}
}

// finish unregisters and drops c. It returns false if c had already ended.
func (s *Session) finish(c *cursor) bool {
	s.mu.Lock()
	if s.subs[c.follow] == c {
		delete(s.subs, c.follow)
	}
	s.mu.Unlock()
	return s.drop(c)
}

// drop ends c and releases its topic. It returns false if c had already ended.
func (s *Session) drop(c *cursor) bool {
	s.mu.Lock()
	if c.ended {
		s.mu.Unlock()
		return false
	}
	c.ended = true
	if s.fetching == c {
		s.startFetch()
	}
	listened, unwatch, t := c.signals, c.unwatch, c.topic
	s.mu.Unlock()
	s.endReadsOf(c)
	if unwatch != nil {
		unwatch()
	}
	if t == nil {
		return true
	}
	if listened {
		s.unlisten(c)
	}
	t.forget(c)
	t.hub.release(t, s.cfg.Peer.Node == "")
	return true
}

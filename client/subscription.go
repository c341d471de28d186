package client

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// A subscription is the state of a Follow on one link, and corresponds to one Follow frame. The
// Follow's lock guards it. Once Follow.sub no longer points to it, it is detached and its frames
// are dropped.
type subscription struct {
	f    *Follow
	link *link
	id   uint64

	live           bool     // Followed has come
	early          [][]byte // events that came before it
	earlyBytes     int
	dropped        uint64 // highest seq that did not fit into early
	edition        uint64 // of the last Signals; signals.mu guards this and the next field
	ephemeralCount uint64 // the node's running count of ephemeral messages
	gapEnd         uint64 // while a gap is filled from history, the seq to reach; otherwise 0
}

// attach subscribes over l, unless the Follow has ended, is paused or already uses l.
func (f *Follow) attach(l *link) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil || f.full || f.sub != nil && f.sub.link == l {
		return
	}
	f.sub = &subscription{f: f, link: l}
	l.follow(f.sub, &wire.Follow{
		Room: f.room, AfterSeq: f.last, AfterMsgId: f.lastID, Epoch: f.cursorEpoch(), FromHead: f.fromHead,
		Signals: f.signals.wanted(), Pending: f.pending.each != nil, Early: f.copies.each != nil, List: f.list.options(),
	})
}

// cursorEpoch returns the epoch of the Follow's position, or 0 at the room's beginning.
func (f *Follow) cursorEpoch() uint64 {
	if f.last == 0 {
		return 0
	}
	return f.epoch
}

// detach drops the current subscription.
func (f *Follow) detach() {
	s := f.sub
	f.sub = nil
	if s != nil && s.live {
		s.unfollow()
	}
	// One that is not live may not be known to the node yet: see answered.
}

// unfollow sends Unfollow. If that fails, it is repeated when the next events arrive.
func (s *subscription) unfollow() {
	err := s.link.session.TryCall(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: s.id}}}, nil)
	if err == nil {
		s.link.forget(s.id)
	}
}

// answered handles the response to the Follow frame.
func (s *subscription) answered(frame *wire.Frame, err error) {
	s.link.followed()
	if err == nil && frame.GetFollowed() == nil {
		err = wire.Errorf(wire.CodeProtocol, "unexpected response to a subscription request: %T", frame.Body)
	}
	if err != nil {
		s.ended(wire.AsError(err))
		return
	}
	f, d := s.f, frame.GetFollowed()
	f.mu.Lock()
	current := f.sub == s
	f.mu.Unlock()
	if current && d.NoSignals {
		f.signals.reportUnavailable() // without f.mu: it runs the app's callback
	}
	if current {
		f.pending.begin(s)
	}
	defer f.reportCopies()
	f.mu.Lock()
	defer f.mu.Unlock()
	s.live = true
	if f.sub != s {
		s.unfollow()
		return
	}
	switch {
	case d.Epoch == 0: // the node has not seen the room yet
	case f.cursorEpoch() != 0 && d.Epoch != f.epoch, !d.Recovered:
		f.failLocked(&EpochChanged{Room: f.room, Old: f.epoch, New: d.Epoch, Head: d.HeadSeq})
		return
	default:
		f.epoch = d.Epoch
	}
	if f.fromHead {
		f.fromHead, f.last = false, d.HeadSeq
	}
	if f.last == d.HeadSeq && d.HeadMsgId != "" {
		f.lastID = d.HeadMsgId
	}
	f.head = max(f.head, d.HeadSeq)
	f.tries = 0
	if f.list != nil {
		f.list.live = d.List
	}
	early := s.early
	s.early = nil
	s.accept(early)
	if f.sub == s && s.gapEnd == 0 && s.dropped > f.last {
		s.gapEnd = s.dropped
		f.c.spawn(s.fill)
	}
	f.started()
	f.wakeStreams()
}

// ended handles the end of the subscription, by the node or with its link. It resubscribes after a
// retryable error.
func (s *subscription) ended(e *wire.Error) {
	f := s.f
	defer f.reportCopies()
	f.mu.Lock()
	defer f.mu.Unlock()
	s.link.forget(s.id)
	if f.sub != s {
		return
	}
	f.sub = nil
	if !e.Retryable {
		f.failLocked(f.terminalError(e))
		return
	}
	wait := max(halfJitter(f.tries, retryMin, retryMax), time.Duration(e.RetryAfterMs)*time.Millisecond)
	f.tries++
	f.timer = time.AfterFunc(wait, func() {
		if l := f.c.current(); l != nil {
			f.attach(l)
		}
	})
}

// terminalError converts a node's error to the one that Next returns.
func (f *Follow) terminalError(e *wire.Error) error {
	if e.Code == wire.CodeTooFar {
		return &TooFar{Room: f.room, Head: e.HeadSeq}
	}
	return e
}

// events handles events from the link. It never waits for the reader.
func (s *subscription) events(events [][]byte) {
	f := s.f
	defer f.reportCopies()
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.sub != s:
		s.unfollow()
	case s.live:
		s.accept(events)
	default:
		s.bufferEarly(events)
	}
}

// bufferEarly holds events for which Followed has not come yet.
func (s *subscription) bufferEarly(events [][]byte) {
	for _, e := range events {
		s.earlyBytes += len(e) + eventOverhead
		if s.dropped > 0 || len(s.early) >= maxQueuedEvents || s.earlyBytes > maxQueuedBytes {
			s.dropped = max(s.dropped, wire.EventSeq(e)) // fetched from history later
			continue
		}
		s.early = append(s.early, e)
	}
}

// accept queues pushed events in order. It drops duplicates, and starts fill at a gap.
func (s *subscription) accept(events [][]byte) {
	for _, e := range events {
		switch seq := wire.EventSeq(e); {
		case s.f.sub != s:
			return
		case seq <= s.f.last: // a duplicate
		case s.gapEnd > 0:
			s.gapEnd = max(s.gapEnd, seq) // fetched from history later
		case seq == s.f.last+1:
			s.append(seq, e)
		default:
			s.gapEnd = seq
			s.f.c.spawn(s.fill)
		}
	}
}

// append queues the next event, and pauses the subscription if the queue is full.
func (s *subscription) append(seq uint64, event []byte) {
	f := s.f
	f.last, f.lastID = seq, string(wire.EventMsgID(event))
	f.queue = append(f.queue, event)
	f.bytes += len(event) + eventOverhead
	f.wake()
	f.showStreams(event)
	f.list.applyEvent(event)
	f.copies.noteCommitted(event)
	if wire.EventKind(event) == wire.Kind_KIND_DELETE {
		f.failLocked(wire.Errorf(wire.CodeDeleted, "room %q was deleted", f.room))
		return
	}
	if len(f.queue) >= maxQueuedEvents || f.bytes >= maxQueuedBytes {
		s.stop()
	}
}

// stop unsubscribes until the reader has caught up.
func (s *subscription) stop() {
	s.f.full = true
	s.f.detach()
}

// fill fetches history until the gap is closed or the subscription is detached. It retries if the
// node's replica lags.
func (s *subscription) fill() {
	for tries := 0; ; tries++ {
		s.f.mu.Lock()
		after, over := s.f.last, s.f.sub != s
		s.f.mu.Unlock()
		if over || s.link.ctx.Err() != nil {
			return
		}
		frame, err := s.link.session.Ask(s.link.ctx, &wire.Frame{Body: &wire.Frame_History{History: &wire.History{
			Room: s.f.room, AfterSeq: after, Limit: wire.PageEvents,
		}}})
		switch closed, more := s.filled(frame, err); {
		case closed:
			return
		case more:
			tries = 0
		default:
			pause(s.link.ctx, halfJitter(tries, retryMin, retryMax))
		}
	}
}

// filled applies a page of history. closed means that fill is done, and more that it made progress.
func (s *subscription) filled(frame *wire.Frame, err error) (closed, more bool) {
	f := s.f
	defer f.reportCopies()
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.sub != s || s.link.ctx.Err() != nil:
		return true, false
	case err != nil && wire.AsError(err).Retryable:
		return false, false
	case err != nil:
		f.failLocked(f.terminalError(wire.AsError(err)))
		return true, false
	}
	for _, e := range frame.GetPage().GetEvents() {
		if f.sub == s && e.Seq == f.last+1 {
			s.append(e.Seq, wire.EncodeEvent(e))
			more = true
		}
	}
	if f.sub != s {
		return true, more
	}
	if f.last >= s.gapEnd {
		s.gapEnd = 0
		return true, more
	}
	return false, more
}

package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// An outbox holds the open sends: each is tried, over as many sessions as it
// takes, until it is acknowledged, rejected or given up.
//
// Sends to one room form a lane. A lane keeps order this way: a send has at
// most one call under way; when one fails and shall be retried the lane is
// held until all its calls are answered, and then starts again from its first
// open send with a higher attempt, by which the node knows the old calls.
//
// A send that its node has accepted is the node's affair, and no longer open. Another
// session does not hear of it: there it is sent again, before all others, and its
// answer says how it is.
type outbox struct {
	silent func(*Session) // a send has been unanswered for probeAfter

	mu      sync.Mutex
	session *Session // nil while there is none
	most    int      // calls of one lane under way
	lanes   map[string]*lane
	attempt uint32
	last    uint64      // the place given last
	watch   *time.Timer // armed while calls are under way
	closed  error
}

// A lane is the sends to one room.
type lane struct {
	room     string
	attempt  uint32
	open     []*send
	accepted map[*send]bool // by the node of this session, or of the last
	next     int            // open[next:] have no call under way
	calls    int            // under way, those of given-up sends included
	held     bool
	delay    time.Duration // to wait once calls is 0
	failures int           // without an ack between
	timer    *time.Timer   // runs out the delay
}

// A send is one message on its way.
type send struct {
	lane  *lane
	place uint64 // rises with each send
	id    string
	frame func(attempt uint32) *wire.Frame
	done  func(Ack, error)
	later func(Ack, error) // takes the place of done once it is accepted; may be nil

	at       time.Time   // of the call under way; zero = none
	maybe    bool        // a call ended so that it may have taken effect
	refusal  *wire.Error // the last that said it has not
	kept     bool        // it was accepted
	settled  bool        // done was called, or is about to be
	unlisten func() bool // stops listening to the context
}

// add takes a message to a room in.
func (o *outbox) add(ctx context.Context, room string, s *send) {
	o.mu.Lock()
	if o.closed != nil {
		err := o.closed
		o.mu.Unlock()
		s.done(Ack{}, s.givenUp(err))
		return
	}
	l := o.lanes[room]
	if l == nil {
		l = &lane{room: room, attempt: o.attempt}
		o.lanes[room] = l
	}
	o.last++
	s.lane, s.place = l, o.last
	l.open = append(l.open, s)
	if ctx.Done() != nil {
		s.unlisten = context.AfterFunc(ctx, func() { o.giveUp(s, context.Cause(ctx)) })
	}
	o.pump(l)
	o.mu.Unlock()
}

// pump calls for every send that waits, unless the lane is held.
func (o *outbox) pump(l *lane) {
	for o.session != nil && !l.held && l.next < len(l.open) && l.calls < o.most {
		s := l.open[l.next]
		err := o.session.call(s.frame(l.attempt), func(f *wire.Frame, err error) { o.answered(s, f, err) })
		if err != nil {
			e := wire.AsError(err)
			if e.Unknown() {
				return // the session is over, and the next one starts the lane again
			}
			s.refusal = e
			l.hold(e)
			o.rest(l)
			return
		}
		s.at = time.Now()
		l.next++
		l.calls++
		if o.watch == nil {
			o.watch = time.AfterFunc(probeAfter, o.look)
		}
	}
}

// answered takes the end of a call.
func (o *outbox) answered(s *send, f *wire.Frame, err error) {
	o.mu.Lock()
	l := s.lane
	switch {
	case !s.at.IsZero():
		l.calls--
		s.at = time.Time{}
	case err != nil && wire.AsError(err).Retryable:
		o.mu.Unlock()
		return // the session of an accepted send is over, and the next one will be asked
	}
	ack, end := Ack{}, error(nil)
	settles := true
	switch {
	case err == nil && f.GetAck() != nil:
		ack = ackOf(f.GetAck())
		l.failures = 0
	case err == nil:
		end = &Unknown{s.id, wire.Errorf(wire.CodeProtocol, "unexpected response to a send: %T", f.Body)}
	default:
		end, settles = s.fails(l, wire.AsError(err))
	}
	done := s.done
	if ack.Level == LevelAccepted {
		settles = o.accept(s)
	} else {
		settles = settles && o.settle(s)
	}
	o.rest(l)
	o.mu.Unlock()
	if settles {
		done(ack, end)
	}
}

// accept notes that the node has a send on its disk. It returns false if that was
// said before, or if the send was given up.
func (o *outbox) accept(s *send) bool {
	if s.settled {
		return false
	}
	l := s.lane
	l.shut(s)
	if l.accepted == nil {
		l.accepted = make(map[*send]bool)
	}
	l.accepted[s] = true
	if s.kept {
		return false
	}
	if s.unlisten != nil {
		s.unlisten()
	}
	s.kept, s.done = true, s.later
	if s.done == nil {
		s.done = func(Ack, error) {}
	}
	return true
}

// fails sorts out a call that ended with e: it settles the send, or holds the
// lane for another try.
func (s *send) fails(l *lane, e *wire.Error) (end error, settles bool) {
	switch {
	case e.Unknown():
		s.maybe = true
	case e.Code != wire.CodeOutOfOrder || s.refusal == nil:
		s.refusal = e
	}
	switch {
	case e.Retryable:
		l.hold(e)
		return nil, false
	case !e.Unknown() && (!s.maybe || e.Final()):
		return &Rejected{s.id, e}, true
	}
	return &Unknown{s.id, e}, true
}

// hold stops a lane until what is under way is answered and a time has passed.
func (l *lane) hold(e *wire.Error) {
	if !l.held {
		l.held = true
		l.delay = halfJitter(l.failures, retryMin, retryMax)
		l.failures++
	}
	l.delay = max(l.delay, time.Duration(e.RetryAfterMs)*time.Millisecond)
}

// rest looks after a lane when a call has ended or a send was given up.
func (o *outbox) rest(l *lane) {
	switch {
	case !l.held && l.next < len(l.open):
		o.pump(l)
	case l.calls > 0:
	case len(l.open) == 0 && len(l.accepted) > 0:
		if l.held {
			o.restart(l)
		}
	case len(l.open) == 0:
		l.stopTimer()
		if o.lanes[l.room] == l {
			delete(o.lanes, l.room)
		}
	case l.held && l.timer == nil:
		l.timer = time.AfterFunc(l.delay, func() {
			o.mu.Lock()
			defer o.mu.Unlock()
			if l.timer != nil {
				o.restart(l)
			}
		})
	}
}

// restart begins a lane again from its first open send.
func (o *outbox) restart(l *lane) {
	l.stopTimer()
	o.attempt++
	l.held, l.next, l.attempt = false, 0, o.attempt
	o.pump(l)
}

func (l *lane) stopTimer() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// settle takes a send out. It returns false if that was done before.
func (o *outbox) settle(s *send) bool {
	if s.settled {
		return false
	}
	s.settled = true
	if s.unlisten != nil {
		s.unlisten()
	}
	delete(s.lane.accepted, s)
	s.lane.shut(s)
	return true
}

// shut takes a send out of those that are open.
func (l *lane) shut(s *send) {
	for i, x := range l.open {
		if x == s {
			copy(l.open[i:], l.open[i+1:])
			l.open[len(l.open)-1] = nil
			l.open = l.open[:len(l.open)-1]
			if i < l.next {
				l.next--
			}
			break
		}
	}
}

// giveUp settles a send whose time is up.
func (o *outbox) giveUp(s *send, cause error) {
	o.mu.Lock()
	settles := o.settle(s)
	end := s.givenUp(cause)
	o.rest(s.lane)
	o.mu.Unlock()
	if settles {
		s.done(Ack{}, end)
	}
}

// givenUp says how a send ends that is not tried any more: it is rejected if
// every call was certainly refused, or none was made.
func (s *send) givenUp(cause error) error {
	switch {
	case s.kept || s.maybe || !s.at.IsZero():
		return &Unknown{s.id, cause}
	case s.refusal != nil:
		return &Rejected{s.id, s.refusal}
	}
	return &Rejected{s.id, wire.Errorf(wire.CodeUnavailable, "no node was reachable: %v", cause)}
}

// up gives the outbox a session, nil takes it away. A session is taken away
// once it has ended, so that no call is under way when the next one comes. At most
// so many calls of a lane are under way.
func (o *outbox) up(s *Session, most int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.session, o.most = s, most
	if s == nil {
		return
	}
	for _, l := range o.lanes {
		l.open = slices.AppendSeq(l.open, maps.Keys(l.accepted))
		slices.SortFunc(l.open, func(a, b *send) int { return cmp.Compare(a.place, b.place) })
		clear(l.accepted)
		o.restart(l)
	}
}

// close gives all sends up.
func (o *outbox) close(cause error) {
	o.mu.Lock()
	o.closed = cause
	o.session = nil
	if o.watch != nil {
		o.watch.Stop()
	}
	var open []*send
	for _, l := range o.lanes {
		l.stopTimer()
		l.held = true
		open = slices.AppendSeq(append(open, l.open...), maps.Keys(l.accepted))
	}
	o.mu.Unlock()
	for _, s := range open {
		o.giveUp(s, cause)
	}
}

// look asks whether the oldest call has been unanswered for too long.
func (o *outbox) look() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.watch = nil
	if o.session == nil {
		return // the first call of the next session arms it
	}
	oldest := time.Time{}
	for _, l := range o.lanes {
		for _, s := range l.open {
			if !s.at.IsZero() && (oldest.IsZero() || s.at.Before(oldest)) {
				oldest = s.at
			}
		}
	}
	if oldest.IsZero() {
		return
	}
	wait := probeAfter - time.Since(oldest)
	if wait <= 0 {
		o.silent(o.session)
		wait = probeAfter
	}
	o.watch = time.AfterFunc(wait, o.look)
}

package pending

import (
	"math/rand/v2"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A lane is the sends to one room that have no end, in their order. When one fails and
// is to be tried again, the lane is held until all that are under way have their answer,
// and starts again with its first.
type lane struct {
	id    room.ID
	sends []*send // nil = it has its end
	first uint64  // the place of sends[0]
	next  uint64  // the place from which on none is under way
	known map[string]*send
	users map[string]int // how many each has here

	unkept   uint64 // the place of the first that is not kept
	kept     int    // those that are, or are being written
	calls    int    // under way
	bytes    int    // of these
	most     int    // that may be under way
	pumping  bool   // a goroutine passes sends on
	held     bool
	delay    time.Duration // to wait once nothing is under way
	failures int           // without an ack between
	timer    *time.Timer   // runs out the delay
	patience *time.Timer   // of the first that is not kept
}

// A send is one message that has no end yet.
type send struct {
	lane    *lane
	place   uint64 // in its lane
	key     string // user and client_msg_id
	user    int    // how much of key is the user
	size    int    // of its command, in bytes
	payload uint64 // a hash
	since   time.Time
	command *room.Command // nil: it is read from the store
	number  uint64        // of its record; 0 = none
	stored  bool          // the record is durable
	calling bool
	maybe   bool // a call ended so that it may have taken effect

	done  func(*wire.Ack, error) // nil: it has had its first answer
	later func(*wire.Ack, error) bool
}

func (s *send) name() (user, id string) { return s.key[:s.user], s.key[s.user+1:] }

// accepted is the ack of a send that is kept.
func (s *send) accepted() *wire.Ack {
	_, id := s.name()
	return &wire.Ack{ClientMsgId: id, Level: wire.AckLevel_ACK_LEVEL_ACCEPTED, TsMs: s.since.UnixMilli()}
}

func keyOf(user, id string) string { return user + "\x00" + id }

func newLane(id room.ID) *lane {
	return &lane{id: id, known: make(map[string]*send), users: make(map[string]int), most: callsMost}
}

func (l *lane) end() uint64 { return l.first + uint64(len(l.sends)) }

// at returns the send at a place, nil if it has its end.
func (l *lane) at(place uint64) *send { return l.sends[place-l.first] }

func (l *lane) push(s *send) {
	s.lane, s.place = l, l.end()
	l.sends = append(l.sends, s)
	l.known[s.key] = s
	user, _ := s.name()
	l.users[user]++
}

// remove takes out a send that has its end.
func (l *lane) remove(s *send) {
	delete(l.known, s.key)
	user, _ := s.name()
	if l.users[user]--; l.users[user] == 0 {
		delete(l.users, user)
	}
	l.sends[s.place-l.first] = nil
	for len(l.sends) > 0 && l.sends[0] == nil {
		l.sends = l.sends[1:]
		l.first++
	}
	l.next, l.unkept = max(l.next, l.first), max(l.unkept, l.first)
}

// take returns the next send that is to go, nil if there is none or enough are under way.
func (l *lane) take() *send {
	for ; l.next < l.end(); l.next++ {
		s := l.at(l.next)
		if s == nil {
			continue
		}
		if l.held || l.calls >= l.most || l.calls > 0 && l.bytes+s.size > callsBytes {
			return nil
		}
		l.next++
		l.calls++
		l.bytes += s.size
		s.calling = true
		return s
	}
	return nil
}

func (l *lane) stop() {
	for _, t := range []*time.Timer{l.timer, l.patience} {
		if t != nil {
			t.Stop()
		}
	}
}

// pump passes on what may go. It is called with mu held, and lets go of it meanwhile.
func (q *Queue) pump(l *lane) {
	if l.pumping {
		return
	}
	l.pumping = true
	for !q.closed {
		moment := q.cfg.Moment()
		s := l.take()
		if s == nil {
			break
		}
		command, number := s.command, s.number
		q.unlock()
		if c, err := q.commandOf(command, number); err != nil {
			q.answered(s, nil, wire.Errorf(wire.CodeUnavailable, "%v", err))
		} else {
			q.cfg.Publish(c, moment, func(ack *wire.Ack, err error) { q.answered(s, ack, err) })
		}
		q.mu.Lock()
	}
	l.pumping = false
}

// spawn is pump on a goroutine of its own, for who must not wait for the disk. It is
// called with mu held.
func (q *Queue) spawn(l *lane) {
	if q.closed || l.pumping || l.held {
		return
	}
	q.work.Go(func() {
		q.mu.Lock()
		defer q.unlock()
		q.pump(l)
	})
}

// answered takes the end of a call.
func (q *Queue) answered(s *send, ack *wire.Ack, err error) {
	q.mu.Lock()
	defer q.unlock()
	l := s.lane
	l.calls--
	l.bytes -= s.size
	s.calling = false
	switch e := wire.AsError(err); {
	case err == nil:
		l.failures, l.most = 0, min(l.most+1, callsMost)
		q.settle(s, ack, nil)
	case e.Retryable:
		s.maybe = s.maybe || e.Unknown()
		l.hold(e)
		if l.kept > 0 {
			q.keep(l) // which may have had no place for it while it was under way
		}
	default:
		q.settle(s, nil, s.refused(e))
	}
	q.rest(l)
}

// refused is what the sender is told of a refusal. After an earlier try that may have
// taken effect it is not certain that the send has none.
func (s *send) refused(e *wire.Error) *wire.Error {
	if !s.maybe || e.Final() || e.Unknown() {
		return e
	}
	unknown := wire.Errorf(wire.CodeUnavailable, "the send was refused, but an earlier attempt may have been committed: %v", e)
	unknown.Retryable = false
	return unknown
}

// hold stops a lane until what is under way is answered and a time has passed.
func (l *lane) hold(e *wire.Error) {
	if !l.held {
		l.held, l.most = true, 1
		l.delay = min(retryMin<<min(l.failures, 10), retryMax)
		l.delay = l.delay/2 + rand.N(l.delay/2)
		l.failures++
	}
	l.delay = max(l.delay, time.Duration(e.RetryAfterMs)*time.Millisecond)
}

// rest looks after a lane when a call has ended or a send was refused.
func (q *Queue) rest(l *lane) {
	switch {
	case len(l.sends) == 0:
		l.stop()
		if q.lanes[l.id] == l {
			delete(q.lanes, l.id)
		}
	case !l.held:
		if l.next < l.end() {
			q.spawn(l)
		}
	case l.calls == 0 && l.timer == nil && !q.closed:
		l.timer = time.AfterFunc(l.delay, func() {
			q.mu.Lock()
			defer q.unlock()
			l.timer, l.held, l.next = nil, false, l.first
			q.spawn(l)
		})
	}
}

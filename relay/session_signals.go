package relay

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// signal handles a Signal frame. Signals over the rate limit are dropped silently, because typing
// is repeated and ephemeral messages may be lost.
func (s *Session) signal(id uint64, b *wire.Signal) {
	is := classTyping
	live := b.Live != "" || b.ReadSeq > 0
	if live {
		is = classLive
	}
	if !s.allowSignal(is) {
		return
	}
	user, err := s.actingUser(b.ActAs)
	if err == nil {
		err = validateUser(user)
	}
	if err != nil {
		s.replyError(id, err)
		return
	}
	where, err := s.roomID("", b.Room)
	if err == nil {
		b.Live, err = s.cfg.Signals.clean(where.App, b.Live)
	}
	if err != nil {
		s.replyError(id, err)
		return
	}
	s.withSignalAccess(id, where, b, func(access Entry) {
		if b.Live != "" && s.cfg.CheckLive != nil {
			if err := s.cfg.CheckLive(where); err != nil {
				s.replyError(id, err)
				return
			}
		}
		about := Subject{App: where.App, Room: where.Room}
		line := &wire.Line{User: user}
		if !access.Muted {
			line.Content = b.Live
		}
		if access.Receipts {
			line.ReadSeq = b.ReadSeq
		}
		if b.ReadSeq == 0 { // a read receipt does not end typing
			s.cfg.Signals.typing(about, user, b.Typing && !access.Muted)
		}
		if line.Content != "" || line.ReadSeq > 0 {
			s.cfg.Signals.live(about, line)
		}
	})
}

// allowSignal reports whether the session may signal now.
func (s *Session) allowSignal(is class) bool {
	if s.signalLimiter == nil {
		s.signalLimiter = s.cfg.Limits.newSignalLimiter()
	}
	switch {
	case s.cfg.Signals == nil:
		return false
	case s.signalLimiter.AllowN(time.Now(), 1):
		return true
	}
	s.cfg.Signals.limited(is)
	return false
}

// validateUser checks a user ID, which has the same syntax as a room ID.
func validateUser(user string) error {
	if err := (room.ID{App: user, Room: user}).Validate(); err != nil {
		return refused(err)
	}
	return nil
}

// presence holds the state that a session reports for its user, and the users that it watches.
type presence struct {
	mu    sync.Mutex
	own   wire.State
	watch []string // sorted
}

// setPresence handles a Presence frame. Parts that exceed the node's capacity are not applied, and
// the client must retry.
func (s *Session) setPresence(id uint64, b *wire.Presence) {
	s.presence.mu.Lock()
	defer s.presence.mu.Unlock()
	err := s.validatePresence(b)
	if err == nil {
		err = s.may("Presence", room.ID{App: s.cfg.Peer.App}) // the token may have been refreshed meanwhile
	}
	if err != nil {
		s.replyError(id, err)
		return
	}
	app, x := s.cfg.Peer.App, s.cfg.Signals
	full := false
	if b.Own != s.presence.own {
		if full = !x.setUserState(Subject{App: app, User: s.cfg.Peer.User}, b.Own, s.presence.own); !full {
			s.presence.own = b.Own
		}
	}
	if !s.replaceWatches(s.watchable(b.Watch)) || full {
		s.replyError(id, errTooManySubjects(x.users.limit()))
		return
	}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Answer{Answer: &wire.Answer{}}})
}

// replaceWatches reports whether all users are watched now. s.presence.mu must be held.
func (s *Session) replaceWatches(users []string) (complete bool) {
	app, x, before := s.cfg.Peer.App, s.cfg.Signals, s.presence.watch
	users = slices.Compact(slices.Sorted(slices.Values(users)))
	for _, user := range before {
		if _, stays := slices.BinarySearch(users, user); !stays {
			x.unlisten(Subject{App: app, User: user}, listenerKey{session: s})
		}
	}
	s.presence.watch = make([]string, 0, len(users))
	for _, user := range users {
		if i, watched := slices.BinarySearch(before, user); watched {
			s.presence.watch = append(s.presence.watch, before[i])
		} else if about, ok := x.addListener(Subject{App: app, User: user}, listenerKey{session: s}); ok {
			s.presence.watch = append(s.presence.watch, about.User)
		}
	}
	return len(s.presence.watch) == len(users)
}

// errTooManySubjects is retryable, because capacity frees up as other clients leave.
func errTooManySubjects(limit int) error {
	e := wire.Errorf(wire.CodeTooMany, "too many watched users: this node has memory for at most %d, which its apps and users share", limit).After(capacityRetryDelay)
	e.Limit, e.Retryable = uint64(limit), true
	return e
}

// capacityRetryDelay is the retry_after when the node tracks too many rooms or users.
const capacityRetryDelay = time.Second

func (s *Session) validatePresence(b *wire.Presence) error {
	if s.cfg.Signals == nil {
		return wire.Errorf(wire.CodeUnsupported, "this node does not support signals")
	}
	if !s.allowSignal(classPresence) {
		return wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: at most %v signals per second", s.signalLimiter.Limit()).After(time.Second)
	}
	if len(b.Watch) > wire.Watches {
		e := wire.Errorf(wire.CodeTooMany, "a session can watch at most %d users", wire.Watches)
		e.Limit = wire.Watches
		return e
	}
	for _, user := range b.Watch {
		if err := validateUser(user); err != nil {
			return err
		}
	}
	return nil
}

// clearPresence withdraws the session's own state and ends its watches.
func (s *Session) clearPresence() {
	s.presence.mu.Lock()
	defer s.presence.mu.Unlock()
	app := s.cfg.Peer.App
	if s.presence.own != 0 {
		s.cfg.Signals.setUserState(Subject{App: app, User: s.cfg.Peer.User}, 0, s.presence.own) // cannot fail: the subject exists
	}
	s.replaceWatches(nil)
	s.presence.own, s.presence.watch = 0, nil
}

// aggregate handles an Aggregate frame from a child node.
func (s *Session) aggregate(a *wire.Aggregate) error {
	if len(a.Watched) > 0 {
		return s.renewWatches(a)
	}
	var err error
	if a.User == "" {
		_, err = s.roomID(a.App, a.Room)
	} else if err = validateUser(a.User); a.Room != "" {
		err = wire.Errorf(wire.CodeBadRequest, "an aggregate must name either a room or a user")
	}
	if err == nil && s.cfg.Signals != nil {
		s.cfg.Signals.receiveFromChild(s, a)
	}
	return err
}

func (s *Session) renewWatches(a *wire.Aggregate) error {
	if len(a.Watched) > maxRenewals {
		return wire.Errorf(wire.CodeTooMany, "an aggregate can renew at most %d users", maxRenewals)
	}
	for _, user := range a.Watched {
		if err := validateUser(user); err != nil {
			return err
		}
	}
	if s.cfg.Signals != nil {
		s.cfg.Signals.renew(s, a.App, a.Watched)
	}
	return nil
}

// listen registers a client's subscription for signals, if wanted. It reports whether that failed
// for lack of capacity.
func (s *Session) listen(c *cursor, wanted bool) (full bool) {
	if !wanted || s.cfg.Peer.Node != "" || s.cfg.Signals == nil {
		return false
	}
	s.mu.Lock()
	c.signals = !c.ended
	ended := c.ended
	s.mu.Unlock()
	if ended {
		return false
	}
	// Do not hold s.mu here, or a pump worker could wait behind every user of Signals.mu.
	full = !s.cfg.Signals.listen(c.subject(), listenerKey{s, c.follow})
	s.mu.Lock()
	ended = c.ended
	s.mu.Unlock()
	if ended { // drop may have run before the listener existed
		s.unlisten(c)
	}
	return full
}

// unlisten undoes listen.
func (s *Session) unlisten(c *cursor) { s.cfg.Signals.unlisten(c.subject(), listenerKey{s, c.follow}) }

func (c *cursor) subject() Subject { return Subject{App: c.topic.id.App, Room: c.topic.id.Room} }

// datagramBytes is the largest frame that is sent as a datagram: it fits any path.
const datagramBytes = 1100

// datagram sends a frame unreliably. It returns false if the peer has no datagrams, the frame is
// too large, or the previous one is still being sent. If sending fails, it falls back to offer.
// Typing is repeated and ephemeral messages may be lost, but counts are not repeated and must use
// the stream.
func (s *Session) datagram(frame []byte, maxBacklog int) bool {
	if s.cfg.Datagram == nil || len(frame) > datagramBytes || !s.datagrams.CompareAndSwap(false, true) {
		return false
	}
	frame = bytes.Clone(frame)
	go func() {
		defer s.datagrams.Store(false)
		if s.cfg.Datagram(frame) != nil {
			s.offer(frame, maxBacklog)
		}
	}()
	return true
}

// offer queues a frame unless more than maxBacklog bytes are already queued for the peer.
func (s *Session) offer(frame []byte, maxBacklog int) bool {
	return s.replies.Len() <= maxBacklog && s.replies.Push(frame) == nil
}

package client

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// Signals is a room's latest typing indicators and subscriber counts. See [WithSignals].
type Signals struct {
	// Typing lists some of the users who are typing, excluding the client's own. Others counts the
	// rest.
	Typing []string
	Others int
	// Sessions is the cluster-wide number of subscriptions to the room that requested signals, and
	// Users the number of their users. Users is an estimate once a node has more than 256.
	Sessions, Users int
	// Unheard reports that the node has no capacity for this subscription's signals. Neither
	// signals nor ephemeral messages arrive until the client resubscribes, as after a reconnect.
	Unheard bool
}

// FollowOption configures a subscription.
type FollowOption func(*Follow)

// WithSignals makes a subscription call each when the room's typing indicators or subscriber counts
// change, at most once per 250 ms. each must not block. It is never called concurrently, but may be
// called once more after Close.
func WithSignals(each func(Signals)) FollowOption {
	return func(f *Follow) { f.signals.each = each }
}

// typingTimeout is the time without an update after which typing indicators are cleared.
const typingTimeout = 10 * time.Second

// signals holds a Follow's signal callbacks and the last state passed to them.
type signals struct {
	each        func(Signals) // nil = not wanted
	live        func(Live)    // nil = not wanted
	mu          sync.Mutex    // held while each or live runs
	last        Signals
	typingTimer *time.Timer // calls expireTyping
}

func (s *signals) wanted() bool { return s.each != nil || s.live != nil }

// receiveSignals applies a Signals frame, unless a newer one came first. own is the client's user.
func (sub *subscription) receiveSignals(update *wire.Signals, own string) {
	f := sub.f
	s := &f.signals
	s.mu.Lock()
	defer s.mu.Unlock()
	if update.Edition < sub.edition {
		return
	}
	sub.edition = update.Edition
	sub.receiveEphemeral(update)
	typing := slices.DeleteFunc(update.Typing, func(user string) bool { return user == own })
	s.notify(Signals{Typing: typing, Others: int(update.Others), Sessions: int(update.Sessions), Users: int(update.Users)})
	if s.typingTimer != nil {
		s.typingTimer.Stop()
		s.typingTimer = nil
	}
	if len(typing) > 0 || update.Others > 0 {
		s.typingTimer = time.AfterFunc(typingTimeout, f.expireTyping)
	}
}

// expireTyping clears the typing indicators after typingTimeout.
func (f *Follow) expireTyping() {
	f.mu.Lock()
	over := f.err != nil
	f.mu.Unlock()
	if over {
		return
	}
	s := &f.signals
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.last
	now.Typing, now.Others = nil, 0
	s.notify(now)
}

// reportUnavailable notifies the callback that the node has no capacity for signals.
func (s *signals) reportUnavailable() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notify(Signals{Unheard: true})
}

func (s *signals) notify(now Signals) {
	same := slices.Equal(now.Typing, s.last.Typing) && now.Others == s.last.Others && now.Sessions == s.last.Sessions && now.Users == s.last.Users && now.Unheard == s.last.Unheard
	s.last = now
	if !same && s.each != nil {
		s.each(now)
	}
}

// signals dispatches a Signals, Pending or ListUpdate frame to its subscription and to the presence watchers.
func (l *link) signals(f *wire.Frame) {
	l.session.notifyBusy()
	if p := f.GetPending(); p != nil {
		switch s := l.sub(p.Follow); {
		case s == nil:
		case p.Early:
			s.receiveCopies(p)
		default:
			s.f.pending.receive(s, p)
		}
		return
	}
	if update := f.GetListUpdate(); update != nil {
		if s := l.sub(update.Follow); s != nil {
			s.listUpdate(update)
		}
		return
	}
	update := f.GetSignals()
	if update == nil {
		return
	}
	if len(update.States) > 0 {
		l.c.presence.states(update.States)
		l.c.ProfileCache().announce(update.States)
	}
	if s := l.sub(update.Follow); s != nil && s.f.signals.wanted() {
		s.receiveSignals(update, l.c.User()) // not l.welcome, which may still be on its way
	}
}

// readDatagrams begins to read datagrams, once; l is locked.
func (l *link) readDatagrams() {
	next := l.datagrams
	if next == nil {
		return
	}
	l.datagrams = nil
	l.c.spawn(func() {
		for {
			b, err := next(l.ctx)
			if err != nil {
				return
			}
			l.session.lastRead.setNow()
			f, err := wire.NewReader(bytes.NewReader(b), wire.ClientFrame).Frame()
			if err == nil {
				l.signals(f)
			}
		}
	})
}

// typing throttles the client's own typing signals.
type typing struct {
	mu     sync.Mutex
	sentAt map[string]time.Time // time of the last signal, by room
}

// maxTypingRooms limits the size of typing.sentAt.
const maxTypingRooms = 256

// Typing shows the user's typing indicator in a room. Call it at each keystroke: the client sends a
// signal only every 3 s. Delivery is best-effort, and the indicator expires after 6 s.
func (c *Client) Typing(room string) {
	now := time.Now()
	c.typing.mu.Lock()
	maps.DeleteFunc(c.typing.sentAt, func(_ string, at time.Time) bool { return now.Sub(at) >= wire.TypingAgain })
	_, recent := c.typing.sentAt[room]
	if !recent && len(c.typing.sentAt) < maxTypingRooms {
		if c.typing.sentAt == nil {
			c.typing.sentAt = map[string]time.Time{}
		}
		c.typing.sentAt[room] = now
	}
	c.typing.mu.Unlock()
	if !recent {
		c.signal(&wire.Signal{Room: room, Typing: true})
	}
}

// StopTyping clears the user's typing indicator in a room.
func (c *Client) StopTyping(room string) {
	c.typing.mu.Lock()
	delete(c.typing.sentAt, room)
	c.typing.mu.Unlock()
	c.signal(&wire.Signal{Room: room})
}

// signal sends a Signal frame. It returns false if there is no session or its send buffer is backed
// up.
func (c *Client) signal(signal *wire.Signal) bool {
	l := c.current()
	return l != nil && l.session.Offer(&wire.Frame{Body: &wire.Frame_Signal{Signal: signal}}, maxSignalBacklog)
}

// maxSignalBacklog is the most bytes that may wait before a signal is dropped.
const maxSignalBacklog = 16 << 10

// Offer sends a frame that has no response, or drops it if more than maxUnsent bytes are waiting to
// be written. It reports whether the frame was queued, and never blocks.
func (s *Session) Offer(f *wire.Frame, maxUnsent int) bool {
	if s.queue.Len() > maxUnsent || s.register(f, nil) != nil {
		return false
	}
	return s.push(f) == nil
}

// TypingAs is [Client.Typing] on behalf of another user, which the client's token must allow. It is
// not throttled: every call sends a signal.
func (c *Client) TypingAs(user, room string) {
	c.signal(&wire.Signal{Room: room, Typing: true, ActAs: user})
}

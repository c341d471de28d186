package relay

import (
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/wire"
)

// UserShares keeps one user from using up an app's quotas of sends and egress. Its methods must not
// block. The user "" is the app's backend.
type UserShares interface {
	// Count adds a user's attempted sends and received bytes.
	Count(user string, sends, bytes int)
	// Limits reports whether a user's sends must yield to those of others. If overEgress is not nil,
	// they are refused with it.
	Limits(user string) (yields bool, overEgress *wire.Error)
	// ReadLimit returns why a user's reads are refused, or nil. It is called for every write to a client.
	ReadLimit(user string) *wire.Error
}

func (a *Account) countUser(user string, sends, bytes int) {
	if a.Users != nil {
		a.Users.Count(user, sends, bytes)
	}
}

func (a *Account) limitsOf(user string) (yields bool, overEgress *wire.Error) {
	if a == nil || a.Users == nil {
		return false, nil
	}
	return a.Users.Limits(user)
}

func (a *Account) readLimitOf(user string) *wire.Error {
	if a == nil || a.Users == nil {
		return nil
	}
	return a.Users.ReadLimit(user)
}

// inReserve reports whether the next token of l is in the half of its burst that is kept for light senders.
func inReserve(l *rate.Limiter, now time.Time) bool {
	return l.TokensAt(now) < float64(l.Burst()/2+1)
}

// admitRead refuses a frame that asks for data while its user is over the egress quota.
func (s *Session) admitRead(f *wire.Frame) *wire.Error {
	switch f.Body.(type) {
	case *wire.Frame_Follow, *wire.Frame_History, *wire.Frame_Query, *wire.Frame_ReadStream:
		return s.cfg.Account.readLimitOf(s.cfg.Peer.Reader())
	}
	return nil
}

// errResubscribe ends a subscription of a user over the egress quota. After this code every client
// subscribes again from its position, and admitRead then makes it wait. A subscription that only
// paused would not notice that its user has lost access.
func errResubscribe(overEgress *wire.Error) error {
	return wire.Errorf(wire.CodeEpochChanged, "subscribe again: %s", overEgress.Message)
}

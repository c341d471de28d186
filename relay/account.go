package relay

import (
	"cmp"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An Account counts one app's usage on this node and enforces the app's send quota. It is safe for
// concurrent use. A session with a nil Account is neither metered nor subject to a quota.
type Account struct {
	// Users may be nil. Set it before the first use.
	Users UserShares

	attempted, messages, others, deliveries, bytes atomic.Uint64

	rate   atomic.Pointer[rate.Limiter] // limits sends; nil means unlimited
	closed atomic.Pointer[wire.Error]   // if set, sends are rejected with this error
}

// Used holds an app's usage counters, as returned by Account.Take.
type Used struct {
	// Wanted counts attempted sends. Sends counts those that succeeded, without duplicates, and
	// Messages those among them that are messages, as opposed to read marks, reactions and the like.
	Wanted, Sends, Messages uint64
	// Deliveries counts the events written to clients. Bytes is the size, before TLS, of those
	// events and of replies.
	Deliveries, Bytes uint64
}

// Take returns the usage since the previous call and resets the counters.
func (a *Account) Take() Used {
	messages := a.messages.Swap(0)
	return Used{
		Wanted: a.attempted.Swap(0), Sends: messages + a.others.Swap(0), Messages: messages,
		Deliveries: a.deliveries.Swap(0), Bytes: a.bytes.Swap(0),
	}
}

// Bound limits the app to perSecond sends per second on this node; 0 means unlimited. If closed is
// not nil, sends are rejected with that error, except for cleanup commands such as deleting a room
// or removing a member.
func (a *Account) Bound(perSecond float64, closed *wire.Error) {
	a.closed.Store(closed)
	is, burst := a.rate.Load(), max(1, int(perSecond))
	switch {
	case perSecond <= 0:
		a.rate.Store(nil)
	case is == nil:
		a.rate.Store(rate.NewLimiter(rate.Limit(perSecond), burst))
	default:
		is.SetLimit(rate.Limit(perSecond))
		is.SetBurst(burst)
	}
}

// quotaRetryDelay is the minimum retry delay for a send over the quota. The app loses no allowance
// in that time, and many clients that retried constantly would slow other apps.
const quotaRetryDelay = 500 * time.Millisecond

// Quota names, as reported in the Quota field of a wire.Error.
const (
	QuotaSends       = "sends"
	QuotaEgress      = "egress"
	QuotaStored      = "stored"
	QuotaConnections = "connections"
	QuotaFiles       = "files"     // total bytes of all files
	QuotaFileSize    = "file_size" // bytes of a single file
	QuotaTokens      = "tokens"    // model tokens per UTC day
)

// admit counts an attempted send and returns an error if it exceeds the app's quota. Only the rate
// limit applies to a cleanup command.
func (a *Account) admit(user string, now time.Time, cleanup bool) error {
	if a == nil {
		return nil
	}
	a.attempted.Add(1)
	a.countUser(user, 1, 0)
	yields, overEgress := a.limitsOf(user)
	if closed := cmp.Or(a.closed.Load(), overEgress); closed != nil && !cleanup {
		return closed
	}
	if l := a.rate.Load(); l != nil {
		if yields && inReserve(l, now) {
			return OverQuota(wire.CodeRateLimited, QuotaSends, uint64(max(1, l.Limit())), "all users share the app's quota of messages per second, and your share is used up").After(quotaRetryDelay)
		}
		if wait := takeToken(l, now); wait > 0 {
			return OverQuota(wire.CodeRateLimited, QuotaSends, uint64(max(1, l.Limit())), "the app exceeds %v messages per second on this node, which is the node's share of the app's quota", l.Limit()).After(max(wait, quotaRetryDelay))
		}
	}
	return nil
}

// isCleanup reports whether c frees storage or stops an abusive user. An app needs such commands
// most when it is over its quota.
func isCleanup(c *room.Command) bool {
	switch c.Kind {
	case room.Delete, room.Recall, room.Kick:
		return true
	case room.Ban, room.Mute, room.Set: // endlessly repeatable, so exempt only for backends
		return c.Rank == room.Owner && (c.Kind != room.Set || room.IsRule(c.Detail.Key) || c.Detail.Key == room.SettingHistory)
	}
	return false
}

// OverQuota returns the error for a request that exceeds an app's quota. The error carries the
// code, the quota's name and limit, and the formatted message.
func OverQuota(code, quota string, limit uint64, format string, args ...any) *wire.Error {
	e := wire.Errorf(code, format, args...)
	e.Quota, e.Limit = quota, limit
	return e
}

// countsAsMessage reports whether a command of this kind writes or schedules a message.
func countsAsMessage(k room.Kind) bool {
	return k == room.Message || k == room.Action || k == room.Later
}

// countCommitted counts a successful send.
func (a *Account) countCommitted(isMessage bool) {
	switch {
	case a == nil:
	case isMessage:
		a.messages.Add(1)
	default:
		a.others.Add(1)
	}
}

func (a *Account) delivered(user string, events, bytes int) {
	if a != nil {
		a.deliveries.Add(uint64(events))
		a.bytes.Add(uint64(bytes))
		a.countUser(user, 0, bytes)
	}
}

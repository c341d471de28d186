package relay

import (
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An Account counts what the clients of one app use at a node, and holds them to what they may.
// It is safe for concurrent use; nil is that of a peer for whom nothing counts.
type Account struct {
	wanted, sends, deliveries, bytes atomic.Uint64

	rate   atomic.Pointer[rate.Limiter] // of sends; nil = any
	closed atomic.Pointer[wire.Error]   // why nothing may be sent now
}

// Used is what was counted.
type Used struct {
	// Wanted are sends, Sends those of them that their rooms took.
	Wanted, Sends uint64
	// Deliveries are events written to clients, Bytes what these writes had, before TLS.
	Deliveries, Bytes uint64
}

// Take returns what was used since the last Take.
func (a *Account) Take() Used {
	return Used{a.wanted.Swap(0), a.sends.Swap(0), a.deliveries.Swap(0), a.bytes.Swap(0)}
}

// Bound sets how many sends the node takes in a second, and why it takes none at all; nil = it
// does. Without a rate, which is 0 then, it takes any.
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

// quotaPause is the least time after which a client may try again: what its app may send in that
// is not lost, and very many who try all the time would cost the others something.
const quotaPause = 500 * time.Millisecond

// The names of quotas.
const (
	QuotaSends       = "sends"
	QuotaEgress      = "egress"
	QuotaStored      = "stored"
	QuotaConnections = "connections"
	QuotaFiles       = "files"     // bytes in all
	QuotaFileSize    = "file_size" // bytes of one
	QuotaTokens      = "tokens"    // model tokens per UTC day
)

// admit counts a send, or says why the app may have none now. One that tidies is held to the rate alone.
func (a *Account) admit(now time.Time, tidies bool) error {
	if a == nil {
		return nil
	}
	a.wanted.Add(1)
	if closed := a.closed.Load(); closed != nil && !tidies {
		return closed
	}
	if l := a.rate.Load(); l != nil {
		if wait := spend(l, now); wait > 0 {
			return OverQuota(wire.CodeRateLimited, QuotaSends, uint64(max(1, l.Limit())), "the app exceeds %v messages per second on this node, which is the node's share of the app's quota", l.Limit()).After(max(wait, quotaPause))
		}
	}
	return nil
}

// tidies reports whether a command is one that an app needs most when it is beyond its quota: to make
// room, and to stop who has filled it.
func tidies(c *room.Command) bool {
	switch c.Kind {
	case room.Delete, room.Recall, room.Kick:
		return true
	case room.Ban, room.Mute, room.Set: // these can be repeated for ever, so they are for servers
		return c.Rank == room.Owner && (c.Kind != room.Set || room.IsRule(c.Detail.Key))
	}
	return false
}

// OverQuota refuses what an app may not have.
func OverQuota(code, quota string, limit uint64, format string, args ...any) *wire.Error {
	e := wire.Errorf(code, format, args...)
	e.Quota, e.Limit = quota, limit
	return e
}

// took counts a send that has its event.
func (a *Account) took() {
	if a != nil {
		a.sends.Add(1)
	}
}

func (a *Account) delivered(events, bytes int) {
	if a != nil {
		a.deliveries.Add(uint64(events))
		a.bytes.Add(uint64(bytes))
	}
}

package relay

import (
	"cmp"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/wire"
)

// Limits are the limits of one session. Zero fields get the production defaults for a client.
type Limits struct {
	// Follows limits concurrent room subscriptions (default wire.Follows).
	Follows int
	// InFlight bounds the unanswered sends (default wire.InFlight).
	InFlight int
	// SendsPerSecond and SendsBurst limit the rate of sends (default 20 and 100). A negative rate
	// means unlimited.
	SendsPerSecond float64
	SendsBurst     int
	// SignalsPerSecond and SignalsBurst limit the rate of signals (default 10 and 50). A negative
	// rate means unlimited.
	SignalsPerSecond float64
	SignalsBurst     int
	// UnsentBytes limits the replies queued for the peer (default wire.SessionUnsent).
	UnsentBytes int
	// WriteStall is how long a write may block before the session ends (default wire.WriteStall).
	WriteStall time.Duration
	// Asks limits the concurrent requests other than sends, such as history reads (default 16).
	Asks int
	// AsksPerSecond and AsksBurst limit a client's rate of requests other than sends (default 100
	// and 2,000, so that a reconnecting client can resubscribe to all its rooms at once). A
	// negative rate means unlimited.
	AsksPerSecond float64
	AsksBurst     int
}

func (l *Limits) setDefaults() {
	l.Follows = cmp.Or(l.Follows, wire.Follows)
	l.InFlight = cmp.Or(l.InFlight, wire.InFlight)
	l.SendsPerSecond = cmp.Or(l.SendsPerSecond, 20)
	l.SendsBurst = cmp.Or(l.SendsBurst, 100)
	l.SignalsPerSecond = cmp.Or(l.SignalsPerSecond, 10)
	l.SignalsBurst = cmp.Or(l.SignalsBurst, 50)
	l.UnsentBytes = cmp.Or(l.UnsentBytes, wire.SessionUnsent)
	l.WriteStall = cmp.Or(l.WriteStall, wire.WriteStall)
	l.Asks = cmp.Or(l.Asks, 16)
	l.AsksPerSecond = cmp.Or(l.AsksPerSecond, 100)
	l.AsksBurst = cmp.Or(l.AsksBurst, 2*wire.Follows)
}

// newSignalLimiter returns the rate limiter for a session's signals.
func (l *Limits) newSignalLimiter() *rate.Limiter {
	if l.SignalsPerSecond < 0 {
		return rate.NewLimiter(rate.Inf, 0)
	}
	return rate.NewLimiter(rate.Limit(l.SignalsPerSecond), l.SignalsBurst)
}

// sends enforces the order and limits of a session's sends. The session's lock guards it.
type sends struct {
	limiter *rate.Limiter // nil = none
	max     int
	open    int
	rooms   fences[string]
	// strict counts, per room, the in-flight sends that do not allow early acceptance.
	strict map[string]int
}

func (x *sends) init(l Limits) {
	x.max = l.InFlight
	if l.SendsPerSecond > 0 {
		x.limiter = rate.NewLimiter(rate.Limit(l.SendsPerSecond), l.SendsBurst)
	}
}

// admit checks a send before anything is queued for it, and returns the ack level to use.
//
// After a send to a room fails, the sends behind it must fail too, or they would overtake it. The
// sender then restarts with a higher attempt. For the same reason, a send cannot be accepted early
// while a strict send is in flight before it: that one may still fail.
//
// Imported history may span years, so it is exempt from the session's rate limit.
func (x *sends) admit(to string, attempt uint32, level wire.AckLevel, imported bool, now time.Time) (wire.AckLevel, error) {
	if x.rooms.refuses(to, uint64(attempt)) {
		return level, wire.Errorf(wire.CodeOutOfOrder, "an earlier send to %q failed", to)
	}
	delete(x.rooms, to) // a client sends its attempts in order
	if x.open >= x.max {
		return level, x.refuse(to, attempt, wire.Errorf(wire.CodeOverloaded, "too many sends in progress: %d", x.open).After(overloadRetryDelay))
	}
	if x.limiter != nil && !imported {
		if wait := takeToken(x.limiter, now); wait > 0 {
			return level, x.refuse(to, attempt, wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: at most %v sends per second", x.limiter.Limit()).After(wait))
		}
	}
	x.open++
	if level == wire.AckLevel_ACK_LEVEL_ACCEPTED && x.strict[to] > 0 {
		level = wire.AckLevel_ACK_LEVEL_COMMITTED
	}
	if level != wire.AckLevel_ACK_LEVEL_ACCEPTED {
		if x.strict == nil {
			x.strict = make(map[string]int)
		}
		x.strict[to]++
	}
	return level, nil
}

// refuse fences a room after a failure that the sender will retry.
func (x *sends) refuse(to string, attempt uint32, err error) error {
	if _, fenced := x.rooms[to]; fenced || len(x.rooms) < maxFences {
		x.rooms.failed(to, uint64(attempt))
	}
	return err
}

// complete records the result of an admitted send.
func (x *sends) complete(to string, attempt uint32, level wire.AckLevel, err error) {
	x.open--
	if level != wire.AckLevel_ACK_LEVEL_ACCEPTED {
		if x.strict[to]--; x.strict[to] == 0 {
			delete(x.strict, to)
		}
	}
	if err != nil && wire.AsError(err).Retryable {
		_ = x.refuse(to, attempt, err)
	}
}

// fences maps a room or group to the lowest attempt that may still be sent to it after a failure.
// The session's lock guards it.
type fences[K comparable] map[K]uint64

// failed blocks all further sends of this attempt.
func (f *fences[K]) failed(to K, attempt uint64) {
	if *f == nil {
		*f = make(fences[K])
	}
	(*f)[to] = max((*f)[to], attempt+1)
}

// refuses reports whether sends of this attempt are blocked.
func (f fences[K]) refuses(to K, attempt uint64) bool { return attempt < f[to] }

// maxFences limits the fenced rooms of a session. Beyond it, the sender must keep the order after a
// failure itself.
const maxFences = 1024

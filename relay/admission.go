package relay

import (
	"cmp"
	"crypto/rand"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/times"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// AdmissionConfig limits the combined sends of all clients of a node. Zero fields get the
// production defaults.
type AdmissionConfig struct {
	// InFlight limits the sends that await a response (default 16,384). While more than half of the
	// limit is in use, each app is restricted to its fair share.
	InFlight int
	// RoomPerSecond and RoomBurst limit the rate of sends to one room (default 500 and 2,000), except
	// imports. A negative rate means unlimited. While more than half of the burst is used, the sending users
	// share the rate equally.
	RoomPerSecond float64
	RoomBurst     int
}

// Admission is a node's admission control: it applies node-wide, per-app and per-room limits to
// sends that have passed their session's own limits. It is safe for concurrent use.
type Admission struct {
	cfg AdmissionConfig

	mu         sync.Mutex
	open       appBudget // in-flight sends
	shedAbove  int       // see Shed
	overStored uint64
	// admitted and refused count sends, the latter by code.
	admitted uint64
	refused  map[string]uint64
	ended    Ended
	acks     times.Counter
	// Per-room limiters, in two generations. When young is full it replaces old, so a room that was
	// idle for a whole generation starts again with a full burst.
	young, old map[room.ID]*roomRate
	last       time.Time // time of the latest admission decision
	// traces limits the traces that senders request, and samples those that the node adds.
	traces, samples *rate.Limiter
}

// tracesPerSecond and tracesBurst limit a node's traced sends. Each is recorded on every node and
// for every client that it reaches.
const (
	tracesPerSecond = 10
	tracesBurst     = 20
)

// A node traces a sample of the untraced messages, so that operators have traces to inspect when
// users report delays.
const (
	samplesPerSecond = 1
	samplesBurst     = 10
)

// trace returns the trace ID for c: the sender's own or, if sample is set, possibly a new one. Over
// the rate limit it returns "", and the send proceeds untraced.
func (a *Admission) trace(c *room.Command, sample bool) string {
	if c.Trace != "" {
		if a.traces.Allow() {
			return c.Trace
		}
		return ""
	}
	if !sample || c.Kind != room.Message || !a.samples.Allow() {
		return ""
	}
	id := make([]byte, room.TraceBytes)
	_, _ = rand.Read(id) // never fails
	return string(id)
}

// maxRateLimitedRooms is the size of one generation of per-room limiters.
const maxRateLimitedRooms = 16 << 10

// NewAdmission returns an Admission that enforces the limits in cfg.
func NewAdmission(cfg AdmissionConfig) *Admission {
	cfg.InFlight = cmp.Or(cfg.InFlight, 16<<10)
	cfg.RoomPerSecond = cmp.Or(cfg.RoomPerSecond, 500)
	cfg.RoomBurst = cmp.Or(cfg.RoomBurst, 2000)
	a := &Admission{cfg: cfg, traces: rate.NewLimiter(tracesPerSecond, tracesBurst), samples: rate.NewLimiter(samplesPerSecond, samplesBurst), young: make(map[room.ID]*roomRate), open: newAppBudget(cfg.InFlight), refused: make(map[string]uint64)}
	for _, code := range rejectionCodes {
		a.refused[code] = 0
	}
	return a
}

// rejectionCodes are the error codes that have their own counter. Others count as internal.
var rejectionCodes = []string{
	wire.CodeRateLimited, wire.CodeOverloaded, wire.CodeOutOfOrder, wire.CodeBadRequest, wire.CodeTooLarge, wire.CodeTooMany, wire.CodeForbidden, wire.CodeInternal,
}

// AdmissionStats count the sends of a node's clients since it started.
type AdmissionStats struct {
	// Open is the number of sends in flight now, and Apps the number of apps that they belong to.
	Open, Apps int
	// Admitted counts the sends forwarded to their rooms' leaders. Refused counts the others, by
	// error code.
	Admitted uint64
	Refused  map[string]uint64
	// OverStored counts the refusals by QuotaStored.
	OverStored uint64
	// Ended counts the admitted sends that have completed. Acks is the latency histogram of the
	// acknowledged ones.
	Ended Ended
	Acks  times.Times
}

// Ended counts completed sends by outcome. Acked sends succeeded, Refused sends were rejected by a
// rule of their room or app, and Failed sends met a transient error and must be resent.
type Ended struct{ Acked, Refused, Failed uint64 }

func (e *Ended) count(err error) {
	switch {
	case err == nil:
		e.Acked++
	case wire.AsError(err).HoldsUp():
		e.Failed++
	default:
		e.Refused++
	}
}

// Stats returns a snapshot of the send counters.
func (a *Admission) Stats() AdmissionStats {
	a.mu.Lock()
	defer a.mu.Unlock()
	return AdmissionStats{Open: a.open.held, Apps: len(a.open.by), Admitted: a.admitted, Refused: maps.Clone(a.refused), OverStored: a.overStored, Ended: a.ended, Acks: a.acks.Now()}
}

// Completed returns the number of admitted sends that have ended.
func (a *Admission) Completed() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ended.Acked + a.ended.Refused + a.ended.Failed
}

// Shed refuses sends as overloaded while the given number is in flight. 0 ends that.
func (a *Admission) Shed(inFlight int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shedAbove = inFlight
}

// refuse counts a send that was not admitted.
func (a *Admission) refuse(err error) {
	if a == nil {
		return // a node's session has no Admission
	}
	code := wire.AsError(err).Code
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, ok := a.refused[code]; !ok {
		code = wire.CodeInternal
	}
	a.refused[code]++
	if wire.AsError(err).Quota == QuotaStored {
		a.overStored++
	}
}

// admit counts a user's send to a room as in flight, or returns the limit that it exceeds.
func (a *Admission) admit(id room.ID, user string, now time.Time) error {
	return a.admitEvent(id, user, false, now)
}

// admitEvent is admit, but exempts imported history from the room's rate, at which a million messages would
// take over half an hour.
func (a *Admission) admitEvent(id room.ID, user string, imported bool, now time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Callers read the clock before they get the lock, so times can arrive out of order. A limiter
	// whose time goes backwards would grant the same interval twice.
	if now.Before(a.last) {
		now = a.last
	}
	a.last = now
	if a.open.full() {
		return wire.Errorf(wire.CodeOverloaded, "too many sends in progress on this node: %d", a.open.held).After(overloadRetryDelay)
	}
	if a.sheds(id.App) {
		return wire.Errorf(wire.CodeOverloaded, "this node is short of CPU, and has %d sends in progress", a.open.held).After(shedRetryDelay)
	}
	if a.open.over(id.App) {
		return wire.Errorf(wire.CodeOverloaded, "your app has %d sends in progress on this node, which is the limit for one app", a.open.by[id.App]).After(overloadRetryDelay)
	}
	if a.cfg.RoomPerSecond > 0 && !imported {
		if err := a.rate(id).admit(id, user, now); err != nil {
			return err
		}
	}
	a.open.take(id.App)
	a.admitted++
	return nil
}

// sheds spares the apps that have less than an equal share in flight. a.mu is held.
func (a *Admission) sheds(app string) bool {
	return a.shedAbove > 0 && a.open.held >= a.shedAbove && a.open.by[app]*len(a.open.by) >= a.shedAbove
}

// Admit applies the account's quota and the node's limits to a send that does not come from a
// session. If it returns no error, the caller must call settle once with the send's result.
func (a *Admission) Admit(account *Account, id room.ID, user string) (settle func(error), err error) {
	return a.admitOutside(account, id, user, false)
}

// AdmitMessage is Admit for a send that counts as a message; see [Used].
func (a *Admission) AdmitMessage(account *Account, id room.ID, user string) (settle func(error), err error) {
	return a.admitOutside(account, id, user, true)
}

func (a *Admission) admitOutside(account *Account, id room.ID, user string, isMessage bool) (_ func(error), err error) {
	now := time.Now()
	if err = account.admit(user, now, false); err == nil {
		err = a.admit(id, user, now)
	}
	if err != nil {
		a.refuse(err)
		return nil, err
	}
	return func(err error) {
		if err == nil {
			account.countCommitted(isMessage)
		}
		a.complete(id.App, now, err)
	}, nil
}

// complete records the result of a send that was admitted at the given time.
func (a *Admission) complete(app string, at time.Time, err error) {
	if err == nil {
		a.acks.Add(time.Since(at))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.open.release(app)
	a.ended.count(err)
}

func (a *Admission) rate(id room.ID) *roomRate {
	if l := a.young[id]; l != nil {
		return l
	}
	l := a.old[id]
	if l == nil {
		l = &roomRate{all: rate.NewLimiter(rate.Limit(a.cfg.RoomPerSecond), a.cfg.RoomBurst)}
	}
	if len(a.young) >= maxRateLimitedRooms {
		a.young, a.old = make(map[room.ID]*roomRate), a.young
	}
	a.young[id] = l
	return l
}

// takeToken takes one token from l and returns 0, or returns how long to wait for one.
func takeToken(l *rate.Limiter, now time.Time) time.Duration {
	if l.AllowN(now, 1) { // avoids allocating a reservation
		return 0
	}
	r := l.ReserveN(now, 1)
	defer r.CancelAt(now)
	return max(time.Nanosecond, r.DelayFrom(now))
}

// overloadRetryDelay is the retry_after of a request that exceeds an in-flight limit.
const overloadRetryDelay = 50 * time.Millisecond

// shedRetryDelay is the retry_after of a send that a node refuses for lack of CPU.
const shedRetryDelay = 500 * time.Millisecond

package usage

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxHeavyUsers limits each list of users in an app's demand.
	maxHeavyUsers = 8
	// maxDebtors limits an app's users with an egress debt. Further debt is the app's.
	maxDebtors = 256
	// negligibleShare divides a quota to give the use that is not worth looking up its account.
	negligibleShare = 4096
	// useShards spreads the counters over locks, because all writing goroutines update them.
	useShards = 16
	// authorGrace is how long events may follow once their author is refused. Later ones come from the
	// backend or a bot, which only the app's debt can stop.
	authorGrace = 2500 * time.Millisecond
	// siteAuthorGrace is authorGrace for the deliveries at a site. One report starts the debt, the next has
	// the events that were sent until then, and each applies until the following one.
	siteAuthorGrace = 3 * siteChangeInterval
)

// shares implements relay.UserShares for one app. Nodes report their heaviest users with their
// demand. Nobody is limited while the app is within its quota. Beyond it, the excess is charged to
// the users who dominate the demand, and only the rest to the app.
type shares struct {
	accountOf           func(user string) uint64
	hasSends, hasEgress atomic.Bool                  // the app has that quota
	limited             atomic.Pointer[limitedUsers] // nil if there are none
	debts               map[uint64]*debt             // by account; only Meter.Run uses it

	shards [useShards]struct {
		sync.Mutex
		used map[string]userUse // since the last sample
	}
}

var shardSeed = maphash.MakeSeed()

// userUse counts a user's sends, the bytes that the user received, and those of the user's events that anyone did.
type userUse struct{ sends, received, authored int }

// debt is the egress beyond the app's quota that one user has caused.
type debt struct {
	bytes    float64
	age      time.Duration
	asReader bool
}

// limitedUsers is keyed by account, and never modified.
type limitedUsers struct {
	senders          map[uint64]bool
	debtors, readers map[uint64]*wire.Error // the latter is a subset
}

// Count implements relay.UserShares.
func (s *shares) Count(user string, sends, bytes int) {
	if sends > 0 && s.hasSends.Load() || bytes > 0 && s.hasEgress.Load() {
		s.add(user, userUse{sends: sends, received: bytes})
	}
}

func (s *shares) add(user string, more userUse) {
	if isExempt(user) {
		return
	}
	shard := &s.shards[maphash.String(shardSeed, user)%useShards]
	shard.Lock()
	defer shard.Unlock()
	if shard.used == nil {
		shard.used = map[string]userUse{}
	}
	was := shard.used[user]
	shard.used[user] = userUse{was.sends + more.sends, was.received + more.received, was.authored + more.authored}
}

// Limits implements relay.UserShares.
func (s *shares) Limits(user string) (yields bool, overEgress *wire.Error) {
	l := s.limited.Load()
	if l == nil || isExempt(user) {
		return false, nil
	}
	account := s.accountOf(user)
	return l.senders[account], l.debtors[account]
}

// ReadLimit implements relay.UserShares.
func (s *shares) ReadLimit(user string) *wire.Error {
	l := s.limited.Load()
	if l == nil || len(l.readers) == 0 || isExempt(user) {
		return nil
	}
	return l.readers[s.accountOf(user)]
}

func (s *shares) follow(q directory.Quota) {
	s.hasSends.Store(q.Sends > 0)
	s.hasEgress.Store(q.Egress > 0)
}

// take returns the use since the previous call, by shard.
func (s *shares) take() (used [useShards]map[string]userUse) {
	for i := range s.shards {
		shard := &s.shards[i]
		shard.Lock()
		used[i], shard.used = shard.used, nil
		shard.Unlock()
	}
	return used
}

// rates returns the heaviest of the users who have used a noticeable part of a quota.
func (s *shares) rates(used [useShards]map[string]userUse, q directory.Quota, elapsed time.Duration) (senders, readers, authors peerop.UserRates) {
	senders, readers, authors = peerop.UserRates{}, peerop.UserRates{}, peerop.UserRates{}
	for _, shard := range used {
		for user, use := range shard {
			if uint64(use.sends)*negligibleShare <= q.Sends && uint64(max(use.received, use.authored))*negligibleShare <= q.Egress {
				continue
			}
			account := s.accountOf(user)
			senders[account] += float64(use.sends) / elapsed.Seconds()
			readers[account] += float64(use.received) / elapsed.Seconds()
			authors[account] += float64(use.authored) / elapsed.Seconds()
		}
	}
	noticeable := func(rates peerop.UserRates, quota uint64) peerop.UserRates {
		maps.DeleteFunc(rates, func(_ uint64, rate float64) bool { return quota == 0 || rate < float64(quota)/reportShare })
		return heaviest(rates)
	}
	return noticeable(senders, q.Sends), noticeable(readers, q.Egress), noticeable(authors, q.Egress)
}

// charge limits the users who take an app over a quota. It returns this node's and the total demand
// without what it has charged to them.
func (s *shares) charge(q directory.Quota, own, total peerop.Demand, elapsed time.Duration) (_, _ peerop.Demand) {
	l := &limitedUsers{senders: map[uint64]bool{}, debtors: map[uint64]*wire.Error{}, readers: map[uint64]*wire.Error{}}
	share := float64(q.Sends) / userShare
	for account, excess := range excessByUser(float64(q.Sends), total.Sends, total.Senders) {
		excess = min(excess, total.Senders[account]-share)
		own.Sends -= excess * own.Senders[account] / total.Senders[account]
		total.Sends -= excess
	}
	for account, rate := range total.Senders {
		if rate > share {
			l.senders[account] = true
		}
	}

	total.Egress = s.chargeEgress(float64(q.Egress), total, elapsed)
	for account, d := range s.debts {
		l.debtors[account] = relay.OverQuota(wire.CodeRateLimited, relay.QuotaEgress, q.Egress,
			"this user has used too much of the app's quota of %d bytes per second", q.Egress).After(egressRetryDelay(d.bytes, float64(q.Egress)))
		if d.asReader {
			l.readers[account] = l.debtors[account]
		}
	}
	if len(l.senders)+len(l.debtors) == 0 {
		l = nil
	}
	s.limited.Store(l)
	return own, total
}

// chargeEgress updates the debts, and returns the egress that is left for the app. Authors come
// first, or a flood of messages would stop its recipient.
func (s *shares) chargeEgress(limit float64, total peerop.Demand, elapsed time.Duration) float64 {
	if s.debts == nil || limit == 0 {
		s.debts = map[uint64]*debt{}
	}
	// Debtors repay from what the app leaves unused, and slowly even if that is nothing.
	repaid := max(limit-total.Egress, limit/userShare) * elapsed.Seconds() / float64(max(1, len(s.debts)))
	authors, siteAuthors := maps.Clone(total.Authors), maps.Clone(total.SiteAuthors)
	for account, d := range s.debts {
		if d.bytes, d.age = d.bytes-repaid, d.age+elapsed; d.bytes <= 0 {
			delete(s.debts, account)
		} else if d.age > authorGrace {
			delete(authors, account)
			if d.age > siteAuthorGrace {
				delete(siteAuthors, account)
			}
		}
	}
	charge := func(rates peerop.UserRates, asReader bool) {
		for account, excess := range excessByUser(limit, total.Egress, rates) {
			if s.debts[account] == nil && len(s.debts) < maxDebtors && excess >= 1 { // less is a rounding error
				s.debts[account] = new(debt)
			}
			if d := s.debts[account]; d != nil {
				d.bytes, d.asReader = d.bytes+excess*elapsed.Seconds(), d.asReader || asReader && excess >= 1
				total.Egress -= excess
			}
		}
	}
	charge(addRates(authors, siteAuthors, 1), false)
	charge(total.Readers, true)
	return total.Egress
}

// excessByUser assigns what a total exceeds a limit by to the heaviest users, as long as each causes
// more than a user's share of what is left.
func excessByUser(limit, total float64, rates peerop.UserRates) peerop.UserRates {
	excess := peerop.UserRates{}
	for _, account := range heaviestFirst(rates) {
		if limit == 0 || total <= limit || rates[account] <= total/userShare {
			break
		}
		excess[account] = min(rates[account], total-limit)
		total = max(limit, total-rates[account])
	}
	return excess
}

func heaviestFirst(rates peerop.UserRates) []uint64 {
	return slices.SortedFunc(maps.Keys(rates), func(a, b uint64) int { return cmp.Or(cmp.Compare(rates[b], rates[a]), cmp.Compare(a, b)) })
}

// heaviest removes all but the maxHeavyUsers highest rates. It returns nil for none.
func heaviest(rates peerop.UserRates) peerop.UserRates {
	if len(rates) == 0 {
		return nil
	}
	for _, account := range heaviestFirst(rates)[min(len(rates), maxHeavyUsers):] {
		delete(rates, account)
	}
	return rates
}

// addRates adds more, multiplied by a factor, to sum, which may be nil.
func addRates(sum, more peerop.UserRates, factor float64) peerop.UserRates {
	if sum == nil && len(more) > 0 {
		sum = peerop.UserRates{}
	}
	for account, rate := range more {
		sum[account] += rate * factor
	}
	return sum
}

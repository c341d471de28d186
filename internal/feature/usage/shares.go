package usage

import (
	"cmp"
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
	// maxHeavyUsers limits the senders, and the readers, in an app's demand.
	maxHeavyUsers = 8
	// maxDebtors limits an app's users with an egress debt. Further debt is the app's.
	maxDebtors = 256
	// negligibleShare divides a quota to give the use that is not worth looking up its account.
	negligibleShare = 4096
)

// shares implements relay.UserShares for one app. Nodes report their heaviest users with their
// demand. Nobody is limited while the app is within its quota. Beyond it, the excess is charged to
// the users who dominate the demand, and only the rest to the app.
type shares struct {
	accountOf func(user string) uint64
	enabled   atomic.Bool                  // the app has a quota of sends or egress
	limited   atomic.Pointer[limitedUsers] // nil if there are none
	debts     map[uint64]float64           // bytes by account; only Meter.Run uses it

	mu   sync.Mutex
	used map[string]userUse // since the last sample
}

type userUse struct{ sends, bytes int }

// limitedUsers is keyed by account, and never modified.
type limitedUsers struct {
	senders map[uint64]bool
	readers map[uint64]*wire.Error
}

// Count implements relay.UserShares.
func (s *shares) Count(user string, sends, bytes int) {
	if !s.enabled.Load() || isExempt(user) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used == nil {
		s.used = map[string]userUse{}
	}
	was := s.used[user]
	s.used[user] = userUse{was.sends + sends, was.bytes + bytes}
}

// Limits implements relay.UserShares.
func (s *shares) Limits(user string) (yields bool, overEgress *wire.Error) {
	l := s.limited.Load()
	if l == nil || isExempt(user) {
		return false, nil
	}
	account := s.accountOf(user)
	return l.senders[account], l.readers[account]
}

func (s *shares) follow(q directory.Quota) { s.enabled.Store(q.Sends > 0 || q.Egress > 0) }

// take returns the use since the previous call.
func (s *shares) take() map[string]userUse {
	s.mu.Lock()
	defer s.mu.Unlock()
	used := s.used
	s.used = nil
	return used
}

// rates returns the heaviest of the users who have used a noticeable part of a quota.
func (s *shares) rates(used map[string]userUse, q directory.Quota, elapsed time.Duration) (senders, readers peerop.UserRates) {
	senders, readers = peerop.UserRates{}, peerop.UserRates{}
	for user, use := range used {
		if uint64(use.sends)*negligibleShare <= q.Sends && (q.Egress == 0 || uint64(use.bytes)*negligibleShare < q.Egress) {
			continue
		}
		account := s.accountOf(user)
		senders[account] += float64(use.sends) / elapsed.Seconds()
		readers[account] += float64(use.bytes) / elapsed.Seconds()
	}
	noticeable := func(rates peerop.UserRates, quota uint64) peerop.UserRates {
		maps.DeleteFunc(rates, func(_ uint64, rate float64) bool { return quota == 0 || rate < float64(quota)/reportShare })
		return heaviest(rates)
	}
	return noticeable(senders, q.Sends), noticeable(readers, q.Egress)
}

// charge limits the users who take an app over a quota. It returns this node's and the total demand
// without what it has charged to them.
func (s *shares) charge(q directory.Quota, own, total peerop.Demand, elapsed time.Duration) (_, _ peerop.Demand) {
	l := &limitedUsers{senders: map[uint64]bool{}, readers: map[uint64]*wire.Error{}}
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

	limit := float64(q.Egress)
	if s.debts == nil || limit == 0 {
		s.debts = map[uint64]float64{}
	}
	// Debtors repay from what the app leaves unused, and slowly even if that is nothing.
	repaid := max(limit-total.Egress, limit/userShare) * elapsed.Seconds() / float64(max(1, len(s.debts)))
	for account := range s.debts {
		if s.debts[account] -= repaid; s.debts[account] <= 0 {
			delete(s.debts, account)
		}
	}
	for account, excess := range excessByUser(limit, total.Egress, total.Readers) {
		if s.debts[account] > 0 || len(s.debts) < maxDebtors {
			s.debts[account] += excess * elapsed.Seconds()
			total.Egress -= excess
		}
	}
	for account, debt := range s.debts {
		l.readers[account] = relay.OverQuota(wire.CodeRateLimited, relay.QuotaEgress, q.Egress,
			"this user has received too much of the app's quota of %d bytes per second", q.Egress).After(egressRetryDelay(debt, limit))
	}
	if len(l.senders)+len(l.readers) == 0 {
		l = nil
	}
	s.limited.Store(l)
	return own, total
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

package turnrelay

import (
	"hash/maphash"
	"net/netip"
	"time"
)

const (
	// replyAllowance is the bytes per second by which the replies to an unverified address may
	// exceed its requests, and replyBurst is how much of that can accumulate. Some is needed,
	// because a browser's first request is shorter than any challenge.
	replyAllowance, replyBurst = 512, 8192
	// replyBuckets is the number of accounts that all addresses share.
	replyBuckets = 256
)

// replyBudget keeps the relay from amplifying traffic toward a forged UDP source address. Unanswered
// requests also pay for replies, so a client that shares its account with a flood still gets one
// by retransmitting.
type replyBudget struct {
	seed     maphash.Seed
	accounts [replyBuckets]struct {
		debt    float64 // bytes
		updated time.Time
	}
}

// allow reports whether a request may get its reply, given both sizes.
func (b *replyBudget) allow(to netip.AddrPort, request, reply int) bool {
	a, now := &b.accounts[maphash.Comparable(b.seed, network(to))%replyBuckets], time.Now()
	a.debt, a.updated = max(0, a.debt-float64(request)-now.Sub(a.updated).Seconds()*replyAllowance), now
	if a.debt+float64(reply) > replyBurst {
		return false
	}
	a.debt += float64(reply)
	return true
}

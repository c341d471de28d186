package relay

import (
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// roomRate limits the sends to one room. While more than half of the burst is used, each second's
// senders get equal shares of the rate, so that one user's many sessions cannot starve others.
type roomRate struct {
	all *rate.Limiter
	// sent counts each user's admitted sends in the window that began at second, and is nil without
	// contention. before is the number of users in the previous window.
	second time.Time
	sent   map[string]int
	before int
}

func (r *roomRate) admit(id room.ID, user string, now time.Time) error {
	scarce := r.all.TokensAt(now) < float64(r.all.Burst())/2
	if scarce {
		if wait := r.over(user, now); wait > 0 {
			return wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: all users share %v sends per second to room %q, and your share is used up", r.all.Limit(), id.Room).After(wait)
		}
	}
	if wait := takeToken(r.all, now); wait > 0 {
		return wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: at most %v sends per second to room %q", r.all.Limit(), id.Room).After(wait)
	}
	if scarce {
		r.sent[user]++
	} else {
		r.sent, r.before = nil, 0
	}
	return nil
}

// over returns the retry delay for a user who has used up this second's share, or else 0.
func (r *roomRate) over(user string, now time.Time) time.Duration {
	if age := now.Sub(r.second); r.sent == nil || age >= time.Second {
		r.before = len(r.sent)
		r.second, r.sent = now, map[string]int{}
	}
	users := len(r.sent)
	if r.sent[user] == 0 {
		users++
	}
	if r.sent[user] < max(1, int(r.all.Limit())/max(users, r.before)) {
		return 0
	}
	return max(time.Millisecond, r.second.Add(time.Second).Sub(now))
}

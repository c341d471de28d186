package retention

import (
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// minCheckedAge is the age from which a pending send is checked against the erasure log. Sends
	// that only wait for an election are not delayed.
	minCheckedAge = 5 * time.Second
	// erasureLogGrace is the time that the other links get to come up, once a room is reachable.
	erasureLogGrace = 3 * time.Second
	// rejectionLife is how long the node remembers that it rejected the send of an erased user.
	rejectionLife = 24 * time.Hour
)

// recentErasures remembers whose pending sends were rejected. The zero value is empty.
type recentErasures struct {
	mu sync.Mutex
	// rejected is when a pending send of an erased user was last rejected.
	rejected map[appUser]time.Time
}

type appUser struct{ app, user string }

// noteRejection records that a user's pending send is rejected now.
func (r *recentErasures) noteRejection(u appUser) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rejected == nil {
		r.rejected = map[appUser]time.Time{}
	}
	maps.DeleteFunc(r.rejected, func(_ appUser, at time.Time) bool { return time.Since(at) >= rejectionLife })
	r.rejected[u] = time.Now()
}

// queuedAtRejection reports whether a send was already queued when another of its user was rejected.
func (r *recentErasures) queuedAtRejection(u appUser, accepted time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rejected[u].After(accepted)
}

func errErased(user string) error {
	return wire.Errorf(wire.CodeRejected, "user %q was erased while the message was pending", user).
		WithReason(wire.ReasonDropped)
}

// checkPending rejects a stored send whose user was erased after this node accepted it, and the
// sends that the user has queued since. The node accepted those without knowing of the erasure, and
// they would overtake a retry of the first. A send that a site has listed is judged by its token instead.
func (s *Service) checkPending(c room.Command, accepted time.Time) error {
	sender := appUser{c.ID.App, c.User}
	since, listed := s.site.issued(&c)
	if !listed || since.After(accepted) {
		since = accepted
	}
	suspect := s.recent.queuedAtRejection(sender, accepted)
	if suspect && !listed {
		return errErased(c.User)
	}
	if !suspect && time.Since(accepted) < minCheckedAge {
		return nil
	}
	erased, ok := s.log.Cached(c.ID.App, since)
	if !ok {
		ctx := s.cfg.Tasks.Context()
		_, err := s.cfg.Router.Read(ctx, c.ID, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
		if err != nil && wire.AsError(err).Retryable {
			return wire.Errorf(wire.CodeStale, "room %q is still unreachable: %v", c.ID.Room, err)
		}
		if erased, err = s.log.Since(ctx, c.ID.App, since); err != nil && wire.AsError(err).Retryable {
			backoff.Sleep(ctx, erasureLogGrace)
			erased, err = s.log.Since(ctx, c.ID.App, since)
		}
		// The rooms of a site or region must work while it is cut off. Otherwise the send can wait.
		log := room.ID{App: c.ID.App, Room: room.ErasedRoom}
		if err != nil && wire.AsError(err).Retryable && !s.cfg.Router.RoomCutOff(log) {
			return wire.Errorf(wire.CodeStale, "cannot read the erasure log of app %q: %v", c.ID.App, err)
		}
		if err != nil {
			s.cfg.Log.Warn("cannot read the erasure log; committing pending sends unchecked", "app", c.ID.App, "err", err)
		}
		s.log.Cache(c.ID.App, since, erased)
	}
	if at, ok := erased[c.User]; ok && at >= since.UnixMilli() {
		s.recent.noteRejection(sender)
		return errErased(c.User)
	}
	return nil
}

package retention

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// minCheckedAge is the age from which a pending send is checked against the erasure log. Sends
	// that only wait for an election are not delayed.
	minCheckedAge = 5 * time.Second
	// erasureLogLife is how long one read of the erasure log is used.
	erasureLogLife = 5 * time.Second
	// erasureLogGrace is the time that the other links get to come up, once a room is reachable.
	erasureLogGrace = 3 * time.Second
	// rejectionLife is how long the node remembers that it rejected the send of an erased user.
	rejectionLife = 24 * time.Hour
)

// recentErasures caches the ends of the apps' erasure logs. The zero value is empty.
type recentErasures struct {
	mu   sync.Mutex
	apps map[string]erasureLogTail
	// rejected is when a pending send of an erased user was last rejected.
	rejected map[appUser]time.Time
}

type appUser struct{ app, user string }

type erasureLogTail struct {
	erased      room.Erased
	since, read time.Time
}

func (r *recentErasures) get(app string, since time.Time) (room.Erased, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tail, ok := r.apps[app]
	return tail.erased, ok && !tail.since.After(since) && time.Since(tail.read) < erasureLogLife
}

func (r *recentErasures) put(app string, since time.Time, erased room.Erased) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.apps == nil {
		r.apps = map[string]erasureLogTail{}
	}
	maps.DeleteFunc(r.apps, func(_ string, tail erasureLogTail) bool { return time.Since(tail.read) >= erasureLogLife })
	r.apps[app] = erasureLogTail{erased, since, time.Now()}
}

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
	return wire.Errorf(wire.CodeRejected, "user %q was erased while the message was pending", user)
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
	erased, ok := s.recent.get(c.ID.App, since)
	if !ok {
		ctx := s.cfg.Tasks.Context()
		_, err := s.cfg.Router.Read(ctx, c.ID, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
		if err != nil && wire.AsError(err).Retryable {
			return wire.Errorf(wire.CodeStale, "room %q is still unreachable: %v", c.ID.Room, err)
		}
		if erased, err = s.erasedSince(ctx, c.ID.App, since); err != nil && wire.AsError(err).Retryable {
			backoff.Sleep(ctx, erasureLogGrace)
			erased, err = s.erasedSince(ctx, c.ID.App, since)
		}
		if err != nil { // a site's own rooms must not depend on its uplink
			s.cfg.Log.Warn("cannot read the erasure log; committing pending sends unchecked", "app", c.ID.App, "err", err)
		}
		s.recent.put(c.ID.App, since, erased)
	}
	if at, ok := erased[c.User]; ok && at >= since.UnixMilli() {
		s.recent.noteRejection(sender)
		return errErased(c.User)
	}
	return nil
}

// ErasedAfter reports whether a user is known to have been erased at or after a time.
func (s *Service) ErasedAfter(ctx context.Context, app, user string, since time.Time) bool {
	erased, ok := s.uploaders.get(app, since)
	if !ok && !s.cfg.Router.RoomCutOff(room.ID{App: app, Room: room.ErasedRoom}) {
		var err error
		if erased, err = s.erasedSince(ctx, app, since); err == nil {
			s.uploaders.put(app, since, erased)
		}
	}
	at, found := erased[user]
	return found && at >= since.UnixMilli()
}

// erasedSince reads an app's erasure log from a time on.
func (s *Service) erasedSince(ctx context.Context, app string, since time.Time) (room.Erased, error) {
	erased := room.Erased{}
	return erased, s.eachEventSince(ctx, room.ID{App: app, Room: room.ErasedRoom}, since.UnixMilli(), func(e *room.Event) error {
		erasurelog.Note(erased, e)
		return nil
	})
}

// eachEventSince visits a room's events from a time on, in Unix milliseconds.
func (s *Service) eachEventSince(ctx context.Context, id room.ID, since int64, visit func(*room.Event) error) error {
	for h := (&wire.History{FromMs: since, Linearizable: true}); ; {
		page, err := s.cfg.Router.Read(ctx, id, h, s.cfg.Cluster.PageBytes(wire.PageBytes))
		for _, e := range page.GetEvents() {
			if err := visit(new(e.Room())); err != nil {
				return err
			}
			h.FromMs, h.AfterSeq = 0, e.Seq
		}
		if !page.GetHasMore() {
			return err
		}
	}
}

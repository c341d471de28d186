package profile

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxQueuedClaims limits the users of one app whose claims wait on a node, and
	// maxAllQueuedClaims those of all apps. Claims beyond that wait for the user's next token.
	maxQueuedClaims    = 4096
	maxAllQueuedClaims = 4 * maxQueuedClaims
	// maxClaimWorkers limits the users of one app whose claims a node stores at once.
	maxClaimWorkers = 16
	// claimAttempts is how often storing them is tried, claimRetryDelay apart.
	claimAttempts   = 4
	claimRetryDelay = time.Second
	// maxErasurePages limits the pages of an app's erasure log that are read for one token.
	maxErasurePages = 50
)

// claimQueues holds the claims that wait to be stored. Each app has its own workers, so an app
// whose groups are down delays no other.
type claimQueues struct {
	mu     sync.Mutex
	apps   map[string]*claimQueue
	queued int
}

type claimQueue struct {
	order   []string // users
	claims  map[string]claims
	workers int
}

// add queues claims, and reports whether the caller must start a worker.
func (q *claimQueues) add(app, user string, c claims) (start bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.apps[app]
	if queue == nil {
		queue = &claimQueue{claims: map[string]claims{}}
	}
	if waiting, ok := queue.claims[user]; ok {
		waiting.merge(c)
		queue.claims[user] = waiting
		return false
	}
	if len(queue.order) >= maxQueuedClaims || q.queued >= maxAllQueuedClaims {
		return false
	}
	if q.apps == nil {
		q.apps = map[string]*claimQueue{}
	}
	q.apps[app], queue.claims[user], queue.order = queue, c, append(queue.order, user)
	q.queued++
	if queue.workers == maxClaimWorkers {
		return false
	}
	queue.workers++
	return true
}

// next returns a worker's next job. If there is none, the worker must end.
func (q *claimQueues) next(app string) (user string, c claims, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.apps[app]
	if len(queue.order) == 0 {
		if queue.workers--; queue.workers == 0 {
			delete(q.apps, app)
		}
		return "", c, false
	}
	user, queue.order = queue.order[0], queue.order[1:]
	c = queue.claims[user]
	delete(queue.claims, user)
	q.queued--
	return user, c, true
}

// endApp discards the waiting claims of a deleted app.
func (q *claimQueues) endApp(app string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if queue := q.apps[app]; queue != nil {
		q.queued -= len(queue.order)
		queue.order = nil
		clear(queue.claims)
	}
}

// TakeClaims is edge.Config.OnProfileClaims. It copies a token's claims into the user's profile
// in the background, and ignores invalid ones.
func (s *Service) TakeClaims(id edge.Identity, token edge.ProfileClaims) {
	app, _ := s.cfg.Cluster.State().App(id.App)
	if isBackend(id) || id.Lacks&grant.Send != 0 || app.IgnoreProfileClaims || !s.cfg.Cluster.Supports(directory.LevelConsumers) {
		return
	}
	c := claims{Issued: token.Issued.UnixMilli()}
	if name := trimName(token.Name); checkName(name) == nil {
		c.Name = name
	}
	if checkAvatarURL(token.Picture) == nil {
		c.Picture = token.Picture
	}
	if c.Name+c.Picture != "" && s.claims.add(id.App, id.User, c) {
		s.cfg.Tasks.Go(func() { s.workOnClaims(s.cfg.Tasks.Context(), id.App) })
	}
}

func (s *Service) workOnClaims(ctx context.Context, app string) {
	for user, c, ok := s.claims.next(app); ok; user, c, ok = s.claims.next(app) {
		ctx, cancel := s.cfg.Cluster.WithApp(ctx, app)
		for attempt := 1; ctx.Err() == nil; attempt++ {
			err := s.storeClaims(ctx, app, user, c)
			if err == nil {
				break
			}
			if attempt == claimAttempts || !wire.AsError(interrupted(err)).Retryable {
				s.cfg.Log.Debug("cannot store the profile claims of a token", "app", app, "code", wire.AsError(err).Code)
				break
			}
			backoff.Sleep(ctx, claimRetryDelay)
		}
		cancel()
	}
}

// storeClaims stores a token's claims. If the profile already has them, which is the usual case,
// it costs one read from the nearest replica.
func (s *Service) storeClaims(ctx context.Context, app, user string, c claims) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	rt := s.cfg.Router
	records, err := rt.Records(ctx, app, user, room.RecordProfile, profileRecord, false)
	if len(records) > 0 {
		stored, err := parseRecord(records[0].Content)
		before := stored.Claims
		if stored.Claims.merge(c); err != nil || stored.Claims == before {
			return err
		}
	}
	if s.cfg.Local.Allows(app, user) && (rt.RoomCutOff(inboxOf(app, user)) || rt.RoomCutOff(room.ID{App: app, Room: room.ErasedRoom})) {
		_, err = s.enqueue(ctx, app, user, change{Claims: c})
	} else if err == nil {
		err = s.commitUnlessErased(ctx, app, user, change{Claims: c})
	}
	return err
}

// erasedSince reports whether a user may have been erased after a token was issued, in Unix ms.
func (s *Service) erasedSince(ctx context.Context, app, user string, issued int64) (bool, error) {
	since := issued - wire.ClockSkew.Milliseconds() // the issuer's clock may be ahead
	h := &wire.History{FromMs: max(since, 1), Linearizable: true}
	for range maxErasurePages {
		page, err := s.cfg.Router.Read(ctx, room.ID{App: app, Room: room.ErasedRoom}, h, wire.PageBytes)
		if err != nil {
			return false, err
		}
		for _, e := range page.Events {
			if e.Kind <= wire.Kind_KIND_MESSAGE && e.Type == user && erasurelog.Time(new(e.Room())) >= since {
				return true, nil
			}
		}
		if !page.HasMore || len(page.Events) == 0 {
			return false, nil
		}
		h = &wire.History{AfterSeq: page.Events[len(page.Events)-1].Seq, Linearizable: true}
	}
	return false, wire.Errorf(wire.CodeTooMany, "the app has erased too many users and rooms since the token was issued")
}

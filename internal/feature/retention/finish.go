package retention

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A consumer of each app's erasure log finishes the erasures that have no record of their end. Its
// offset stays before the oldest of them, so the log's next leader continues. It erases only up to
// the recorded time, because the ID may have a new user by then.

const (
	finishConsumer = "erasures"
	// maxConcurrentFinishes limits the apps for which a node finishes erasures at once.
	maxConcurrentFinishes = 2
	// maxUnfinished limits an app's unfinished erasures in memory. Later ones wait in the log.
	maxUnfinished = 100_000
	// finishDelay is the time that the caller of an erasure gets to finish it.
	finishDelay = time.Minute
	// finishInterval is how often the node looks, without traffic, whether a missing group is back.
	finishInterval = 3 * time.Second
	// maxFinishRetryDelay is the longest pause after failures. Each attempt reads a whole group.
	maxFinishRetryDelay = time.Hour
	// finishStepTimeout limits one step in a group, which covers at least one room.
	finishStepTimeout = 10 * time.Minute
	// maxFinishPasses limits the passes over all groups. Later passes find the rooms and copies that
	// were on their way from one group to another.
	maxFinishPasses = 3
)

// unfinishedErasures is the consumer's state of a log.
type unfinishedErasures struct {
	read  uint64 // the last seq
	users map[string]*unfinished
}

type unfinished struct {
	seq      uint64 // of the first record
	until    int64
	due      time.Time
	failures int
	passes   int
	groups   []uint32 // those that the current pass has yet to cover
	repeat   bool     // another pass must follow
}

func (u *unfinishedErasures) add(e *room.Event) {
	r, ok := erasurelog.Parse(e)
	if !ok || room.OfMesh(r.User) {
		return
	}
	earlier := u.users[r.User]
	if r.Kind == erasurelog.Finished {
		if earlier != nil && earlier.until <= r.Until {
			delete(u.users, r.User)
		}
		return
	}
	job := &unfinished{seq: e.Seq, until: r.Until, repeat: true}
	if earlier != nil {
		job.seq, job.until = earlier.seq, max(earlier.until, r.Until)
	}
	if r.Kind == erasurelog.Begun {
		job.due = time.Now().Add(finishDelay)
	}
	u.users[r.User] = job
}

// finishErasures is the consumer.
func (s *Service) finishErasures(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	if r.ID.Room != room.ErasedRoom {
		return consumer.Result{Delivered: r.Head}, nil
	}
	u, _ := (*state).(*unfinishedErasures)
	if u == nil {
		u = &unfinishedErasures{read: r.After, users: map[string]*unfinished{}}
		*state = u
	}
	if err := s.readUnfinished(r, u); err != nil {
		return consumer.Result{}, err
	}
	result, yield := consumer.Result{Delivered: min(u.read, r.Head)}, time.Now().Add(stepDuration)
	for user, job := range u.users {
		if now := time.Now(); now.Before(yield) && !now.Before(job.due) && s.advance(ctx, r.ID.App, user, job) {
			delete(u.users, user)
		} else {
			result.Delivered = min(result.Delivered, job.seq-1)
		}
	}
	if result.Delivered < r.Head {
		result.RetryAt = time.Now().Add(finishInterval)
	}
	return result, nil
}

func (s *Service) readUnfinished(r consumer.Range, u *unfinishedErasures) error {
	for len(u.users) < maxUnfinished {
		var page [][]byte
		err := s.cfg.Replicas.Read(r.Group, func(store consensus.Reader) { page = room.Read(store, r.ID, u.read, erasuresPageSize, wire.PageBytes) })
		if err != nil || len(page) == 0 {
			return err
		}
		for _, encoded := range page {
			e, err := replica.DecodeEvent(encoded)
			if err != nil {
				return err
			}
			u.add(&e)
			u.read = e.Seq
		}
	}
	return nil
}

// advance continues an erasure in the reachable groups, and reports whether it has ended.
func (s *Service) advance(ctx context.Context, app, user string, job *unfinished) bool {
	if len(job.groups) == 0 && job.repeat {
		job.groups, job.repeat = s.cfg.Cluster.GroupsOf(app), false
		job.passes++
	}
	var failure error
	job.groups = slices.DeleteFunc(job.groups, func(group uint32) bool {
		if _, exists := s.cfg.Cluster.State().Group(group); !exists || !s.cfg.Cluster.State().GroupHolds(group, app) {
			return true
		}
		if s.cfg.Router.NeededGroupCutOff(group) {
			return false
		}
		found, err := s.finishGroup(ctx, admin.EraseUserArgs{App: app, User: user, Group: group, Until: job.until})
		if job.repeat = job.repeat || found && job.passes < maxFinishPasses; err != nil {
			failure = err
		}
		return err == nil
	})
	job.repeat = job.repeat || len(job.groups) > 0 && job.passes == 1
	if len(job.groups) == 0 && !job.repeat {
		end := erasurelog.Record{Kind: erasurelog.Finished, User: user, Until: job.until}
		if _, failure = s.appendRecord(ctx, app, rand.Text(), end); failure == nil {
			s.cfg.Log.Info("audit: finished an erasure", "app", app, "user", user)
			return true
		}
	}
	if failure != nil && ctx.Err() == nil {
		job.failures++
		job.due = time.Now().Add(consumer.RetryDelay(finishInterval, maxFinishRetryDelay, job.failures))
		s.cfg.Log.Info("cannot finish an erasure yet; retrying", "app", app, "groups", job.groups, "err", failure)
	}
	return false
}

// finishGroup erases a user from all rooms of a group, and reports whether there was anything.
func (s *Service) finishGroup(ctx context.Context, args admin.EraseUserArgs) (found bool, incomplete error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, finishStepTimeout)
		step, err := query.CallLeader(attempt, s.cfg.Registry, args.Group, peerop.EraseUser, args)
		cancel()
		if found = found || step.Ranges+step.Rooms > 0; err != nil {
			return found, err
		}
		if n := len(step.Moving) + len(step.Shown) + len(step.Leaving); n > 0 {
			incomplete = wire.Errorf(wire.CodeUnavailable, "%d rooms wait for a move or for inboxes", n)
		}
		if args.After = step.After; args.After == "" {
			return found, incomplete
		}
	}
}

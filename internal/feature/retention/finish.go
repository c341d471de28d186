package retention

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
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
// the recorded time, or as far as reach.go allows, because the ID may have a new user by then.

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
	recorded int64  // the time of that record
	restored uint64 // the seq of the last Restored record, unless a Begun followed
	begun    bool   // not only restored rooms are concerned
	until    int64
	due      time.Time
	failures int
	passes   int
	groups   []uint32          // those that the current pass has yet to cover
	waiting  map[uint32]int    // by group: the rooms that the current scan could not finish
	after    map[uint32]string // by group: the room after which to continue
	repeat   bool              // another pass must follow
}

func (u *unfinishedErasures) add(e *room.Event) {
	r, ok := erasurelog.Parse(e)
	if !ok || r.Kind == erasurelog.Untracked || room.OfMesh(r.User) {
		return
	}
	earlier := u.users[r.User]
	if r.Kind == erasurelog.Finished {
		if earlier != nil && earlier.until <= r.Until && earlier.restored <= r.Covers {
			delete(u.users, r.User)
		}
		return
	}
	job := &unfinished{seq: e.Seq, recorded: e.TS, until: r.Until, repeat: true}
	if earlier != nil {
		job.seq, job.until, job.begun = earlier.seq, max(earlier.until, r.Until), earlier.begun
		job.recorded = earlier.recorded
	}
	if r.Kind == erasurelog.Begun {
		job.begun, job.due = true, time.Now().Add(finishDelay)
	} else {
		job.restored = e.Seq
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
		if now := time.Now(); now.Before(yield) && !now.Before(job.due) && s.advance(ctx, r.ID.App, user, job, yield) {
			delete(u.users, user)
		} else {
			result.Delivered = min(result.Delivered, job.seq-1)
		}
	}
	s.publishBacklog(r.ID.App, r.Group, u)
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
			if record, ok := erasurelog.Parse(&e); ok && !room.OfMesh(record.User) {
				s.queueRecord(r.ID.App, record)
			}
			u.add(&e)
			u.read = e.Seq
		}
	}
	return nil
}

// advance continues an erasure in the reachable groups until yield, and reports whether it has ended.
func (s *Service) advance(ctx context.Context, app, user string, job *unfinished, yield time.Time) bool {
	if len(job.groups) == 0 && job.repeat {
		job.groups, job.after, job.repeat = s.cfg.Cluster.GroupsOf(app), map[uint32]string{}, false
		job.waiting = map[uint32]int{}
		job.passes++
	}
	var failure error
	var failed []uint32
	findReach := sync.OnceValue(func() (r reach) { // only if a group is reachable
		if job.begun {
			reachable := slices.DeleteFunc(s.cfg.Cluster.GroupsOf(app), s.cfg.Router.GroupCutOff)
			start := time.Now()
			r = s.reachOf(ctx, app, user, job.until, reachable...)
			yield = yield.Add(time.Since(start)) // a slow node must not use up the time of every attempt
		}
		return r
	})
	job.groups = slices.DeleteFunc(job.groups, func(group uint32) bool {
		if _, exists := s.cfg.Cluster.State().Group(group); !exists || !s.cfg.Cluster.State().GroupHolds(group, app) {
			return true
		}
		if s.cfg.Router.NeededGroupCutOff(group) {
			return false
		}
		args := admin.EraseUserArgs{App: app, User: user, Group: group, Until: job.until, OnlyRestored: !job.begun}
		reach := findReach()
		if job.begun && !slices.Contains(reach.groups, group) { // it has only just come back
			return false
		}
		done, err := s.finishGroup(ctx, job, reach.extend(args), yield)
		if done && err == nil { // what is older than the record is erased, and the rest has to wait
			err = reach.undecided[group]
		}
		if err != nil {
			failure, failed = err, append(failed, group)
		}
		return done || err != nil
	})
	job.groups = append(job.groups, failed...) // last, so that they do not use up the time of the others
	job.repeat = job.repeat || len(job.groups) > 0 && job.passes == 1
	if len(job.groups) == 0 && !job.repeat {
		end := erasurelog.Record{Kind: erasurelog.Finished, User: user, Until: job.until, Covers: job.restored}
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

// finishGroup erases a user from the rooms of a group until yield, and reports whether it has covered all.
func (s *Service) finishGroup(ctx context.Context, job *unfinished, args admin.EraseUserArgs, yield time.Time) (done bool, _ error) {
	group := args.Group
	for !done && time.Now().Before(yield) {
		if args.After = job.after[group]; args.After == "" {
			job.waiting[group] = 0
		}
		attempt, cancel := context.WithTimeout(ctx, finishStepTimeout)
		step, err := query.CallLeader(attempt, s.cfg.Registry, group, peerop.EraseUser, args)
		cancel()
		if job.repeat = job.repeat || step.Ranges+step.Rooms+len(step.Moving) > 0 && job.passes < maxFinishPasses; err != nil {
			return false, err
		}
		job.waiting[group] += len(step.Moving) + len(step.Shown) + len(step.Leaving)
		job.after[group], done = step.After, step.After == ""
	}
	if n := job.waiting[group]; done && n > 0 {
		return false, wire.Errorf(wire.CodeUnavailable, "%d rooms wait for a move or for inboxes", n)
	}
	return done, nil
}

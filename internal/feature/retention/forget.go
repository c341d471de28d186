package retention

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentForgets bounds the users of one app that a node erases at once.
	// Each erasure reads all events of the app.
	maxConcurrentForgets = 4
	// forgetResultTTL is how long a result is kept for a caller that has not fetched it.
	forgetResultTTL = 10 * time.Minute
	// forgetWait is how long one call waits for the erasure to finish.
	forgetWait = 5 * time.Second
)

// forgetUser erases a user at the request of the app's server. That can outlast a call, so it runs
// as a job on the leader of the user's inbox, and the server polls. Unlike an operator's erasure it
// orders no scrubs, which rewrite the data of all apps: groups scrub within scrubDelay anyway.
func (s *Service) forgetUser(ctx context.Context, p relay.Peer, a admin.ForgetUserArgs) (admin.ForgottenInfo, error) {
	inbox, group, err := s.findInbox(ctx, a.App, a.User)
	if err != nil {
		return admin.ForgottenInfo{}, err
	}
	args := peerop.ForgetUserArgs{App: inbox.App, User: a.User, By: query.CallerName(p)}
	return query.CallLeader(ctx, s.cfg.Registry, group, peerop.ForgetUser, args)
}

func (s *Service) forgetUserHere(ctx context.Context, _ relay.Peer, a peerop.ForgetUserArgs) (admin.ForgottenInfo, error) {
	inbox, _, err := s.findInbox(ctx, a.App, a.User)
	if err != nil {
		return admin.ForgottenInfo{}, err
	}
	return s.forgetting.poll(ctx, inbox, s.cfg.Tasks.Go, func() (admin.ForgottenInfo, error) {
		ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), a.App)
		defer cancel()
		report, err := erase.Said(ctx, localOperator{s.cfg.Registry, a.By}, a.App, a.User)
		if report.Continues && err != nil && wire.AsError(err).Retryable {
			err = nil // a retry would start another erasure, which includes the ID's next user
		}
		return admin.ForgottenInfo{Done: true, Held: report.Held, Leaving: report.Leaving, Continues: report.Continues}, err
	})
}

func (s *Service) findInbox(ctx context.Context, app, user string) (inbox room.ID, group uint32, err error) {
	inbox = room.ID{App: app, Room: room.InboxID(user)}
	if _, ok := s.cfg.Cluster.State().App(app); !ok || user == "" || inbox.Validate() != nil {
		return inbox, 0, wire.Errorf(wire.CodeNotFound, "user %q not found in app %q", user, app)
	}
	dir := s.cfg.Cluster.State()
	inboxMoves := dir.UserHome(app, user).At != 0 || dir.HomesInInboxes(app) || s.cfg.Cluster.HasLocality(app)
	if inboxMoves || slices.ContainsFunc(dir.Sites(), func(site directory.Site) bool { return site.HasApp(app) }) {
		// The erasure removes the home or the redirect, so the group of the inbox changes while the caller polls.
		// And a site cannot run the job, which needs the rights of an operator.
		if groups := s.cfg.Cluster.OrdinaryGroups(); len(groups) > 0 {
			global := slices.IndexFunc(groups, func(g directory.Group) bool { return g.Region == directory.GlobalRegion })
			return inbox, groups[max(global, 0)].ID, nil
		}
	}
	location, err := s.cfg.Router.Find(ctx, inbox)
	return inbox, location.Group, err
}

// forgetJobs tracks the background erasures of a node. The zero value is ready to use.
type forgetJobs struct {
	mu   sync.Mutex
	jobs map[room.ID]*forgetJob // by the user's inbox
}

type forgetJob struct {
	done     chan struct{}
	info     admin.ForgottenInfo
	err      error
	finished time.Time // zero while running
}

// poll waits up to forgetWait for the job of an inbox, which it starts with spawn if there is none.
// Returning a job's result discards the job, so the next call starts a new one.
func (f *forgetJobs) poll(ctx context.Context, inbox room.ID, spawn func(func()), work func() (admin.ForgottenInfo, error)) (admin.ForgottenInfo, error) {
	job, err := f.start(inbox, spawn, work)
	if err != nil {
		return admin.ForgottenInfo{}, err
	}
	select {
	case <-job.done:
	case <-time.After(forgetWait):
		return admin.ForgottenInfo{}, nil
	case <-ctx.Done():
		return admin.ForgottenInfo{}, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.jobs[inbox] == job {
		delete(f.jobs, inbox)
	}
	return job.info, job.err
}

// start returns the existing job of an inbox, or starts one.
func (f *forgetJobs) start(inbox room.ID, spawn func(func()), work func() (admin.ForgottenInfo, error)) (*forgetJob, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	running := 0
	for id, job := range f.jobs {
		switch {
		case job.finished.IsZero() && id.App == inbox.App:
			running++
		case !job.finished.IsZero() && time.Since(job.finished) > forgetResultTTL:
			delete(f.jobs, id)
		}
	}
	if job := f.jobs[inbox]; job != nil {
		return job, nil
	}
	if running >= maxConcurrentForgets {
		return nil, wire.Errorf(wire.CodeOverloaded, "%d users of app %s are being erased, which is the limit; retry later", running, inbox.App).After(time.Second)
	}
	if f.jobs == nil {
		f.jobs = map[room.ID]*forgetJob{}
	}
	job := &forgetJob{done: make(chan struct{})}
	f.jobs[inbox] = job
	spawn(func() {
		info, err := work()
		f.mu.Lock()
		defer f.mu.Unlock()
		job.info, job.err, job.finished = info, err, time.Now()
		close(job.done)
	})
	return job, nil
}

// endApp discards the jobs of a deleted app.
func (f *forgetJobs) endApp(app string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.jobs, func(inbox room.ID, _ *forgetJob) bool { return inbox.App == app })
}

// localOperator calls this node's operations with operator rights on behalf of an app's server.
type localOperator struct {
	registry *query.Registry
	name     string // in the audit log
}

// Query implements erase.Mesh. It retries until the error is permanent or ctx ends.
func (o localOperator) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	p := relay.Peer{App: directory.SystemApp, User: o.name, Operator: true}
	for attempt := 0; ; attempt++ {
		answer, err := o.registry.Serve(ctx, p, &wire.Query{What: what, Args: args})
		if err == nil || !wire.AsError(err).Retryable || ctx.Err() != nil {
			return answer, err
		}
		backoff.Sleep(ctx, backoff.Exponential(cluster.RetryDelay, time.Minute, attempt))
	}
}

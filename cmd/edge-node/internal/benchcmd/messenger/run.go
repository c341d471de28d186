package messenger

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/client"
)

const (
	// backendSessions send on behalf of users who are not connected.
	backendSessions = 3
	// maxConcurrentRequests stays below a session's limit of requests in progress, per backend session.
	maxConcurrentRequests = 12 * backendSessions
	// The cluster gets settleTime for the backlog of every settleUsers users.
	settleTime, settleUsers = 2 * time.Minute, 20_000
	pollInterval            = 50 * time.Millisecond
)

// run is the state of one host.
type run struct {
	job
	Config
	*population // the first community
	workers     sync.WaitGroup
	began       time.Time
	backends    []*client.Client

	communities []*population // all that the cluster has
	activated   int           // the first ones, whose users are connected
	missed      []*message    // sent while the users were disconnected

	marks, pushes atomic.Int64
}

func start(ctx context.Context, cfg Config) *run {
	if cfg.NoMembers {
		cfg.NoLists, cfg.NoMarks = true, true
	}
	r := &run{job: newJob(ctx, cfg), Config: cfg, population: newPopulation(cfg), began: time.Now()}
	r.communities = []*population{r.population}
	for i := range backendSessions {
		c, err := r.Dial(r.ctx, "", i)
		if r.failed("connect as the backend", err) {
			break
		}
		r.backends = append(r.backends, c)
	}
	return r
}

// Close implements Host.
func (r *run) Close() {
	r.cancel(nil)
	for _, c := range r.communities {
		for _, u := range c.users {
			if u.client != nil {
				r.workers.Go(func() { _ = u.client.Close() })
			}
		}
	}
	for _, c := range r.backends {
		_ = c.Close()
	}
	r.workers.Wait()
}

// now is the run's clock.
func (r *run) now() time.Duration { return time.Since(r.began) }

// pause waits for d, and reports whether the run goes on.
func (r *run) pause(d time.Duration) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-r.ctx.Done():
		}
	}
	return r.ctx.Err() == nil
}

// forEach calls do concurrently for the users, each with its index and a backend session.
func (r *run) forEach(users []*user, do func(i int, u *user, backend *client.Client)) {
	var wg sync.WaitGroup
	for worker := range maxConcurrentRequests {
		wg.Go(func() {
			for i := worker; i < len(users) && r.ctx.Err() == nil; i += maxConcurrentRequests {
				do(i, users[i], r.backends[worker%backendSessions])
			}
		})
	}
	wg.Wait()
}

// settleTimeout is how long the cluster may take to work off a backlog.
func (r *run) settleTimeout() time.Duration {
	return settleTime * time.Duration(max(1, len(r.communities)*r.Users/settleUsers))
}

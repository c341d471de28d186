package messenger

import (
	"context"
	"fmt"
	"slices"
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

// run is the state of one benchmark. Any failure cancels ctx, and every later step returns at once.
type run struct {
	Config
	*population
	ctx      context.Context
	cancel   context.CancelCauseFunc
	workers  sync.WaitGroup
	began    time.Time
	backends []*client.Client

	marks, pushes atomic.Int64
}

// Run populates the cluster, connects the users, sends messages and checks the unread counts.
func Run(ctx context.Context, cfg Config) (Result, error) {
	r := start(ctx, cfg)
	defer r.close()
	result := Result{Users: cfg.Users, Connected: cfg.Connected, Mix: cfg.Mix}
	if !cfg.Populated {
		r.step("populating", func() { r.populate(slices.Concat(r.byClass...)) })
	}
	if !cfg.PopulateOnly {
		r.measure(&result)
	}
	if cfg.Check != CheckNone && !cfg.NoMembers {
		r.step("checking unread counts", func() { result.Checked = r.checkUnread() })
	}
	return result, context.Cause(r.ctx)
}

func (r *run) measure(result *Result) {
	if r.Devices > 0 {
		r.step("registering devices", r.addDevices)
	}
	r.step("connecting", r.connect)
	if !r.NoLists {
		r.step("reading first pages", func() { result.FirstPage = r.timeFirstPages() })
	}
	r.step("subscribing", r.subscribe)
	if r.WarmUp > 0 {
		rate := r.Rate
		if rate == 0 {
			rate = r.StartRate / 2
		}
		r.step("warming up", func() { r.trial(rate, r.WarmUp) })
	}
	r.step("counting", func() {
		if r.Rate > 0 {
			result.Trial = r.trial(r.Rate, r.Hold)
		} else {
			result.Trial = search(r.StartRate, r.Probe, r.Hold, r.trial)
		}
	})
	if r.Reconnect {
		r.step("reconnecting", func() { result.ReconnectSeconds = r.reconnect().Seconds() })
	}
}

func start(ctx context.Context, cfg Config) *run {
	if cfg.NoMembers {
		cfg.NoLists, cfg.NoMarks = true, true
	}
	r := &run{Config: cfg, population: newPopulation(cfg), began: time.Now()}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	for i := range backendSessions {
		c, err := r.Dial(r.ctx, "", i)
		if r.failed("connect as the backend", err) {
			break
		}
		r.backends = append(r.backends, c)
	}
	return r
}

func (r *run) close() {
	r.cancel(nil)
	for _, u := range r.users {
		if u.client != nil {
			r.workers.Go(func() { _ = u.client.Close() })
		}
	}
	for _, c := range r.backends {
		_ = c.Close()
	}
	r.workers.Wait()
}

// step reports the start and the end of do. Monitoring scripts wait for these lines.
func (r *run) step(name string, do func()) {
	if r.ctx.Err() != nil {
		return
	}
	r.Progress("%s", name)
	began := time.Now()
	if do(); r.ctx.Err() == nil {
		r.Progress("done %s in %.1f s", name, time.Since(began).Seconds())
	}
}

// failed ends the run if err is not nil.
func (r *run) failed(action string, err error) bool {
	if err != nil {
		r.cancel(fmt.Errorf("cannot %s: %w", action, err))
	}
	return err != nil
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
	return settleTime * time.Duration(max(1, len(r.users)/settleUsers))
}

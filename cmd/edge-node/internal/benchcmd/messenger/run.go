package messenger

import (
	"cmp"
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
	*population // the first community
	ctx         context.Context
	cancel      context.CancelCauseFunc
	workers     sync.WaitGroup
	began       time.Time
	backends    []*client.Client

	communities []*population // all that the cluster has
	activated   int           // the first ones, whose users are connected
	meter       meter

	marks, pushes atomic.Int64
}

// Run populates the cluster, connects the users, sends messages and checks the unread counts.
func Run(ctx context.Context, cfg Config) (Result, error) {
	r := start(ctx, cfg)
	defer r.close()
	rate := cmp.Or(cfg.Rate, cfg.StartRate)
	if !cfg.Populated {
		r.step("populating", func() { r.populate(slices.Concat(r.byClass...)) })
	}
	n := r.addCommunities(rate)
	result := Result{Trial: Trial{Users: n * cfg.Users, Connected: n * cfg.Connected}, Mix: cfg.Mix}
	if !cfg.PopulateOnly {
		r.measure(&result)
	}
	if cfg.Check != CheckNone && !cfg.NoMembers {
		r.step("checking unread counts", func() {
			for _, c := range r.communities {
				result.Checked += r.checkUnread(c)
			}
		})
	}
	return result, context.Cause(r.ctx)
}

func (r *run) measure(result *Result) {
	result.FirstPage = r.activate()
	r.meter = newMeter(r.ctx, r.Metrics)
	searching := r.Rate == 0
	if r.WarmUp > 0 {
		// A realistic warm-up must last, because indexing starts only near its end.
		warmUp := load{rate: cmp.Or(r.Rate, r.StartRate/2), length: r.WarmUp, probe: searching && !r.Realistic}
		r.step("warming up", func() { r.trial(warmUp) })
	}
	r.step("counting", func() {
		try := func(rate float64, length time.Duration) Trial {
			return r.trial(load{rate: rate, length: length, probe: searching})
		}
		if searching {
			result.Trial = search(r.StartRate, r.Probe, r.Hold, try)
		} else {
			result.Trial = try(r.Rate, r.Hold)
		}
	})
	if r.Realistic && result.Pushes > 0 && result.Cost != nil {
		r.step("repeating without pushes", func() {
			silent := r.trial(load{rate: result.Rate, length: r.Hold, silent: true})
			result.Silent, result.PushCPU = &silent, pushCost(result.Trial, silent)
		})
	}
	if r.Reconnect {
		r.step("reconnecting", func() { result.ReconnectSeconds = r.reconnect(result.Rate).Seconds() })
	}
}

func start(ctx context.Context, cfg Config) *run {
	if cfg.NoMembers {
		cfg.NoLists, cfg.NoMarks = true, true
	}
	r := &run{Config: cfg, population: newPopulation(cfg), began: time.Now()}
	r.communities = []*population{r.population}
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
	return settleTime * time.Duration(max(1, len(r.communities)*r.Users/settleUsers))
}

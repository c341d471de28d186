package online

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// reportInterval is the shortest time between two reports to a group, unless the first was full.
	reportInterval, maxReportUsers = 50 * time.Millisecond, 200
	// maxRetryDelay limits the pause after a failed report.
	maxRetryDelay = time.Second
	// maxLookups limits the inboxes whose groups are searched at once.
	maxLookups = 32
)

// reporter sends this node's sessions to the leaders of their users' inboxes.
type reporter struct {
	cfg     *Config
	process string
	lookups chan struct{}

	mu      sync.Mutex
	users   map[appUser]*connection
	pending map[destination]map[string]struct{} // a destination has an entry while its sender runs
	number  uint64
}

type connection struct {
	sessions int
	group    uint32 // the one that receives their reports; 0 = none yet
}

type destination struct {
	app   string
	group uint32
}

func (r *reporter) add(u appUser) (end func()) {
	r.mu.Lock()
	c := r.users[u]
	if c == nil {
		c = new(connection)
		r.users[u] = c
	}
	c.sessions++
	isFirst := c.sessions == 1
	r.mu.Unlock()
	if isFirst && reports(r.cfg.Cluster) {
		r.locate(u, false)
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if c.sessions--; c.sessions == 0 {
			delete(r.users, u)
			r.queue(u, c.group)
		}
	}
}

// locate finds a user's group, and reports there. If moved is set, the cached location is wrong.
func (r *reporter) locate(u appUser, moved bool) {
	if loc, known := r.cfg.Router.Known(u.inbox()); known && !moved {
		r.place(u, loc.Group)
		return
	}
	r.cfg.Tasks.Go(func() {
		r.lookups <- struct{}{}
		defer func() { <-r.lookups }()
		ctx, cancel := context.WithTimeout(r.cfg.Tasks.Context(), query.GatherTimeout)
		defer cancel()
		_, err := r.cfg.Router.Find(ctx, u.inbox())
		if err == nil && moved { // a read follows the redirect
			_, err = r.cfg.Router.Read(ctx, u.inbox(), &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
		}
		if err != nil {
			r.place(u, 0) // review tries again
			return
		}
		r.place(u, r.cfg.Router.LikelyGroup(u.inbox()))
	})
}

// place makes a group the one that knows of a user's sessions.
func (r *reporter) place(u appUser, group uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.users[u]; c != nil && c.group != group {
		r.queue(u, c.group)
		r.queue(u, group)
		c.group = group
	}
}

// queue schedules a report of a user's state to a group. r.mu is held.
func (r *reporter) queue(u appUser, group uint32) {
	if group == 0 {
		return
	}
	to := destination{u.app, group}
	if r.pending[to] == nil {
		r.pending[to] = map[string]struct{}{}
		r.cfg.Tasks.Go(func() { r.send(r.cfg.Tasks.Context(), to) })
	}
	r.pending[to][u.user] = struct{}{}
}

// send reports to a group until nothing is pending.
func (r *reporter) send(ctx context.Context, to destination) {
	for delay := reportInterval; ctx.Err() == nil; {
		report, ok := r.take(to)
		if !ok {
			return
		}
		users := slices.Concat(report.Connected, report.Gone)
		if err := r.call(ctx, to, report); err != nil {
			r.requeue(to, users)
			delay = min(2*delay, maxRetryDelay)
		} else if delay = reportInterval; len(users) == maxReportUsers {
			continue
		}
		backoff.Sleep(ctx, delay)
	}
}

// take returns the next report. Without one, the destination's sender must end.
func (r *reporter) take(to destination) (report peerop.SessionReport, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending[to]) == 0 {
		delete(r.pending, to)
		return report, false
	}
	r.number++
	report.Process, report.Number = r.process, r.number
	for user := range r.pending[to] {
		if c := r.users[appUser{to.app, user}]; c != nil && c.group == to.group {
			report.Connected = append(report.Connected, user)
		} else {
			report.Gone = append(report.Gone, user)
		}
		if delete(r.pending[to], user); len(report.Connected)+len(report.Gone) == maxReportUsers {
			break
		}
	}
	return report, true
}

func (r *reporter) requeue(to destination, users []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, user := range users {
		r.pending[to][user] = struct{}{}
	}
}

func (r *reporter) call(ctx context.Context, to destination, report peerop.SessionReport) error {
	c := r.cfg.Cluster
	if _, exists := c.State().Group(to.group); !exists || c.RemoteSite(to.group) != "" {
		return nil // a site's leaders ask
	}
	if r.cfg.Router.GroupCutOff(to.group) {
		return wire.Errorf(wire.CodeUnavailable, "group %d is cut off", to.group)
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	receipt, err := query.CallLeader(ctx, r.cfg.Registry, to.group, peerop.ReportSessions, peerop.ReportSessionsArgs{App: to.app, Group: to.group, Report: report})
	for _, user := range receipt.Moved {
		r.locate(appUser{to.app, user}, true)
	}
	return err
}

// repeat handles peerop.RepeatSessions.
func (r *reporter) repeat(_ context.Context, _ relay.Peer, a peerop.RepeatSessionsArgs) (string, error) {
	for _, user := range a.Wanted.Moved {
		r.locate(appUser{a.Wanted.App, user}, true)
	}
	if len(a.Wanted.Groups) == 0 {
		return r.process, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for u, c := range r.users {
		if slices.Contains(a.Wanted.Groups, c.group) {
			r.queue(u, c.group)
		}
	}
	return r.process, nil
}

// review locates the users without a group, and those whose inbox is known to be elsewhere.
func (r *reporter) review() {
	r.mu.Lock()
	groups := make(map[appUser]uint32, len(r.users))
	for u, c := range r.users {
		groups[u] = c.group
	}
	r.mu.Unlock()
	for u, group := range groups {
		if loc, known := r.cfg.Router.Known(u.inbox()); known && loc.Group != group || group == 0 {
			r.locate(u, false)
		}
	}
}

package catchup

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
)

const (
	pollInterval = 500 * time.Millisecond
	// firstAnswerTimeout is how long Waiting waits for the first check.
	firstAnswerTimeout = time.Second
	// logInterval is how often a node that is still behind logs the reason.
	logInterval = 30 * time.Second
)

// Config lists what a Tracker needs.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Log      *slog.Logger
	DataDir  string
	// Explain and Wanted are those of placement.Reconciler.
	Explain func(ctx context.Context, group uint32) (admin.GroupPlan, error)
	Wanted  func(g directory.Group, nodes []geo.NodeState, now geo.Config) geo.Placement
}

// Tracker follows this node from its start until it has caught up.
type Tracker struct {
	cfg          Config
	operator     admin.Caller
	predecessors []string

	ask     func() // closes asked
	asked   chan struct{}
	checked chan struct{} // closed after the first check
	waiting atomic.Value  // string

	groups  map[uint32]groupProgress
	settled time.Time // since when no group has been waited for
}

// New returns a Tracker that is not running.
func New(cfg Config) *Tracker {
	t := &Tracker{
		cfg: cfg, operator: cfg.Registry.As(relay.Peer{App: directory.SystemApp, User: cfg.Cluster.Node, Operator: true}),
		asked: make(chan struct{}), checked: make(chan struct{}), groups: map[uint32]groupProgress{},
	}
	t.ask = sync.OnceFunc(func() { close(t.asked) })
	t.waiting.Store("the groups have not been checked yet")
	return t
}

// Waiting returns why the node has not caught up, or "" if it has. The first call starts the checks.
func (t *Tracker) Waiting(ctx context.Context) string {
	t.ask()
	select {
	case <-t.checked:
	case <-time.After(firstAnswerTimeout):
	case <-ctx.Done():
	}
	return t.waiting.Load().(string)
}

// Run retires the predecessors, and checks the node until it has caught up or ctx ends.
func (t *Tracker) Run(ctx context.Context) error {
	var err error
	if t.predecessors, err = loadPredecessors(t.cfg.DataDir); err != nil {
		t.cfg.Log.Warn("cannot read "+predecessorsFile+"; revoke the node that this one replaces by hand", "err", err)
	}
	var retiring sync.WaitGroup
	for _, node := range t.predecessors {
		t.ask()
		retiring.Go(func() { t.retire(ctx, node) })
	}
	select {
	case <-t.asked:
		t.follow(ctx)
	case <-ctx.Done():
	}
	if retiring.Wait(); len(t.predecessors) > 0 && ctx.Err() == nil {
		_ = os.Remove(filepath.Join(t.cfg.DataDir, predecessorsFile)) // at worst, the next start checks again
	}
	return nil
}

func (t *Tracker) follow(ctx context.Context) {
	checked := sync.OnceFunc(func() { close(t.checked) })
	for logged := time.Now(); ctx.Err() == nil; {
		reason, final := t.check(ctx)
		t.waiting.Store(reason)
		checked()
		switch {
		case final:
			t.cfg.Log.Info("the node has caught up")
			return
		case reason == "":
			backoff.Sleep(ctx, leaderlessInterval)
			continue
		case time.Since(logged) >= logInterval:
			logged = time.Now()
			t.cfg.Log.Warn("the node has not caught up yet", "reason", reason)
		}
		backoff.Sleep(ctx, pollInterval)
	}
}

// check returns what the node waits for. Even "" is not final while a group has no leader.
func (t *Tracker) check(ctx context.Context) (reason string, final bool) {
	if t.cfg.Cluster.State().Version() == 0 {
		return "the node has not loaded the directory", false
	}
	reason, final = t.checkGroups(ctx)
	if reason != "" {
		t.settled = time.Time{}
		return reason, false
	}
	if t.settled.IsZero() {
		t.settled = time.Now()
	}
	if len(t.predecessors) > 0 {
		reason = t.checkFiles(ctx)
	}
	return reason, final && reason == ""
}

package placement

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/wire"
)

const (
	// reconcileInterval is how often a node checks the groups that it leads.
	reconcileInterval = time.Second
	// stepTimeout bounds one configuration change.
	stepTimeout = 5 * time.Second
	// maxConcurrentFills bounds the new replicas that this node fills at once.
	// Each receives a full copy of its group.
	maxConcurrentFills = 2
)

// Config lists what a Reconciler needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    *router.Router
	Directory *dirsync.Directory
	Log       *slog.Logger
	// WritingSince is streams.Service.WritingSince.
	WritingSince func(group uint32) time.Time
}

// Reconciler moves the groups that this node leads toward the placement that package geo computes.
type Reconciler struct {
	cfg          Config
	replacements replacements
	started      time.Time

	mu           sync.Mutex
	plans        map[uint32]plan      // of the groups led here, from the last pass
	lastTransfer map[uint32]time.Time // when this node last transferred a group's leadership
	avoid        avoidance
}

// New returns a Reconciler and registers its operations.
func New(cfg Config) *Reconciler {
	r := &Reconciler{cfg: cfg, started: time.Now(), lastTransfer: map[uint32]time.Time{}}
	reg := cfg.Registry
	query.Handle(reg, admin.ExplainGroup, r.explainGroup)
	query.Handle(reg, admin.MoveLeader, r.moveLeader)
	query.Handle(reg, admin.ReplaceReplica, r.replaceReplica)
	query.Handle(reg, admin.CancelReplacement, r.cancelReplacement)
	query.Handle(reg, admin.Reconcile, r.pauseOrResume)
	query.Handle(reg, admin.AddGroups, r.AddGroups)
	query.Handle(reg, admin.Rules, r.ListRules)
	return r
}

// Run reconciles groups until ctx ends.
func (r *Reconciler) Run(ctx context.Context) error {
	tick := time.NewTicker(reconcileInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r.reconcile(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

var metricLacking = metric.New("groups_lacking", "Groups led by this node that are under-replicated because replicas are not responding or there are too few nodes.")

// Collect reports the Reconciler's metrics.
func (r *Reconciler) Collect(sink metric.Sink) {
	r.mu.Lock()
	lacking := 0
	for _, p := range r.plans {
		if p.lacksReplicas() {
			lacking++
		}
	}
	r.mu.Unlock()
	sink.Gauge(metricLacking, float64(lacking))
}

// reconcile takes at most one step in each group that this node leads.
func (r *Reconciler) reconcile(ctx context.Context) {
	c, host := r.cfg.Cluster, r.cfg.Replicas.Host()
	nodes := c.Nodes()
	plans := map[uint32]plan{}
	budget := maxConcurrentFills
	for _, s := range host.Status() {
		_, known := c.Group(s.ID)
		switch {
		case !known:
		case s.State == "leader":
			p := r.plan(s, nodes)
			budget -= laggingLearners(s)
			if p.step.Do == geo.AddLearner && budget <= 0 {
				p.step, p.Next, p.Why = geo.Step{}, "", "waiting for other new replicas to catch up first"
			}
			if p.step.Do != "" && !p.Paused {
				p.Failed = r.takeStep(ctx, p)
				budget--
				p = r.restoreOddVoters(ctx, p)
			}
			plans[s.ID] = p
		case s.Removed && c.Unlisted(s.ID):
			r.dropReplica(s.ID)
		}
	}
	r.publishReplicas(ctx, plans)
	r.mu.Lock()
	r.plans = plans
	r.mu.Unlock()
	// A replacement kept by a former leader would take effect long after it was requested.
	r.replacements.retain(func(group uint32, x replacement) bool {
		if !x.mayFinish(nodes) {
			r.cfg.Log.Warn("cancelled the replacement of a voter, because its new node is gone", "group", group, "old", x.from, "new", x.to)
			return false
		}
		return host.Leader(group) == c.Node
	})
}

// restoreOddVoters takes the next step at once if that of p has promoted a voter to an even number, with
// which a group tolerates fewer failures. It returns the group's newest plan.
func (r *Reconciler) restoreOddVoters(ctx context.Context, p plan) plan {
	if p.step.Do != geo.Promote || p.Failed != "" || len(p.Voters)%2 == 0 {
		return p
	}
	next, err := r.currentPlan(p.Group)
	if err != nil || !slices.Contains([]geo.Do{geo.Promote, geo.Demote, geo.Remove}, next.step.Do) {
		return p
	}
	if next.Failed = r.takeStep(ctx, next); next.Failed != "" {
		return next
	}
	if last, err := r.currentPlan(p.Group); err == nil {
		return last
	}
	return next
}

// laggingLearners counts the learners that are still being filled.
func laggingLearners(s consensus.Status) (n int) {
	for _, x := range s.Replicas {
		if !x.Voter && x.Match+maxLag < s.LastIndex {
			n++
		}
	}
	return n
}

// takeStep takes a plan's step and waits for it to take effect. It returns the error message, or "".
func (r *Reconciler) takeStep(ctx context.Context, p plan) (failure string) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	host, node := r.cfg.Replicas.Host(), p.step.Node
	var err error
	switch p.step.Do {
	case geo.AddLearner:
		if err = r.purgeIfLifted(ctx, p.Group); err == nil {
			err = host.AddLearner(ctx, p.Group, node, p.configIndex)
		}
	case geo.Promote:
		err = host.Promote(ctx, p.Group, node, p.configIndex)
	case geo.Demote:
		err = host.Demote(ctx, p.Group, node, p.configIndex)
	case geo.Remove:
		err = host.Remove(ctx, p.Group, node, p.configIndex)
	case geo.Lead:
		if _, err = host.Transfer(ctx, p.Group, node); err == nil {
			r.mu.Lock()
			r.lastTransfer[p.Group] = time.Now()
			r.mu.Unlock()
			r.handOverReplacement(ctx, p.Group, node)
		}
	}
	if err != nil {
		r.cfg.Log.Warn("failed to change a group", "group", p.Group, "step", p.Next, "err", err)
		return wire.AsError(err).Message
	}
	r.cfg.Log.Info("changing a group's replicas", "group", p.Group, "step", p.Next, "reason", p.Why)
	return ""
}

// purgeIfLifted drops the log of a group that has lost its residency policy, before it leaves its region.
// The log may have the text of sends that the group has refused since the closure's own purge.
func (r *Reconciler) purgeIfLifted(ctx context.Context, group uint32) error {
	if g, _ := r.cfg.Cluster.Group(group); !g.Lifted() || !g.Origin.Allows(r.cfg.Cluster.Region) {
		return nil
	}
	if err := r.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
		return err
	}
	return r.cfg.Replicas.Host().Scrub(ctx, group)
}

// publishReplicas records the replicas of the groups led here in the directory, where other
// nodes look them up. The next pass retries after a failure.
func (r *Reconciler) publishReplicas(ctx context.Context, plans map[uint32]plan) {
	ctx, cancel := context.WithTimeout(ctx, reconcileInterval)
	defer cancel()
	for group, p := range plans {
		g, ok := r.cfg.Cluster.Group(group)
		listed := g.Replicas()
		if !ok || len(p.Voters) == 0 || sameNodes(listed.Voters, p.Voters) && sameNodes(listed.Learners, p.Learners) {
			continue
		}
		id := fmt.Sprintf("replicas/%d/%d/%d", group, p.configIndex, r.cfg.Cluster.State().Version())
		if err := r.putReplicas(ctx, id, p, listed.Voters); err != nil {
			r.cfg.Log.Debug("failed to record a group's replicas in the directory", "group", group, "err", err)
			return
		}
	}
}

// putReplicas writes a plan's current replicas to the directory, with the voters in the given order.
// The first voter is the preferred leader.
func (r *Reconciler) putReplicas(ctx context.Context, id string, p plan, order []string) error {
	replicas := directory.Replicas{Voters: orderBy(p.Voters, order), Learners: p.Learners}
	return r.cfg.Directory.Change(ctx, id, directory.SystemApp, directory.Change{PutGroup: directory.GroupReplicas{ID: p.Group, Replicas: replicas}})
}

// dropReplica deletes a local replica that its group has removed.
func (r *Reconciler) dropReplica(group uint32) {
	if err := r.cfg.Replicas.Host().Drop(group); err != nil {
		r.cfg.Log.Warn("failed to drop a removed replica", "group", group, "err", err)
		return
	}
	r.cfg.Log.Info("dropped a removed replica", "group", group)
}

func sameNodes(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// orderBy returns a copy of nodes that starts with those in order, in that order.
func orderBy(nodes, order []string) []string {
	rank := func(node string) int {
		if i := slices.Index(order, node); i >= 0 {
			return i
		}
		return len(order)
	}
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b string) int { return rank(a) - rank(b) })
	return nodes
}

// without returns a copy of nodes without the excluded ones.
func without(nodes []string, excluded ...string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(excluded, node) })
}

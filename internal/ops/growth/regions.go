package growth

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
)

// regionsInterval is the time between two searches for new regions.
const regionsInterval = 10 * time.Second

// RegionsConfig lists what Regions needs.
type RegionsConfig struct {
	Cluster  *cluster.Cluster
	Replicas *replica.Replicas
	Log      *slog.Logger
	// AddGroups is placement.Reconciler.Grow.
	AddGroups func(ctx context.Context, region string, count int) error
	// GroupsPerRegion is the setting groups_per_region.
	GroupsPerRegion int
}

// Regions gives a new region its first groups once it can hold rooms safely, if an app's rooms may move
// to any region. It acts while this node leads group 0.
type Regions struct{ cfg RegionsConfig }

// NewRegions returns a Regions.
func NewRegions(cfg RegionsConfig) *Regions { return &Regions{cfg} }

// Run looks for new regions until ctx ends.
func (r *Regions) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, regionsInterval); ctx.Err() == nil; backoff.Sleep(ctx, regionsInterval) {
		if !r.mayAct() {
			continue
		}
		for _, region := range r.withoutGroups() {
			r.open(ctx, region)
		}
	}
	return nil
}

func (r *Regions) mayAct() bool {
	c := r.cfg.Cluster
	if r.cfg.Replicas.Host().Leader(0) != c.Node || c.State().Paused() || !c.Supports(directory.LevelRelease05) {
		return false
	}
	return slices.ContainsFunc(c.State().Apps(), func(a directory.App) bool { return a.Locality && a.AnyRegion })
}

// withoutGroups returns the regions that have no groups, and a node that other nodes can dial.
func (r *Regions) withoutGroups() (regions []string) {
	c := r.cfg.Cluster
	for _, m := range c.View().Members {
		isNew := !slices.Contains(c.RoomRegions(), m.Region) && !slices.Contains(regions, m.Region)
		if isNew && !m.Outbound && !c.State().IsSite(m.Region) {
			regions = append(regions, m.Region)
		}
	}
	return regions
}

// open adds groups to a region if they would have all the replicas that the default policy requires.
func (r *Regions) open(ctx context.Context, region string) {
	c := r.cfg.Cluster
	nodes := stableNodes(c, region)
	policy := c.Policy(directory.Group{ID: 1, Region: region}) // any ID but that of the directory
	if nodes == 0 || geo.Place(policy, c.Nodes(), geo.Config{}, c.Distances()).UnderReplicated != "" {
		return
	}
	count := cmp.Or(r.cfg.GroupsPerRegion, geo.GroupsFor(policy.Survive, nodes))
	r.cfg.Log.Info("audit: adding the first groups of a region", "region", region, "groups", count)
	if err := r.cfg.AddGroups(ctx, region, count); err != nil && ctx.Err() == nil {
		r.cfg.Log.Info("cannot add the first groups of a region now; retrying later", "region", region, "err", err)
	}
}

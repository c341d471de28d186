package growth

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
)

// regionsInterval is the time between two searches for new regions.
const regionsInterval = time.Second

// addRetryDelay follows a failure to add groups.
const addRetryDelay = 3 * time.Second

// RegionsConfig lists what Regions needs.
type RegionsConfig struct {
	Cluster  *cluster.Cluster
	Replicas *replica.Replicas
	Log      *slog.Logger
	// AddGroups is placement.Reconciler.Grow.
	AddGroups func(ctx context.Context, region string, count int) error
	// Settle is migration.Service.Settle, and GroupCutOff is router.Router.GroupCutOff.
	Settle      func(context.Context) (admin.SettleInfo, error)
	GroupCutOff func(group uint32) bool
	// GroupsPerRegion is the setting groups_per_region.
	GroupsPerRegion int
}

// Regions gives a new region its first groups once it can hold rooms safely, if an app's rooms may move
// to any region, and the cluster its first global group. It acts while this node leads group 0.
type Regions struct{ cfg RegionsConfig }

// NewRegions returns a Regions.
func NewRegions(cfg RegionsConfig) *Regions { return &Regions{cfg} }

// Run looks for new regions until ctx ends.
func (r *Regions) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, regionsInterval); ctx.Err() == nil; backoff.Sleep(ctx, regionsInterval) {
		if !r.mayAct() {
			continue
		}
		if r.hasRoamingApp() {
			r.addGlobalGroup(ctx)
			for _, region := range slices.DeleteFunc(r.cfg.Cluster.StoringRegions(), r.cfg.Cluster.HasOwnGroups) {
				r.open(ctx, region)
			}
		}
		r.settleGlobal(ctx)
	}
	return nil
}

func (r *Regions) mayAct() bool {
	c := r.cfg.Cluster
	return r.cfg.Replicas.Host().Leader(0) == c.Node && !c.State().Paused() && c.Supports(directory.LevelRelease05)
}

// hasRoamingApp reports whether the rooms of some app may move to any region.
func (r *Regions) hasRoamingApp() bool {
	return slices.ContainsFunc(r.cfg.Cluster.State().Apps(), func(a directory.App) bool { return a.Locality && a.AnyRegion })
}

// addGlobalGroup adds the first global group once it can have voters in three regions. With another
// default policy, all groups survive a region or none is meant to.
func (r *Regions) addGlobalGroup(ctx context.Context) {
	c := r.cfg.Cluster
	if c.HasGlobalGroups() || !c.State().Spread() || c.DefaultSurvive() != string(geo.SurviveNode) {
		return
	}
	up := slices.DeleteFunc(c.StoringRegions(), func(region string) bool { return c.RegionUptime(region) < regionsInterval })
	if len(up) >= cluster.SurvivingRegions {
		r.add(ctx, directory.GlobalRegion, 1)
	}
}

// settleGlobal writes the redirects of all rooms to the global groups, so that lookups stop asking the
// groups that used to create rooms. It waits for a region that is spreading its rooms over new groups.
func (r *Regions) settleGlobal(ctx context.Context) {
	c := r.cfg.Cluster
	if c.State().GlobalSettled() || r.cfg.GroupsPerRegion == 0 && slices.ContainsFunc(slices.Collect(maps.Values(pools(c))), unsettled) {
		return
	}
	if slices.ContainsFunc(c.State().Groups(), func(g directory.Group) bool { return r.cfg.GroupCutOff(g.ID) }) {
		return
	}
	if _, err := r.cfg.Settle(ctx); err != nil && ctx.Err() == nil {
		r.cfg.Log.Debug("cannot record the rooms in the global groups yet", "err", err)
	}
}

// open adds groups to a region if they would have all the replicas that the default policy requires.
func (r *Regions) open(ctx context.Context, region string) {
	c := r.cfg.Cluster
	nodes := stableNodes(c, region)
	policy := c.Policy(directory.Group{ID: 1, Region: region}) // any ID but that of the directory
	if nodes == 0 || geo.Place(policy, c.Nodes(), geo.Config{}, c.Distances()).UnderReplicated != "" {
		return
	}
	r.add(ctx, region, cmp.Or(r.cfg.GroupsPerRegion, geo.GroupsFor(policy.Survive, nodes)))
}

func (r *Regions) add(ctx context.Context, region string, count int) {
	r.cfg.Log.Info("audit: adding the first groups of a region", "region", region, "groups", count)
	if err := r.cfg.AddGroups(ctx, region, count); err != nil && ctx.Err() == nil {
		r.cfg.Log.Info("cannot add the first groups of a region now; retrying later", "region", region, "err", err)
		backoff.Sleep(ctx, addRetryDelay)
	}
}

package growth

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
)

const (
	// growthInterval is the time between two checks of the regions.
	growthInterval = 30 * time.Second
	// replicaTimeout is how long one check waits for new groups to get their replicas.
	replicaTimeout = 10 * time.Second
	// maxPasses is how often a group is scanned for rooms that failed to move. They then stay.
	maxPasses = 3
)

// callRetries covers an election, and a node whose directory lags.
var callRetries = retry.Policy{Delay: 200 * time.Millisecond, MaxDelay: time.Second, Timeout: 2 * cluster.RequestTimeout}

// Config lists what a Controller needs.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Router   *router.Router
	Log      *slog.Logger
	// AddGroups is placement.Reconciler.Grow, and Settle is migration.Service.Settle.
	AddGroups func(ctx context.Context, region string, count int) error
	Settle    func(context.Context) (admin.SettleInfo, error)
}

// Controller grows the regions while this node leads group 0.
type Controller struct {
	cfg     Config
	samples map[uint32]sample
	// balanced has the number of groups over which each region's rooms were last spread.
	balanced map[string]int
	// partial has, for a region whose spreading waits for disk space, the groups that have got their rooms.
	partial map[string][]uint32
}

// New returns a Controller.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, samples: map[uint32]sample{}, balanced: map[string]int{}, partial: map[string][]uint32{}}
}

// Run checks the regions until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, growthInterval); ctx.Err() == nil; backoff.Sleep(ctx, growthInterval) {
		if !c.mayAct() {
			clear(c.samples)
			continue
		}
		finished := true
		for _, region := range slices.Sorted(maps.Keys(pools(c.cfg.Cluster))) {
			if err := c.grow(ctx, region); err != nil && ctx.Err() == nil {
				c.cfg.Log.Info("cannot check or grow a region's groups now; retrying later", "region", region, "err", err)
				finished = false
			}
		}
		if finished {
			c.settle(ctx)
		}
	}
	return nil
}

// mayAct reports whether this node leads group 0, and nothing asks for rooms to stay in place.
func (c *Controller) mayAct() bool {
	state := c.cfg.Cluster.State()
	return c.cfg.Replicas.Host().Leader(0) == c.cfg.Cluster.Node && c.cfg.Cluster.Supports(directory.LevelLifecycle) && !state.Paused() &&
		!slices.ContainsFunc(state.Apps(), func(a directory.App) bool { return a.Restoring != "" })
}

// pools returns the groups with the default policy of each ordinary region.
func pools(c *cluster.Cluster) map[string][]directory.Group {
	state, pools := c.State(), map[string][]directory.Group{}
	for _, g := range state.Groups() {
		if g.Equal(directory.Class{}) && g.Origin.Equal(g.Class) && !state.IsSite(g.Region) {
			pools[g.Pool()] = append(pools[g.Pool()], g)
		}
	}
	return pools
}

// unsettled reports whether some groups of a pool may lack rooms that belong in them.
func unsettled(pool []directory.Group) bool {
	return len(pool) > 1 && slices.ContainsFunc(pool, func(g directory.Group) bool { return g.Since > 0 })
}

// grow adds the groups that a region needs, and spreads its rooms over them.
func (c *Controller) grow(ctx context.Context, region string) error {
	if err := c.rebalance(ctx, region); err != nil {
		return err
	}
	nodes := stableNodes(c.cfg.Cluster, region)
	if home := c.cfg.Cluster.State().Successor(c.cfg.Cluster.LeaderRegion(region)); home != region {
		nodes = min(stableNodes(c.cfg.Cluster, home), 1) // global groups and those of a closed region grow only by load
	}
	if nodes == 0 {
		return nil
	}
	var samples []sample
	for _, g := range pools(c.cfg.Cluster)[region] {
		load, err := call(ctx, c, g.ID, peerop.LoadOfGroup, peerop.GroupLoadArgs{Group: g.ID})
		if err != nil {
			return err
		}
		c.samples[g.ID] = c.samples[g.ID].next(load, time.Now())
		samples = append(samples, c.samples[g.ID])
	}
	if _, waiting := c.partial[region]; waiting {
		for i := range samples {
			samples[i].busy = 0 // more groups relieve none until rooms can move
		}
	}
	count, reason := wanted(geo.Survive(c.cfg.Cluster.DefaultSurvive()), nodes, samples)
	if count == len(samples) || !c.mayAct() {
		return nil
	}
	c.cfg.Log.Info("audit: adding groups to a region", "region", region, "from", len(samples), "to", count, "reason", reason)
	if err := c.cfg.AddGroups(ctx, region, count-len(samples)); err != nil {
		return err
	}
	return c.rebalance(ctx, region)
}

// stableNodes counts the live nodes of a region. It returns 0 while one has only just come up.
func stableNodes(c *cluster.Cluster, region string) (count int) {
	for _, n := range c.Nodes() {
		if n.Region != region || n.State != geo.Alive {
			continue
		}
		if c.AliveFor(n.Node) < cluster.StableUptime {
			return 0
		}
		count++
	}
	return count
}

// rebalance moves the rooms of a region to the groups that were added to it. A group that is short
// of disk space gets its rooms later. That is no error, so that the region can still grow onto new nodes.
func (c *Controller) rebalance(ctx context.Context, region string) error {
	pool := pools(c.cfg.Cluster)[region]
	if !unsettled(pool) || c.balanced[region] == len(pool) {
		delete(c.partial, region) // an operator or another leader may have settled the placement
		return nil
	}
	targets := c.withSpace(pool)
	if served, waiting := c.partial[region]; waiting && slices.Equal(served, targets) {
		return nil
	}
	delete(c.partial, region)
	if err := c.awaitReplicas(ctx, region); err != nil {
		return err
	}
	defer clear(c.samples) // moves keep groups busy
	left := 0
	for _, g := range pool {
		failed, err := c.moveDisplaced(ctx, g.ID)
		for pass := 1; pass < maxPasses && failed > 0 && err == nil; pass++ {
			failed, err = c.moveDisplaced(ctx, g.ID)
		}
		if err != nil {
			return err
		}
		left += failed
	}
	targets = slices.DeleteFunc(targets, func(group uint32) bool { return !c.cfg.Cluster.HasSpaceForRooms(group) })
	if left > 0 && len(targets) < len(pool) {
		c.partial[region] = targets
		c.cfg.Log.Warn("rooms wait for disk space before they move to a region's new groups", "region", region, "rooms", left)
		return nil
	}
	c.balanced[region] = len(pool)
	c.cfg.Log.Info("spread a region's rooms over its groups", "region", region, "groups", len(pool))
	return nil
}

// withSpace returns the groups of a pool that have disk space for more rooms.
func (c *Controller) withSpace(pool []directory.Group) (groups []uint32) {
	for _, g := range pool {
		if c.cfg.Cluster.HasSpaceForRooms(g.ID) {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// awaitReplicas waits until each group of a region has as many replicas as the oldest, so that no
// room loses a copy by moving.
func (c *Controller) awaitReplicas(ctx context.Context, region string) error {
	replicas := func(g directory.Group) int { return len(g.Replicas().Voters) + len(g.Replicas().Learners) }
	for deadline := time.Now().Add(replicaTimeout); ctx.Err() == nil; backoff.Sleep(ctx, replicaTimeout/20) {
		pool := pools(c.cfg.Cluster)[region]
		i := slices.IndexFunc(pool, func(g directory.Group) bool { return replicas(g) < replicas(pool[0]) })
		if i < 0 {
			break
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("group %d has fewer replicas than group %d", pool[i].ID, pool[0].ID)
		}
	}
	return ctx.Err()
}

// moveDisplaced moves the rooms of a group that belong in another one, and returns how many failed.
func (c *Controller) moveDisplaced(ctx context.Context, group uint32) (failed int, err error) {
	args := peerop.DisplacedRoomsArgs{Group: group, Placement: c.cfg.Cluster.State().Placement()}
	for c.mayAct() {
		page, err := call(ctx, c, group, peerop.RebalanceRooms, args)
		if failed += page.Failed; err != nil || page.Done {
			return failed, err
		}
		args.AfterApp, args.AfterRoom = page.AfterApp, page.AfterRoom
	}
	return failed, fmt.Errorf("stopped moving the rooms of group %d: placement is paused, a restore is running, or the directory has another leader", group)
}

// settle discards the placements from before the growth, which shortens lookups. It needs all groups.
func (c *Controller) settle(ctx context.Context) {
	needed := false
	for region, pool := range pools(c.cfg.Cluster) {
		if unsettled(pool) && c.balanced[region] != len(pool) {
			return
		}
		needed = needed || unsettled(pool)
	}
	cutOff := func(g directory.Group) bool { return c.cfg.Router.GroupCutOff(g.ID) }
	for needed && c.mayAct() && !slices.ContainsFunc(c.cfg.Cluster.State().Groups(), cutOff) {
		progress, err := c.cfg.Settle(ctx)
		if err != nil && ctx.Err() == nil {
			c.cfg.Log.Info("cannot settle the placement yet; retrying later", "err", err)
		}
		needed = err == nil && !progress.Settled
	}
}

// call runs an operation on the leader of a group, with retries.
func call[A, R any](ctx context.Context, c *Controller, group uint32, op admin.Op[A, R], args A) (result R, err error) {
	if c.cfg.Router.GroupCutOff(group) {
		return result, fmt.Errorf("group %d cannot be reached", group)
	}
	err = callRetries.Do(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
		result, err = query.CallLeader(ctx, c.cfg.Registry, group, op, args)
		return err
	})
	return result, err
}

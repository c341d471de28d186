package simcluster

import (
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

// awaitSpread waits for what a cluster does by itself once it has three regions: each PoP leads a group
// with three voters, and the global groups have the room IDs and the app's settings.
func (d *Deployment) awaitSpread(pops []PoP) {
	d.T.Helper()
	storing := d.First().Parts.Cluster.StoringRegions()
	if !d.First().Directory().Spread() || len(storing) < cluster.SurvivingRegions {
		return
	}
	for _, pop := range pops {
		if slices.Contains(storing, pop.Region) {
			d.Await("the voters of "+pop.Region, 3*time.Minute, func() bool { return d.isPlaced(pop.Region) })
		}
	}
	d.Await("the global groups", 3*time.Minute, func() bool { return d.isPlaced(directory.GlobalRegion) && d.followsPlan(0) })
	for id, r := range d.Nodes {
		d.Await("a settled placement at "+id, 3*time.Minute, func() bool { return r.Node.Directory().GlobalSettled() })
	}
	d.Await("the app's store in a global group", time.Minute, func() bool {
		return !d.First().Directory().IsGlobal("demo") || slices.Equal(d.RegionsHolding("demo", room.StoreRoom), []string{directory.GlobalRegion})
	})
}

func (d *Deployment) isPlaced(region string) bool {
	groups := slices.DeleteFunc(d.First().Directory().Groups(), func(g directory.Group) bool { return g.Region != region })
	unfinished := func(g directory.Group) bool { return len(g.Replicas().Voters) != 3 || !d.followsPlan(g.ID) }
	return len(groups) > 0 && !slices.ContainsFunc(groups, unfinished)
}

func (d *Deployment) followsPlan(group uint32) bool {
	plan, err := OperateOn(d.World, d.First().ID(), admin.ExplainGroup, admin.GroupPlanArgs{Group: group})
	return err == nil && plan.Next == "" && slices.Equal(Sorted(plan.Voters), Sorted(plan.WantVoters))
}

// RegionsHolding returns the region of each group that accepts a room's events on any running node.
func (w *World) RegionsHolding(app, name string) (regions []string) {
	var groups []uint32
	for _, r := range w.Nodes {
		held, _ := r.Node.LivesIn(app, name)
		groups = append(groups, held...)
	}
	slices.Sort(groups)
	for _, id := range slices.Compact(groups) {
		g, _ := w.First().Directory().Group(id)
		regions = append(regions, g.Region)
	}
	return regions
}

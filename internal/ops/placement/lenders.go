package placement

import (
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
)

// maxLenderRatio is the largest round trip to a new lender, relative to the one that it replaces. The gain
// must be worth a copy of the group, and far beyond jitter.
const maxLenderRatio = 0.75

// minLenderGain keeps the jitter of short round trips from moving replicas back and forth.
const minLenderGain = 15 * time.Millisecond

// openedWithin returns the regions whose first group began to take rooms within a period before now.
func openedWithin(groups []directory.Group, now time.Time, period time.Duration) (regions []string) {
	first := map[string]int64{}
	for _, g := range groups {
		if opened, seen := first[g.Region]; !seen || g.Opened < opened {
			first[g.Region] = g.Opened
		}
	}
	for region, opened := range first {
		if opened > now.Add(-period).UnixMilli() {
			regions = append(regions, region)
		}
	}
	return regions
}

// withNewLender replaces the farthest borrowed voter of want with a node of a much nearer one of newRegions.
// geo.Place reconsiders only the nearest lender, for which every commit waits. The farthest takes over that
// part while the nearest is down.
func withNewLender(
	want geo.Placement, newRegions []string, p geo.Policy, nodes []geo.NodeState, now geo.Config, d geo.Distances,
) geo.Placement {
	byID := map[string]geo.NodeState{}
	for _, n := range nodes {
		byID[n.Node] = n
	}
	var lenders []string
	var farthest string
	var longest time.Duration
	for _, voter := range want.Voters {
		n := byID[voter]
		if n.State != geo.Alive || !slices.Contains(now.Voters, voter) { // a repair or another move comes first
			return want
		}
		if n.Region == p.Home {
			continue
		}
		lenders = append(lenders, n.Region)
		if rtt, _ := d.RTT(p.Home, n.Region); rtt > longest {
			farthest, longest = n.Region, rtt
		}
	}
	muchNearer := func(region string) bool {
		rtt, known := d.RTT(p.Home, region)
		isNew := slices.Contains(newRegions, region) && !slices.Contains(lenders, region)
		gains := float64(rtt) < maxLenderRatio*float64(longest) && longest-rtt >= minLenderGain
		return isNew && known && gains
	}
	p.Lenders = slices.DeleteFunc(slices.Clone(p.Lenders), func(region string) bool {
		return region == farthest || !slices.Contains(lenders, region) && !muchNearer(region)
	})
	other := geo.Place(p, nodes, now, d)
	stays := func(id string) bool { return slices.Contains(want.Voters, id) }
	added := slices.DeleteFunc(slices.Clone(other.Voters), stays)
	if len(added) != 1 || len(other.Voters) != len(want.Voters) {
		return want
	}
	if n := byID[added[0]]; !muchNearer(n.Region) || n.Shortage != geo.NoShortage {
		return want
	}
	return other
}

// preferNewLender applies [withNewLender] at a leader in the group's home, which has measured the distances.
// The candidates are the lenders that an operator has chosen. Otherwise only regions that opened while this
// process ran count, so that neither an upgrade nor a restart moves a replica.
func (r *Reconciler) preferNewLender(
	want geo.Placement, g directory.Group, p geo.Policy, nodes []geo.NodeState, now geo.Config,
) geo.Placement {
	c := r.cfg.Cluster
	if !reconsidersLenders(g, p) || now.Leader != c.Node || c.Region != p.Home {
		return want
	}
	choice, chosen := c.ChosenLenders(g)
	candidates := choice.From
	if !chosen {
		candidates = openedWithin(c.State().Groups(), c.Now(), time.Since(r.started))
	}
	if len(candidates) == 0 {
		return want
	}
	return withNewLender(want, candidates, p, nodes, now, c.Distances())
}

// reconsidersLenders is false for a group in which an operator has placed a voter.
func reconsidersLenders(g directory.Group, p geo.Policy) bool {
	return p.Survive == geo.SurviveNode && len(p.Lenders) > 0 && g.Chosen == ""
}

// Settled predicts where a group's replicas will be once its leader has made all its moves.
func Settled(c *cluster.Cluster, g directory.Group) geo.Placement {
	choice, _ := c.ChosenLenders(g)
	return settledAmong(c, g, c.Policy(g), choice.From)
}

func settledAmong(c *cluster.Cluster, g directory.Group, p geo.Policy, candidates []string) (want geo.Placement) {
	nodes, now := c.Nodes(), geo.Config{Voters: g.Replicas().Voters, Learners: g.Replicas().Learners}
	const rounds = 3 // one finds the leader, and each further one can replace a lender
	for range rounds {
		want = geo.Place(p, nodes, now, c.Distances())
		if len(want.Voters) == 0 {
			break
		}
		if reconsidersLenders(g, p) && len(candidates) > 0 {
			want = withNewLender(want, candidates, p, nodes, now, c.Distances())
		}
		now = geo.Config{Voters: want.Voters, Learners: want.Learners, Leader: want.Voters[0]}
	}
	return want
}

// NearerLenders returns advice for this node's region, whose distances it has measured. It is zero unless
// a region is much nearer than a lender that would otherwise stay.
func NearerLenders(c *cluster.Cluster) (advice peerop.LenderAdvice) {
	for _, g := range c.OrdinaryGroups() {
		if g.Region != c.Region || !g.Equal(directory.Class{}) || len(c.LendersOf(g.Region, g.Replicas().Voters)) == 0 {
			continue
		}
		p, candidates := c.Policy(g), c.StoringRegions()
		if choice, chosen := c.ChosenLenders(g); chosen { // the operator has already decided against the older regions
			candidates = openedWithin(c.State().Groups(), c.Now(), c.Now().Sub(time.UnixMilli(choice.At)))
			p.Allow, p.Lenders = slices.Concat(p.Allow, candidates), slices.Concat(p.Lenders, candidates)
		}
		now := c.LendersOf(g.Region, Settled(c, g).Voters)
		nearer := without(c.LendersOf(g.Region, settledAmong(c, g, p, candidates).Voters), now...)
		if len(nearer) > 0 {
			return peerop.LenderAdvice{Now: roundTrips(c, now), Nearer: roundTrips(c, nearer)}
		}
	}
	return advice
}

func roundTrips(c *cluster.Cluster, regions []string) map[string]time.Duration {
	trips := map[string]time.Duration{}
	for _, region := range regions {
		trips[region], _ = c.Distances().RTT(c.Region, region)
	}
	return trips
}

package regions

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/wire"
)

// A closure is a possible change, with its outcome.
type closure struct {
	directory.Closure
	after *cluster.Cluster
	moves []move // of the groups that have their home or a replica in the region
}

// previewClosure assumes that the groups that allow none of the successors are empty, unless the region is lost.
func previewClosure(c *cluster.Cluster, change directory.Closure) (p closure, err error) {
	for _, g := range groupsIn(c.State(), change.Region) {
		if !change.Lost && !slices.ContainsFunc(change.Successors, g.Allows) {
			change.Empty = append(change.Empty, g.ID)
		}
	}
	p.Closure = change
	change.Lost, change.Empty = true, nil // a rule that blocks the change must not hide the rest of the plan
	if p.after, err = c.After(directory.Change{CloseRegion: p.Closure}); err != nil {
		p.after, err = c.After(directory.Change{CloseRegion: change})
	}
	if err != nil {
		return p, err
	}
	p.moves = slices.DeleteFunc(placements(p.after), func(m move) bool {
		before, _ := c.State().Group(m.ID)
		return before.Region != p.Region && !slices.Contains(regionsOf(c.State(), m.holders()), p.Region)
	})
	return p, nil
}

// drawbacks rates the outcome, the gravest aspect first. Less is better.
func (p closure) drawbacks() []int {
	return []int{len(shortOfSpace(p.after, p.moves, budget.Full)), len(weakened(p.moves)), len(shortOfSpace(p.after, p.moves, budget.Low))}
}

// bestClosure tries each of change.Successors as the first, and returns the earliest with the least drawbacks.
func bestClosure(c *cluster.Cluster, change directory.Closure) (best closure, err error) {
	all := change.Successors
	if len(all) == 0 {
		return best, wire.Errorf(wire.CodeConflict, "region %.140q cannot be closed: no other open region has a running node that others can dial", change.Region)
	}
	for i, first := range all {
		change.Successors = withFirst(first, all)
		p, err := previewClosure(c, change)
		if err != nil {
			return p, err
		}
		if i == 0 || slices.Compare(p.drawbacks(), best.drawbacks()) < 0 {
			best = p
		}
		if slices.Max(best.drawbacks()) == 0 {
			break
		}
	}
	return best, nil
}

func withFirst(first string, regions []string) []string {
	return append([]string{first}, slices.DeleteFunc(slices.Clone(regions), func(region string) bool { return region == first })...)
}

// successors returns the regions that can take over for one, the nearest first. Until a cluster is
// spread, those that hold rooms come before all others.
func successors(c *cluster.Cluster, of string) []string {
	regions := slices.DeleteFunc(c.StoringRegions(), func(region string) bool { return region == of || !isUp(c, region) })
	distance := func(region string) time.Duration {
		if rtt, known := c.Distances().RTT(of, region); known {
			return rtt
		}
		return math.MaxInt64
	}
	slices.SortStableFunc(regions, func(a, b string) int { return cmp.Compare(distance(a), distance(b)) })
	if c.State().Spread() {
		return regions
	}
	return preferring(c.RoomRegions(), regions)
}

// preferring moves the preferred names to the front, and otherwise keeps the order.
func preferring(preferred, names []string) []string {
	var front, back []string
	for _, name := range names {
		if slices.Contains(preferred, name) {
			front = append(front, name)
		} else {
			back = append(back, name)
		}
	}
	return append(front, back...)
}

// isUp reports whether a region has a node that can take replicas.
func isUp(c *cluster.Cluster, region string) bool {
	return slices.ContainsFunc(c.Nodes(), func(n geo.NodeState) bool { return n.Region == region && n.State == geo.Alive })
}

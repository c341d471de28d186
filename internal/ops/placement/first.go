package placement

import (
	"fmt"
	"slices"

	"github.com/starling-im/starling/geo"
)

// FirstVoters returns the voters of the ith of a region's groups in a new cluster. If the region has
// several groups because of its size, its nodes take turns: a hash would give some twice the replicas of others.
func FirstVoters(region string, survive geo.Survive, sites []geo.Site, id uint32, i, groups int) []string {
	var nodes []string
	for _, s := range sites {
		if s.Region == region {
			nodes = append(nodes, s.Node)
		}
	}
	takesTurns := survive == geo.SurviveNode && groups > 1 && groups == geo.GroupsFor(survive, len(nodes))
	if !takesTurns {
		return geo.Voters(region, survive, sites, geo.Pops(), fmt.Sprint("group/", id))
	}
	slices.Sort(nodes)
	first := i * len(nodes) / groups
	return []string{nodes[first], nodes[(first+1)%len(nodes)], nodes[(first+2)%len(nodes)]}
}

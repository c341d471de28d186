package pki

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// excludedHubs returns mesh.Admission.NoHubIn for this node.
func (m *Manager) excludedHubs(state *directory.State) []string {
	if !state.IsSite(m.cluster.Region) {
		return nil
	}
	var regions []string
	for _, n := range state.Nodes() {
		if !state.IsRevoked(n.ID) {
			regions = append(regions, n.Region)
		}
	}
	slices.Sort(regions)
	return slices.DeleteFunc(excludedRegions(m.cluster.Region, slices.Compact(regions), state.Groups()), state.IsSite)
}

// excludedRegions returns the regions that some content on a site's uplink must not pass through.
// It goes by groups, because a room keeps its group's limits after its rule is gone. A group that
// excludes the site, or allows nothing else, crosses the uplink only if a rule allows any transit.
func excludedRegions(site string, regions []string, groups []directory.Group) (excluded []string) {
	var limits []directory.Class
	for _, g := range groups {
		if len(g.Allow)+len(g.Forbid) > 0 && g.Allows(site) && slices.ContainsFunc(regions, func(r string) bool { return r != site && g.Allows(r) }) {
			limits = append(limits, g.Class)
		}
	}
	for _, region := range regions {
		if slices.ContainsFunc(limits, func(c directory.Class) bool { return !c.Allows(region) }) {
			excluded = append(excluded, region)
		}
	}
	return excluded
}

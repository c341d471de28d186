package site

import (
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

// uncopied returns the groups of a site that could not be recovered from an ordinary node. The
// directory lists a copy from the moment it is added, which can be long before it has the data.
func uncopied(state *directory.State, site directory.Site, uplinks []peerop.Uplink) (groups []uint32) {
	for _, g := range state.SiteGroups(site.Name) {
		filled := slices.DeleteFunc(copies(state, g), func(node string) bool {
			return slices.ContainsFunc(uplinks, func(u peerop.Uplink) bool { return slices.Contains(u.Filling[g.ID], node) })
		})
		if len(filled) == 0 {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// filling returns the nodes that lack the first data of each of a site's groups. An ordinary node
// knows that of itself. A leader at the site knows it of the others while it has a link.
func (s *Service) filling(site directory.Site, linked bool) map[uint32][]string {
	c, statuses := s.cfg.Cluster, map[uint32]consensus.Status{}
	for _, status := range s.cfg.Replicas.Host().Status() {
		statuses[status.ID] = status
	}
	found := map[uint32][]string{}
	for _, g := range c.State().SiteGroups(site.Name) {
		if nodes := unfilled(statuses[g.ID], c.Node, c.AtSite()); len(nodes) > 0 && (linked || !c.AtSite()) {
			found[g.ID] = nodes
		}
	}
	return found
}

// unfilled returns the nodes that self knows to lack the log up to their own addition to a group.
// The status is zero if self has no replica.
func unfilled(status consensus.Status, self string, atSite bool) (nodes []string) {
	if !atSite && !slices.ContainsFunc(status.Replicas, func(r consensus.Replica) bool { return r.Node == self }) {
		return []string{self}
	}
	for _, r := range status.Replicas {
		if atSite && status.Leader == self && r.Match < status.ConfigIndex {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

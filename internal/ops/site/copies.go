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

// filling returns, for each group of a site, the nodes that have not finished their initial copy.
// An ordinary node reports only itself. A leader at the site reports the others, while it is online.
func (s *Service) filling(site directory.Site, linked bool) map[uint32][]string {
	c, statuses := s.cfg.Cluster, map[uint32]consensus.Status{}
	for _, status := range s.cfg.Replicas.Host().Status() {
		statuses[status.ID] = status
	}
	found := map[uint32][]string{}
	for _, g := range c.State().SiteGroups(site.Name) {
		if nodes := stillCopying(statuses[g.ID], c.Node, c.AtSite()); len(nodes) > 0 && (linked || !c.AtSite()) {
			found[g.ID] = nodes
		}
	}
	return found
}

// stillCopying returns the nodes whose log ends before the entry that added them to the group, as far
// as the status of self shows. The status is zero if self has no replica.
func stillCopying(status consensus.Status, self string, atSite bool) (nodes []string) {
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

package function

import (
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
)

// maxNamedSources limits the nodes or groups that a warning names.
const maxNamedSources = 8

// incomplete returns the warning of a listing that lacks some nodes or groups, or "".
func incomplete(kind string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	if more := len(names) - maxNamedSources; more > 0 {
		names = append(names[:maxNamedSources:maxNamedSources], fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("the list may be incomplete, because these %s did not answer: %s", kind, strings.Join(names, ", "))
}

// silentNodes returns the nodes of an app that query.GatherChecked has reported as failed, or has not asked.
func (s *Service) silentNodes(app string, failed []string) (nodes []string) {
	c := s.cfg.Cluster
	for _, m := range c.View().Members {
		if slices.Contains(failed, m.ID) || m.ID != c.Node && !m.Linked {
			nodes = append(nodes, m.ID)
		}
	}
	return c.Serving(nodes, app)
}

// silentGroups returns the groups of an app, or of one room, whose leader may not have answered.
func (s *Service) silentGroups(app, name string, failed []string) (silent []string) {
	groups := s.cfg.Cluster.GroupsOf(app)
	if name != "" {
		groups = []uint32{s.cfg.Router.LikelyGroup(room.ID{App: app, Room: name})}
	}
	answered := func(node string) bool { return s.cfg.Cluster.Reachable(node) && !slices.Contains(failed, node) }
	for _, group := range groups {
		leaders := s.cfg.Cluster.Replicas(group).Voters // only a replica knows which of them it is
		if s.cfg.Replicas.Has(group) {
			leaders = []string{s.cfg.Replicas.Host().Leader(group)}
		}
		if slices.ContainsFunc(leaders, func(node string) bool { return !answered(node) }) {
			silent = append(silent, fmt.Sprint(group))
		}
	}
	return silent
}

package usage

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/starling-im/starling/internal/peerop"
)

// groupPrefix and a group's ID replace the node in the storedDay records of a group whose quorum is
// unreachable. All its remaining replicas report under that key, so the group counts once.
const groupPrefix = "group/"

// lacksQuorum reports whether at most half of a group's voters are present.
func (m *Meter) lacksQuorum(group uint32, present func(node string) bool) bool {
	voters := m.cfg.Cluster.Replicas(group).Voters
	absent := slices.DeleteFunc(slices.Clone(voters), present)
	return len(voters) > 0 && 2*len(absent) >= len(voters)
}

// groupsWithoutQuorum returns the groups whose size this node reports in place of their leader.
func (m *Meter) groupsWithoutQuorum() map[uint32]bool {
	c, groups := m.cfg.Cluster, map[uint32]bool{}
	if c.AtSite() { // a site reports only for its own nodes
		return groups
	}
	reachable := func(node string) bool { return node == c.Node || c.Reachable(node) }
	for _, g := range c.State().Groups() {
		if m.cfg.Replicas.Has(g.ID) && m.lacksQuorum(g.ID, reachable) {
			groups[g.ID] = true
		}
	}
	for group := range m.cfg.Replicas.Led() {
		delete(groups, group)
	}
	return groups
}

// dropLedGroups removes the records of groups whose quorum has answered, because the leader reports them.
func (m *Meter) dropLedGroups(records usageRecords, answered map[string]bool) {
	maps.DeleteFunc(records, func(k peerop.UsageKey, _ peerop.UsageRecord) bool {
		id, ok := strings.CutPrefix(k.Node, groupPrefix)
		if !ok {
			return false
		}
		group, err := strconv.ParseUint(id, 10, 32)
		return err == nil && !m.lacksQuorum(uint32(group), func(node string) bool { return answered[node] })
	})
}

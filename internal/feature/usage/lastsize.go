package usage

import (
	"maps"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

// A size that nobody reports must not count as zero. A total therefore names its parts, and the previous total
// supplies the missing ones. Every node has that total, so it outlasts a coordinator.

// addSizePartsLocked says which parts this node's sizes cover. It adds every app with a storage quota, so that
// the node has a total before the app's clients come to it. The caller holds m.mu.
func (m *Meter) addSizePartsLocked(demand map[string]peerop.Demand, led map[uint32]uint64) {
	for _, app := range m.cfg.Cluster.State().Apps() {
		if app.Quota.Stored == 0 && app.Quota.Files == 0 {
			continue
		}
		d := demand[app.Name]
		if app.Quota.Stored > 0 {
			d.StoredByGroup = map[uint32]uint64{}
			for group := range led {
				if sizes, measured := m.groupSizes[group]; measured {
					d.StoredByGroup[group] = sizes[app.Name].events
				}
			}
		}
		if app.Quota.Files > 0 {
			d.FilesByNode = map[string]uint64{m.cfg.Cluster.Node: d.Files}
			d.FilesUnknown = slices.ContainsFunc(m.fileStores, func(s FileStore) bool { return !s.IsMeasured() })
		}
		demand[app.Name] = d
	}
}

// keepLastSizes completes the sizes in total. It does not change the maps of total's values.
func (m *Meter) keepLastSizes(total map[string]peerop.Demand) {
	if !m.cfg.Cluster.Supports(directory.LevelRelease08) { // older nodes name no parts, which would count twice
		return
	}
	for app, sum := range total {
		last, _ := m.quotas.totalDemand(app)
		total[app] = withLastSizes(m.cfg.Cluster.State(), m.quota(app), sum, last)
	}
}

func withLastSizes(state *directory.State, q directory.Quota, sum, last peerop.Demand) peerop.Demand {
	groups, nodes := map[uint32]uint64{}, map[string]uint64{}
	for group, events := range last.StoredByGroup {
		_, reported := sum.StoredByGroup[group]
		_, exists := state.Group(group)
		isMissing := exists && !reported
		if isMissing && q.Stored > 0 {
			groups[group] = events
			sum.Stored += events
		}
	}
	for node, bytes := range last.FilesByNode {
		_, reported := sum.FilesByNode[node]
		isMissing := !reported && mayReturn(state, node)
		if isMissing && bytes > 0 {
			nodes[node] = bytes
		}
	}
	// Other nodes begin to count the files of a silent one, so adding its last size could count them twice.
	if q.Files > 0 && (sum.FilesUnknown || len(nodes) > 0) {
		sum.Files = max(sum.Files, last.Files)
	}
	sum.StoredByGroup, sum.FilesByNode = addParts(groups, sum.StoredByGroup), addParts(nodes, sum.FilesByNode)
	return sum
}

// mayReturn reports whether a silent node can report its files again.
func mayReturn(state *directory.State, node string) bool {
	_, isMember := state.Node(node)
	return isMember && !state.IsRevoked(node)
}

// addParts copies more into parts, which may be nil.
func addParts[K comparable](parts, more map[K]uint64) map[K]uint64 {
	if len(parts) == 0 {
		return maps.Clone(more)
	}
	maps.Copy(parts, more)
	return parts
}

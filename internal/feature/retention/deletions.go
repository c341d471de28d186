package retention

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// maxListedDeletions limits the result of admin.AppDeletions, and maxListedRemains each of its lists.
const maxListedDeletions, maxListedRemains = 20, 100

// listDeletions handles admin.AppDeletions.
func (s *Service) listDeletions(ctx context.Context, _ relay.Peer, a admin.AppDeletionsArgs) ([]admin.AppDeletion, error) {
	state := s.cfg.Cluster.State()
	var selected []directory.Deletion
	for _, d := range slices.Backward(state.Deletions()) {
		if (a.App == "" || a.App == d.App) && len(selected) < maxListedDeletions {
			selected = append(selected, d)
		}
	}
	list := []admin.AppDeletion{}
	if len(selected) == 0 {
		return list, nil
	}
	progress := s.gatherPurges(ctx, selected)
	for _, d := range selected {
		remains, free := progress.remains(state, d), d.Number <= state.Released()
		list = append(list, admin.AppDeletion{
			App: d.App, ID: d.ID, NameFree: free, Purged: free && len(remains) == 0, Remains: remains[:min(len(remains), maxListedRemains)],
		})
	}
	return query.Fit(list), nil
}

// purgeProgress is what the responding nodes report.
type purgeProgress struct {
	nodes   map[string]peerop.NodePurges
	removed map[uint32]uint64 // by group: the last deletion that any replica has applied
}

func (s *Service) gatherPurges(ctx context.Context, deletions []directory.Deletion) purgeProgress {
	args := peerop.PurgeProgressArgs{Deletions: []uint64{}}
	for _, d := range deletions {
		args.Deletions = append(args.Deletions, d.Number)
	}
	p := purgeProgress{map[string]peerop.NodePurges{}, map[uint32]uint64{}}
	for _, n := range query.Gather(ctx, s.cfg.Registry, peerop.PurgeProgress, args) {
		p.nodes[n.Node] = n
		for _, r := range n.Replicas {
			p.removed[r.Group] = max(p.removed[r.Group], r.Removed)
		}
	}
	return p
}

// awaits reports whether a group may still have rooms of a deleted app. A site that never had the
// app delays nothing, even while it is offline.
func (p purgeProgress) awaits(state *directory.State, g directory.Group, d directory.Deletion) bool {
	return d.Number > max(state.Released(), p.removed[g.ID]) && state.NameIn(g.Region, d) == d.App
}

func (p purgeProgress) remains(state *directory.State, d directory.Deletion) (all []admin.AppRemains) {
	for _, g := range state.Groups() {
		if p.awaits(state, g, d) {
			all = append(all, admin.AppRemains{What: admin.RemainsRooms, Group: g.ID})
		}
	}
	for _, n := range state.Nodes() {
		if state.NameIn(n.Region, d) != d.App || state.IsRevoked(n.ID) { // a revoked node can never confirm
			continue
		}
		kinds, known := p.nodes[n.ID].Remains[d.Number]
		if !known {
			all = append(all, admin.AppRemains{What: admin.RemainsUnknown, Node: n.ID})
			continue
		}
		for _, what := range kinds {
			all = append(all, admin.AppRemains{What: what, Node: n.ID})
		}
		for _, r := range p.nodes[n.ID].Replicas {
			if g, _ := state.Group(r.Group); r.Scrubbed < d.Number && state.NameIn(g.Region, d) == d.App {
				all = append(all, admin.AppRemains{What: admin.RemainsReplica, Node: n.ID, Group: r.Group})
			}
		}
		for _, group := range unpurgedFor(p.nodes[n.ID], d.App) {
			all = append(all, admin.AppRemains{What: admin.RemainsReplica, Node: n.ID, Group: group})
		}
	}
	return all
}

// localPurges handles peerop.PurgeProgress.
func (s *Service) localPurges(ctx context.Context, _ relay.Peer, a peerop.PurgeProgressArgs) ([]peerop.NodePurges, error) {
	node := peerop.NodePurges{Node: s.cfg.Cluster.Node, Remains: map[uint64][]string{}}
	for _, d := range s.cfg.Directory.ClearedDeletions() {
		if slices.Contains(a.Deletions, d.Number) {
			node.Remains[d.Number] = s.cfg.Cluster.Remains(ctx, d)
		}
	}
	for _, scrubs := range s.scrubProgress() {
		if scrubs.Group == 0 {
			continue
		}
		replica := peerop.ReplicaPurges{Group: scrubs.Group}
		_ = s.cfg.Replicas.Read(scrubs.Group, func(r consensus.Reader) { // an unreadable replica is not purged
			for _, p := range room.Purges(r) {
				if replica.Removed = p.Number; p.Scrub <= scrubs.Done {
					replica.Scrubbed = p.Number
				}
			}
		})
		node.Replicas = append(node.Replicas, replica)
	}
	err := s.fillUnpurged(ctx, &node) // after the replicas, so that one that is dropped meanwhile is listed
	return []peerop.NodePurges{node}, err
}

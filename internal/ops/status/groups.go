package status

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// maxHashedRooms is the most rooms that a group may have for its replicas to be hashed.
const maxHashedRooms = 100_000

// listGroups returns one page of groups.
func (r *Reporter) listGroups(ctx context.Context, _ relay.Peer, args admin.GroupsArgs) ([]admin.GroupInfo, error) {
	groups := r.clusterGroups(ctx, peerop.GroupsArgs{Brief: args.Brief})
	if args.After != nil {
		groups = slices.DeleteFunc(groups, func(g admin.GroupInfo) bool { return g.ID <= *args.After })
	}
	return query.Fit(groups), nil
}

// clusterGroups describes all groups, ordered by id, from the reports of their replicas.
func (r *Reporter) clusterGroups(ctx context.Context, args peerop.GroupsArgs) []admin.GroupInfo {
	merged := mergeGroups(query.Gather(ctx, r.cfg.Registry, peerop.Groups, args))
	for _, g := range r.cluster.AllGroups() {
		if merged[g.ID] == nil { // no replica answered
			info := r.describeGroup(g.ID)
			merged[g.ID] = &info
		}
	}
	groups := make([]admin.GroupInfo, 0, len(merged))
	for _, g := range merged {
		slices.SortFunc(g.Replicas, func(a, b admin.ReplicaInfo) int { return cmp.Compare(a.Node, b.Node) })
		site, _ := r.cluster.State().SiteOfGroup(g.ID)
		g.Missing, g.SiteApps = r.missingReplicas(g), slices.Concat(site.Apps, site.DeletedApps)
		groups = append(groups, *g)
	}
	slices.SortFunc(groups, func(a, b admin.GroupInfo) int { return cmp.Compare(a.ID, b.ID) })
	return groups
}

// mergeGroups combines the reports of replicas by group. The newest term determines the
// leader. Replicas from before the group's last recovery are obsolete and left out.
func mergeGroups(reports []admin.GroupInfo) map[uint32]*admin.GroupInfo {
	merged := map[uint32]*admin.GroupInfo{}
	for _, report := range reports {
		switch g := merged[report.ID]; {
		case g == nil || report.Epoch > g.Epoch:
			merged[report.ID] = &report
		case report.Epoch == g.Epoch:
			g.Replicas = append(g.Replicas, report.Replicas...)
			g.Rooms = max(g.Rooms, report.Rooms)
			if report.Term > g.Term || report.Term == g.Term && g.Leader == "" {
				g.Term, g.Leader = report.Term, report.Leader
			}
		}
	}
	return merged
}

// missingReplicas returns the nodes that should have a replica of g and did not report one.
func (r *Reporter) missingReplicas(g *admin.GroupInfo) (nodes []string) {
	registered, _ := r.cluster.Group(g.ID)
	assigned := registered.Replicas()
	for _, node := range slices.Concat(assigned.Voters, assigned.Learners) {
		if !slices.ContainsFunc(g.Replicas, func(replica admin.ReplicaInfo) bool { return replica.Node == node }) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// describeGroup returns what the directory says about a group.
func (r *Reporter) describeGroup(id uint32) admin.GroupInfo {
	info := admin.GroupInfo{ID: id, Survive: r.cluster.DefaultSurvive(), Replicas: []admin.ReplicaInfo{}}
	// A replica can exist before its group appears in this node's copy of the directory.
	if g, ok := r.cluster.Group(id); ok {
		info.Region, info.Survive, info.Allow, info.Forbid = g.Region, string(r.cluster.Policy(g).Survive), g.Allow, g.Forbid
	}
	return info
}

// localGroups describes the replicas on this node.
func (r *Reporter) localGroups(withHashes bool) []admin.GroupInfo {
	groups := []admin.GroupInfo{}
	for _, s := range r.cfg.Replicas.Host().Status() {
		g := r.describeGroup(s.ID)
		g.Leader, g.Term, g.Epoch = s.Leader, s.Term, s.Epoch
		self := admin.ReplicaInfo{Node: r.cluster.Node, Region: r.cluster.Region, Applied: s.Applied, Voter: slices.Contains(s.Voters, r.cluster.Node)}
		_ = r.cfg.Replicas.Host().Read(s.ID, func(store consensus.Reader) {
			if g.Rooms = room.CountRooms(store); withHashes && g.Rooms <= maxHashedRooms {
				self.Hash = r.hashes.get(s.ID, s.Applied, func() string {
					hash := room.Hash(store)
					return hex.EncodeToString(hash[:8])
				})
			}
		})
		g.Replicas = append(g.Replicas, self)
		groups = append(groups, g)
	}
	return groups
}

// hashCache holds the latest hash of each replica. Computing one reads every room, and
// edge-node dev lists the groups many times a second while a cluster starts.
type hashCache struct {
	mu     sync.Mutex
	latest map[uint32]cachedHash
}

type cachedHash struct {
	applied uint64
	hash    string
}

// get returns the hash of a group at a log index, and calls compute if it is not cached.
func (c *hashCache) get(group uint32, applied uint64, compute func() string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached, ok := c.latest[group]; ok && cached.applied == applied {
		return cached.hash
	}
	if c.latest == nil {
		c.latest = map[uint32]cachedHash{}
	}
	hash := compute()
	c.latest[group] = cachedHash{applied, hash}
	return hash
}

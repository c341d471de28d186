package health

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/ops/confine"
	"github.com/starling-im/starling/internal/ops/regions"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// reportTimeout is how long a node may take to answer. It allows for lossy links and busy machines.
const reportTimeout = 4 * time.Second

// A snapshot is everything that the rules know about a cluster.
type snapshot struct {
	self    string    // the node that collected it
	now     time.Time // by that node's clock
	nodes   []*node   // ordered by ID, without those that were removed
	groups  []group
	apps    []app
	regions regions.Health
	// previews has the apps without locality.
	previews []admin.LocalityPreview
	// residency has the apps whose rooms break, or may break, their rules or homes.
	residency []confine.Report

	sites []admin.SiteInfo
	// atSite is set if self belongs to a site. The snapshot then has only that site.
	atSite bool
	// separateSites sets these: whether that site is offline, and the sends that wait for an uplink.
	cutOff         bool
	queuedForSites int

	signIns      signInGaps
	unsignedBots []unsignedBot

	ambiguous map[string]string // see Config.Ambiguous
	rehearsal bool              // see directory.State.Rehearsal
}

type node struct {
	admin.MemberInfo
	report *peerop.HealthReport // nil if the node did not send one
	older  bool                 // it answered that its release has no reports
	// recovered lists its files of lost events.
	recovered []admin.RecoveredInfo
	// offset is the node's clock minus the collector's, give or take uncertainty.
	offset, uncertainty time.Duration
}

func (n *node) responds() bool { return n.report != nil || n.older }

// A group is a Raft group as the directory records it.
type group struct {
	id               uint32
	survive          string
	voters, learners []string
	home             string // its region
}

type app struct {
	name          string
	sealed        bool        // it requires encryption at rest
	disabledHooks []string    // those that answered 410 Gone
	checks        []sendCheck // its pre-send hooks and beforeSend functions
	relaysCalls   bool        // through the nodes
	restoring     string      // the backup of an unfinished restore
	unlimited     []string    // the flags of the default limits that an upgrade has left off, and that would apply
	stolenKeys    []string    // the valid keys that a stolen site had
}

// examine collects the reports of all nodes, and adds this node's copy of the directory.
func (s *Service) examine(ctx context.Context, withSites bool) *snapshot {
	cluster := s.cfg.Cluster
	c := &snapshot{self: cluster.Node, now: cluster.Clock.Status().System, atSite: cluster.AtSite(), ambiguous: s.cfg.Ambiguous()}
	c.rehearsal = cluster.State().Rehearsal()
	c.signIns, c.unsignedBots = s.findSignInGaps(), s.findUnsignedBots()
	omitted := func(region string) bool {
		return c.atSite && region != cluster.Region || !withSites && cluster.State().IsSite(region)
	}
	for _, g := range cluster.AllGroups() {
		if omitted(g.Region) {
			continue
		}
		replicas := g.Replicas()
		survive := string(cluster.Policy(g).Survive)
		c.groups = append(c.groups, group{g.ID, survive, replicas.Voters, replicas.Learners, g.Region})
	}
	for _, a := range cluster.State().Apps() {
		entry := app{name: a.Name, sealed: a.Sealed, restoring: a.Restoring, relaysCalls: a.Calls && a.TURNURLs == "", stolenKeys: cluster.State().StolenKeys(a.Name)}
		entry.unlimited = limitsLeftOff(a)
		for _, h := range a.Hooks {
			if h.Disabled {
				entry.disabledHooks = append(entry.disabledHooks, h.Name)
			}
		}
		entry.checks = s.sendChecks(a)
		c.apps = append(c.apps, entry)
	}
	c.nodes = slices.DeleteFunc(s.expectedNodes(c), func(n *node) bool { return omitted(n.Region) })

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, n := range c.nodes {
		if cluster.Reachable(n.ID) {
			calls.Go(func() { s.fetchReport(ctx, n) })
		}
		if cluster.Reachable(n.ID) && withSites {
			calls.Go(func() { s.fetchRecovered(ctx, n) })
		}
	}
	if withSites {
		calls.Go(func() { c.previews = s.cfg.LocalityPreviews(ctx) })
		calls.Go(func() { c.residency = confine.Examine(ctx, cluster, s.cfg.Registry) })
		c.sites, c.regions = s.cfg.Sites(ctx, ""), s.cfg.Regions()
	}
	calls.Wait()
	return c
}

// expectedNodes returns the nodes that should be running. One that was shut down counts
// only while it has replicas.
func (s *Service) expectedNodes(c *snapshot) (nodes []*node) {
	state, members := s.cfg.Cluster.State(), s.cfg.Cluster.Members()
	for _, d := range state.Nodes() {
		if !slices.ContainsFunc(members, func(m admin.MemberInfo) bool { return m.ID == d.ID }) {
			members = append(members, admin.MemberInfo{ID: d.ID, Region: d.Region, Addr: d.Addr, State: "unknown", Site: state.IsSite(d.Region)})
		}
	}
	for _, m := range members {
		_, listed := state.Node(m.ID)
		hasLeft := m.State == "left" || m.State == "unknown" && !listed // its process may still be stopping
		if !state.IsRevoked(m.ID) && (!hasLeft || len(c.groupsOn(m.ID)) > 0) {
			nodes = append(nodes, &node{MemberInfo: m})
		}
	}
	slices.SortFunc(nodes, func(a, b *node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes
}

func (s *Service) fetchReport(ctx context.Context, n *node) {
	sent, started := s.cfg.Cluster.Clock.Status().System, time.Now()
	report, err := query.Call(ctx, s.cfg.Registry, n.ID, peerop.Health, admin.NoArgs{})
	if err != nil {
		n.older = wire.Code(err) == wire.CodeNotFound
		return
	}
	n.report = &report
	if n.ID != s.cfg.Cluster.Node {
		n.uncertainty = time.Since(started) / 2
		n.offset = report.Clock.Sub(sent.Add(n.uncertainty))
	}
}

// node returns a node, or nil if the cluster does not have it.
func (c *snapshot) node(id string) *node {
	if i, ok := slices.BinarySearchFunc(c.nodes, id, func(n *node, id string) int { return cmp.Compare(n.ID, id) }); ok {
		return c.nodes[i]
	}
	return nil
}

// reporting returns the nodes that sent a report.
func (c *snapshot) reporting() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.report == nil })
}

// groupsOn returns the groups that have a replica on a node.
func (c *snapshot) groupsOn(id string) (groups []uint32) {
	for _, g := range c.groups {
		if slices.Contains(g.voters, id) || slices.Contains(g.learners, id) {
			groups = append(groups, g.id)
		}
	}
	return groups
}

// linkedTo returns the reporting nodes that have a link to a node.
func (c *snapshot) linkedTo(id string) (nodes []string) {
	for _, n := range c.reporting() {
		if n.link(id) != nil {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// link returns a reporting node's link to a peer, or nil.
func (n *node) link(peer string) *peerop.LinkHealth {
	if i := slices.IndexFunc(n.report.Links, func(l peerop.LinkHealth) bool { return l.Peer == peer }); i >= 0 {
		return &n.report.Links[i]
	}
	return nil
}

// down reports whether a node is gone or silent. A node that the collector has no link to
// is up if other nodes have one.
func (c *snapshot) down(id string) bool {
	n := c.node(id)
	if n == nil || n.responds() {
		return n == nil
	}
	linked := c.linkedTo(id)
	return len(linked) == 0 || slices.Contains(linked, c.self)
}

package drain

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// Voters that are up are a quorum only if they reach each other. Their links may go through the node that
// is about to stop, whether or not it votes.

const (
	// linkGrace is how long a check waits for missing links. A restarted node does not get all at once.
	linkGrace = 2 * time.Second
	// linkPollInterval is the pause between two checks, each of which asks all nodes.
	linkPollInterval = 500 * time.Millisecond
)

// linkGraph describes the available nodes on one side of the sites' uplinks.
type linkGraph struct {
	nodes map[string]mesh.Member
	// neighbors lists the direct links of each node that has answered.
	neighbors map[string][]string
}

// isDirect reports whether two nodes have a link without a relay, according to each end that has answered.
func (g linkGraph) isDirect(a, b string) bool {
	ofA, aAnswered := g.neighbors[a]
	ofB, bAnswered := g.neighbors[b]
	return (aAnswered || bAnswered) && aAnswered == slices.Contains(ofA, b) && bAnswered == slices.Contains(ofB, a)
}

// relaysOf returns the neighbors that would forward a node's packets.
func (g linkGraph) relaysOf(node string) (relays []string) {
	for id, m := range g.nodes {
		if !m.NoForwarding && !m.Outbound && !m.Site && g.isDirect(node, id) {
			relays = append(relays, id)
		}
	}
	return relays
}

// connects reports whether two nodes have a link or could get one. A detour has one relay. Two
// outbound-only nodes can use a parent each.
func (g linkGraph) connects(a, b string) bool {
	if a == b || g.isDirect(a, b) {
		return true
	}
	ofB, twoHops := g.relaysOf(b), g.nodes[a].Outbound && g.nodes[b].Outbound
	return slices.ContainsFunc(g.relaysOf(a), func(first string) bool {
		return slices.ContainsFunc(ofB, func(last string) bool {
			return first == last || twoHops && g.isDirect(first, last)
		})
	})
}

// hasQuorum reports whether one of the voters reaches a majority of them, and so could lead.
func (g linkGraph) hasQuorum(voters []string) bool {
	up := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { _, ok := g.nodes[v]; return !ok })
	return slices.ContainsFunc(up, func(leader string) bool {
		reached := slices.DeleteFunc(slices.Clone(up), func(v string) bool { return !g.connects(leader, v) })
		return len(reached) > len(voters)/2
	})
}

func (g linkGraph) without(nodes ...string) linkGraph {
	g.nodes = maps.Clone(g.nodes)
	for _, id := range nodes {
		delete(g.nodes, id)
	}
	return g
}

// groupsThatNeed returns the groups that have a quorum with a node, and none without it. The nodes that have
// not answered count only for the former.
func (g linkGraph) groupsThatNeed(node string, voters map[uint32][]string) (ids []uint32) {
	rest := g.without(append(g.unanswered(), node)...)
	for _, id := range slices.Sorted(maps.Keys(voters)) {
		if !rest.hasQuorum(voters[id]) && g.hasQuorum(voters[id]) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (g linkGraph) unanswered() []string {
	answered := func(id string) bool { _, ok := g.neighbors[id]; return ok }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.nodes)), answered)
}

// gatherLinks asks a node, and the available ones on its side of the uplinks, for their links.
func (d *Drainer) gatherLinks(ctx context.Context, node string) linkGraph {
	g := linkGraph{nodes: map[string]mesh.Member{}, neighbors: map[string][]string{}}
	siteOf := func(id string) string { site, _ := d.cluster.State().SiteOfNode(id); return site.Name }
	site := siteOf(node)
	for _, m := range d.cluster.View().Members {
		if m.ID == node || siteOf(m.ID) == site && d.isAvailable(m.ID) {
			g.nodes[m.ID] = m
		}
	}
	selected := func(m mesh.Member) bool { _, ok := g.nodes[m.ID]; return ok }
	reports, _ := query.GatherAmong(ctx, d.cfg.Registry, peerop.Overview, admin.NoArgs{}, selected)
	for _, report := range reports {
		var neighbors []string
		for _, l := range report.Links {
			if l.Path == mesh.PathUDP || l.Path == mesh.PathTCP || site != "" { // no node of a site is a relay
				neighbors = append(neighbors, l.To)
			}
		}
		g.neighbors[report.Node] = neighbors
	}
	return g
}

// checkLinks returns an error if groups with the given voters would, or might, lose their quorum with the
// links of a node.
func (d *Drainer) checkLinks(ctx context.Context, node string, voters map[uint32][]string) error {
	for deadline := time.Now().Add(linkGrace); ; backoff.Sleep(ctx, linkPollInterval) {
		g := d.gatherLinks(ctx, node)
		groups, silent := g.groupsThatNeed(node, voters), g.unanswered()
		switch {
		case len(groups) == 0:
			return nil
		case ctx.Err() == nil && time.Now().Before(deadline):
			continue
		case len(silent) > 0:
			return wire.Errorf(wire.CodeUnavailable,
				"cannot check whether groups %v would have a quorum without %s: no answer from %s; try again",
				groups, node, strings.Join(silent, ", ")).After(linkPollInterval)
		}
		return wire.Errorf(wire.CodeConflict, "the rooms of groups %v would be unavailable without %s: the other voters "+
			"have no direct path and no other relay between them, so they are not a quorum; repair the path "+
			"(see edge-node doctor), add a node that reaches them, or use --force", groups, node)
	}
}

package peer

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// Demand asks for links to those of the nodes that belong to another site than this node, which has
// none otherwise. It returns how many of these links are up or expected.
func (p *Peers) Demand(nodes ...string) (expected int) {
	for _, node := range nodes {
		if p.mesh.Reach(node) && p.CheckUplink(node) == nil {
			expected++
		}
	}
	return expected
}

// AwaitLink is like Link, but waits for a link that is made on demand. It does not prolong an
// existing one, or background work that visits all linked nodes would keep it for ever.
func (p *Peers) AwaitLink(ctx context.Context, node string) *Link {
	for {
		if link := p.Link(node); link != nil || ctx.Err() != nil || p.Demand(node) == 0 {
			return link
		}
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
}

// OtherSiteOffline returns an error with OfflineSite set if this site node's hub reaches no node of
// the other site to which a node belongs.
func (p *Peers) OtherSiteOffline(node, code string) error {
	state := p.cfg.Cluster.State()
	site, ok := state.SiteOfNode(node)
	if hub, _ := p.mesh.Uplink(); !ok || hub == "" || site.Name == p.cfg.Cluster.Region {
		return nil
	}
	for _, n := range state.SiteNodes(site.Name) {
		if p.mesh.Reach(n.ID) {
			return nil
		}
	}
	e := wire.Errorf(code, "site %q is offline, and this request needs it: retry when its uplink is back", site.Name).After(cluster.RetryDelay)
	e.OfflineSite = site.Name
	return e
}

// errNoLink explains why AwaitLink has failed.
func (p *Peers) errNoLink(node string) error {
	return cmp.Or(p.CheckUplink(node), p.OtherSiteOffline(node, wire.CodeUnavailable), errUnreachable(node))
}

package peer

import (
	"context"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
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

// awaitLink is like Link, but waits for a link that is made on demand. It does not prolong an
// existing one, or background work that visits all linked nodes would keep it for ever.
func (p *Peers) awaitLink(ctx context.Context, node string) *Link {
	for {
		if link := p.Link(node); link != nil || ctx.Err() != nil || p.Demand(node) == 0 {
			return link
		}
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
}

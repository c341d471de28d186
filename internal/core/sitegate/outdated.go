package sitegate

import (
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// outdatedRetryDelay is the retry delay for requests that wait for a site's upgrade.
const outdatedRetryDelay = 5 * time.Second

// checkRelease keeps the formats of the feature level from a node whose release is too old. That node
// gets no directory, and so misses revocations: its requests are refused too. Queued sends survive these errors.
func (g *Gate) checkRelease(node string, f *wire.Frame, d direction) error {
	c := g.cfg.Cluster
	unconfirmed := c.CheckRelease(node)
	if unconfirmed == nil || d == toSite && f.GetPropose() != nil {
		return unconfirmed
	}
	m, _ := c.View().Member(node)
	what := f.GetQuery().GetWhat()
	if !m.State.Here() || !c.Outdated(node) || what == peerop.Level.Name || what == peerop.Node.Name ||
		d == toSite && what == peerop.DisconnectUser.Name ||
		f.GetPing() != nil || f.GetCompression() != nil || f.GetUnfollow() != nil {
		return nil
	}
	e := wire.Errorf(wire.CodeNotLeader, "site %q is offline until node %s is upgraded to feature level %d", m.Region, node, c.Level()).After(outdatedRetryDelay)
	if d == fromSite {
		e.OfflineSite = m.Region
	}
	return e
}

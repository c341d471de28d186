package cluster

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// The feature level can rise while a site is offline, so a site may return with a release that does
// not support it. Both sides then act as during a cut, except that the copy keeps following.

// releaseTimeout limits the wait for a site's node to say which release it runs.
const releaseTimeout = 10 * time.Second

// InSite reports whether a node belongs to a site.
func (c *Cluster) InSite(node string) bool {
	_, ok := c.State().SiteOfNode(node)
	return ok
}

// Outdated reports whether a node belongs to a site that does not support the feature level.
func (c *Cluster) Outdated(node string) bool {
	m, _ := c.View().Member(node)
	return c.outdated(m)
}

// outdated also looks at the other nodes of the member's site, which share its logs and its directory.
func (c *Cluster) outdated(m mesh.Member) bool {
	if !c.mayLag(m) {
		return false
	}
	state := c.State()
	c.levelsMu.RLock()
	defer c.levelsMu.RUnlock()
	for _, node := range c.lagging[m.Region] {
		if other, _ := c.View().Member(node); !other.State.Here() && state.IsSite(c.Region) {
			continue // sites link on demand, so the saved release of an unlinked node may be outdated
		}
		if n, _ := state.Node(node); n.Region == m.Region && !state.IsRevoked(node) && c.tooOld(node) {
			return true
		}
	}
	return c.tooOld(m.ID)
}

// tooOld judges a node by its last known release. The caller holds levelsMu.
func (c *Cluster) tooOld(node string) bool {
	m, _ := c.View().Member(node)
	a, known := c.levels[node]
	if !known || m.State.Here() && m.Version != a.Version {
		return false
	}
	if a.Held { // its release supports at least one more level
		return a.Version != c.Version && a.Level+1 < c.State().Level()
	}
	return a.Level < c.State().Level()
}

// mayLag reports whether the level can have risen without a member.
func (c *Cluster) mayLag(m mesh.Member) bool {
	return m.Site && m.Region != c.Region && c.State().Level() > directory.LevelLifecycle
}

// CheckRelease returns a retryable error unless a node is known to support the feature level.
// A command or a directory of that level would stop an older release.
func (c *Cluster) CheckRelease(node string) error {
	m, _ := c.View().Member(node)
	if !c.mayLag(m) {
		return nil
	}
	if a, known := c.Advertised(node); m.State.Here() && !c.outdated(m) && (m.Version == c.Version || known && m.Version == a.Version) {
		return nil
	}
	return wire.Errorf(wire.CodeNotLeader, "node %s has not confirmed that it supports feature level %d", node, c.State().Level()).After(RetryDelay)
}

// AwaitRelease is mesh.Config.AwaitSite. It blocks for as long as a node is outdated.
func (c *Cluster) AwaitRelease(ctx context.Context, node string) {
	for n, start := 0, time.Now(); ctx.Err() == nil && c.CheckRelease(node) != nil; n++ {
		if time.Since(start) > releaseTimeout && !c.Outdated(node) {
			return
		}
		backoff.Sleep(ctx, backoff.Exponential(20*time.Millisecond, time.Second, n/2))
	}
}

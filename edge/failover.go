package edge

import "sync/atomic"

// A Failover names the node in another region that a resumed session has left. Resume tokens carry it
// from node to node.
type Failover struct {
	Node, Region string

	forgotten atomic.Bool
}

// Forget makes the session's later resume tokens name its present node instead.
func (f *Failover) Forget() { f.forgotten.Store(true) }

// failoverOf returns nil unless a resume token comes from another region.
func (d *Door) failoverOf(c *resumeClaims) *Failover {
	if c.Region == "" || c.Region == d.cfg.Region || d.atSite() {
		return nil
	}
	return &Failover{Node: c.Node, Region: c.Region}
}

// returnsTo returns the node and region for a resume token. A site names none, because a client that
// has left it may be unable to reach it.
func (d *Door) returnsTo(c *caller) (node, region string) {
	switch f := c.failover; {
	case d.atSite():
		return "", ""
	case f != nil && !f.forgotten.Load():
		return f.Node, f.Region
	}
	return d.cfg.Node, d.cfg.Region
}

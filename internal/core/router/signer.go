package router

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// setSigner records which key authorized a command that can outlive its session, so that it can be
// dropped if that key is marked as leaked.
func (rt *Router) setSigner(c *room.Command) {
	if p, ok := origin.Peer(c.Caller).(*relay.Peer); ok && rt.cfg.Cluster.Supports(directory.LevelLifecycle) {
		c.Signer = p.Signer
	}
	if c.Kind == room.Later && c.Detail != nil {
		detail := *c.Detail
		detail.Key = c.Signer // whatever the client has set
		c.Detail = &detail
	}
}

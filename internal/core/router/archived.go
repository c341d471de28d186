package router

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// dropReturnAfter makes c archive a conversation for good while a replica may lack the rule for its
// return. A node of an earlier release does the same, because it ignores the field.
func (rt *Router) dropReturnAfter(c *room.Command) {
	if !c.Detail.HasReturnAfter() || rt.cfg.Cluster.Supports(directory.LevelRelease07) {
		return
	}
	detail, conversation := *c.Detail, *c.Detail.Conversation
	conversation.ReturnAfter = 0
	detail.Conversation = &conversation
	c.Detail = &detail
}

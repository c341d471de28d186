package router

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

// resolveArchive prepares a command that archives a room. Below the feature level it refuses the command,
// which would be stored and close nothing.
func (rt *Router) resolveArchive(c *room.Command) error {
	archives, err := c.ResolveArchive()
	if err != nil {
		return cluster.WireError(err)
	}
	if !archives {
		return nil
	}
	return rt.requireFinal(directory.LevelRelease07, "archiving a room")
}

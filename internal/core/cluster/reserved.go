package cluster

import (
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// Reserved reports whether only the app's backend may create and delete a room. Inboxes, notes to self
// and the cluster's own rooms are never reserved.
func (c *Cluster) Reserved(id room.ID) bool {
	app, _ := c.State().App(id.App)
	if !app.Reserves(id.Room) {
		return false
	}
	users := room.Parties(id.Room)
	return users == nil || len(users) == 2 && !slices.ContainsFunc(users, room.OfMesh) &&
		app.ReservesDirect(id.Room) && c.Supports(directory.LevelRelease08)
}

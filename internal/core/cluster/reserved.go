package cluster

import "github.com/starling-im/starling/room"

// Reserved reports whether only the app's backend may create and delete a room. Direct rooms and
// inboxes belong to their users, so they are never reserved.
func (c *Cluster) Reserved(id room.ID) bool {
	app, _ := c.State().App(id.App)
	if !app.Reserves(id.Room) {
		return false
	}
	private, _ := room.Private(id.Room, "")
	return !private
}

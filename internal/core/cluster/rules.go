package cluster

import (
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// AllowsTransit reports whether a room's content may pass through the memory of
// nodes in a region: where disks may hold it, or where a rule of its app allows it.
func (c *Cluster) AllowsTransit(id room.ID, group uint32, region string) bool {
	state := c.State()
	g, ok := state.Group(group)
	return !ok || g.Allows(region) || isAppConfiguration(id.Room) || state.Transits(id.App, id.Room)
}

// isAppConfiguration reports whether a room reaches all regions, as the directory does.
func isAppConfiguration(name string) bool {
	return name == room.StoreRoom || name == room.RevocationsRoom
}

// CheckTransit returns an error that lists the allowed regions if a room's content must not pass through this node.
func (c *Cluster) CheckTransit(id room.ID, group uint32) error {
	if c.AllowsTransit(id, group, c.Region) {
		return nil
	}
	var regions []string
	for _, s := range c.Sites() {
		if !slices.Contains(regions, s.Region) && c.AllowsTransit(id, group, s.Region) {
			regions = append(regions, s.Region)
		}
	}
	slices.Sort(regions)
	err := wire.Errorf(wire.CodeRegion, "the content of room %q must not pass through region %s: connect to a node in %s", id.Room, c.Region, strings.Join(regions, ", "))
	err.Regions = regions
	return err
}

const (
	// defaultRecallSeconds is how long users may recall a message unless their app sets a limit.
	defaultRecallSeconds = 120
	// NoTimeLimit is the stored recall window of an app that allows recalls at any time.
	NoTimeLimit = 1<<32 - 1
)

// Window returns for how many seconds an app's users may edit or recall their messages; 0 means no limit.
func Window(app directory.App, k room.Kind) uint32 {
	switch {
	case k == room.Edit:
		return app.EditS
	case k != room.Recall, app.RecallS == NoTimeLimit:
		return 0
	case app.RecallS == 0:
		return defaultRecallSeconds
	}
	return app.RecallS
}

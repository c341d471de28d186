package recovery

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
)

// A backup records the regions to which the rooms of an app with locality have moved, and a restore
// imports them there. So it does for rooms whose regional IDs could take them back to a forbidden region.

// movedTo returns the region that a backup records for a room of a group, or "".
func (s *Service) movedTo(info room.Info, group uint32) string {
	state := s.cfg.Cluster.State()
	app, _ := state.App(info.ID.App)
	_, restricted := cluster.RegionalRule(state, info.ID)
	if keepsRegion := restricted || app.Locality && info.State.Stay > 0; !keepsRegion {
		return ""
	}
	if g, _ := state.Group(group); g.Region != directory.GlobalRegion {
		return g.Region
	}
	return ""
}

// pinsOf returns the regions of an app's pinned rooms.
func pinsOf(state *directory.State, app directory.App) map[string]string {
	if !app.Locality {
		return nil
	}
	regions := map[string]string{}
	for _, pin := range state.Pins(app.Name) {
		if g, _ := state.Group(pin.Group); g.Region != directory.GlobalRegion {
			regions[pin.Room] = g.Region
		}
	}
	return regions
}

// importTarget returns the group into which to import a room that the backup has in a region, and
// whether the import must run. A redirect to that group may come from an earlier part of the room.
func (s *Service) importTarget(id room.ID, found router.Location, region string) (group uint32, absent bool) {
	c := s.cfg.Cluster
	_, restricted := cluster.RegionalRule(c.State(), id)
	if keepsRegion := c.HasLocality(id.App) || restricted; !keepsRegion || region == "" {
		return found.Group, !found.Exists
	}
	app, _ := c.State().App(id.App)
	current, _ := c.Group(found.Group)
	if found.Exists {
		return found.Group, found.Unconfirmed && current.Region == region
	}
	g, err := c.AllowedGroupIn(id, region)
	if err != nil {
		return found.Group, true
	}
	if cluster.BreaksResidency(c.State(), id, found.Group) {
		return g, true
	}
	for _, to := range c.Destinations(id, current, app.AnyRegion) {
		if to.Region == region {
			return g, true
		}
	}
	return found.Group, true
}

func isRegionRecord(e room.Event) bool {
	return e.Kind == room.Record && e.Detail != nil && e.Detail.Key == room.RecordRegion
}

package migration

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// busyRooms handles peerop.BusyRooms. It returns as many rooms as fit into an answer.
func (s *Service) busyRooms(_ context.Context, _ relay.Peer, a admin.AppArgs) ([]peerop.RoomSends, error) {
	c, rooms := s.cfg.Cluster, []peerop.RoomSends{}
	for id, sends := range s.traffic.sends() {
		app, exists := c.State().App(id.App)
		selected := id.App == a.App || a.App == "" && !app.Locality
		if exists && selected && id.App != directory.SystemApp {
			rooms = append(rooms, peerop.RoomSends{App: id.App, Room: id.Room, Group: s.cfg.Router.LikelyGroup(id), Region: c.Region, Sends: sends})
		}
	}
	slices.SortFunc(rooms, func(a, b peerop.RoomSends) int { return cmp.Compare(b.Sends, a.Sends) })
	return query.Fit(rooms), nil
}

// previewLocality handles admin.PreviewLocality.
func (s *Service) previewLocality(ctx context.Context, _ relay.Peer, a admin.PreviewLocalityArgs) (admin.LocalityPreview, error) {
	app, exists := s.cfg.Cluster.State().App(a.App)
	if !exists {
		return admin.LocalityPreview{}, cluster.NoApp(a.App)
	}
	app.AnyRegion = app.AnyRegion || a.AnyRegion
	return s.preview(app, query.Gather(ctx, s.cfg.Registry, peerop.BusyRooms, admin.AppArgs{App: a.App})), nil
}

// LocalityPreviews returns a preview for each app that has traffic and could enable locality.
func (s *Service) LocalityPreviews(ctx context.Context) (previews []admin.LocalityPreview) {
	c := s.cfg.Cluster
	if len(c.RoomRegions()) < 2 || c.AtSite() || !c.Supports(directory.LevelRelease05) {
		return nil
	}
	byApp := map[string][]peerop.RoomSends{}
	for _, r := range query.Gather(ctx, s.cfg.Registry, peerop.BusyRooms, admin.AppArgs{}) {
		byApp[r.App] = append(byApp[r.App], r)
	}
	for _, name := range slices.Sorted(maps.Keys(byApp)) {
		if app, exists := c.State().App(name); exists {
			previews = append(previews, s.preview(app, byApp[name]))
		}
	}
	return previews
}

// preview applies the placement policy to the counted sends of an app. It does not know the sizes of
// the rooms, and so includes those that are too large to move for their traffic.
func (s *Service) preview(app directory.App, counts []peerop.RoomSends) admin.LocalityPreview {
	c := s.cfg.Cluster
	p := admin.LocalityPreview{App: app.Name, Enabled: app.Locality, Moves: []admin.PlannedMove{}}
	p.Regions = slices.DeleteFunc(slices.Clone(c.RoomRegions()), func(region string) bool {
		return !app.AnyRegion && !slices.Contains(app.Homes, region)
	})
	groups, sends := map[string]uint32{}, map[string]map[string]uint64{} // by room
	for _, r := range counts {
		if sends[r.Room] == nil {
			groups[r.Room], sends[r.Room] = r.Group, map[string]uint64{}
		}
		sends[r.Room][r.Region] += r.Sends
	}
	var saved time.Duration
	for name, byRegion := range sends {
		g, _ := c.Group(groups[name])
		use := useBySenders(c.Destination(g), byRegion)
		use.Allowed = c.Destinations(room.ID{App: app.Name, Room: name}, g, app.AnyRegion)
		to, _ := geo.RegionFor(use, c.Distances(), c.Now())
		p.Sends, p.Local, p.LocalAfter = p.Sends+use.Sends, p.Local+byRegion[g.Region], p.LocalAfter+byRegion[to]
		if to == g.Region {
			continue
		}
		p.Moves = addPlannedMove(p.Moves, g.Region, to, use.Sends)
		for region, n := range byRegion {
			before, _ := c.Distances().RTT(region, g.Region)
			after, _ := c.Distances().RTT(region, to)
			saved += time.Duration(n) * (before - after)
		}
	}
	p.SavedMs = cluster.Millis(saved / time.Duration(max(1, p.Sends)))
	slices.SortFunc(p.Moves, func(a, b admin.PlannedMove) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return p
}

func addPlannedMove(moves []admin.PlannedMove, from, to string, sends uint64) []admin.PlannedMove {
	i := slices.IndexFunc(moves, func(m admin.PlannedMove) bool { return m.From == from && m.To == to })
	if i < 0 {
		return append(moves, admin.PlannedMove{From: from, To: to, Rooms: 1, Sends: sends})
	}
	moves[i].Rooms++
	moves[i].Sends += sends
	return moves
}

// useBySenders describes an established room by the sends that the nodes of each region have counted.
func useBySenders(current geo.Destination, sends map[string]uint64) geo.RoomUse {
	use := geo.RoomUse{Current: current, Age: 2 * trafficPeriod}
	for _, region := range slices.Sorted(maps.Keys(sends)) {
		use.Sends += sends[region]
		use.Participants = append(use.Participants, geo.Participant{Whereabouts: geo.Whereabouts{Home: region}, Weight: float64(sends[region]), Writes: true})
	}
	return use
}

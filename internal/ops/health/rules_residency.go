package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

const (
	// maxMisplaced limits the rooms that a replica reports for one app.
	maxMisplaced = 100
	// roomBatchSize is the number of rooms in one read of a replica.
	roomBatchSize = 500
)

// misplacedRoom is a room with a regional ID in a group that breaks its residency rule.
type misplacedRoom struct {
	group directory.Group
	rule  directory.Class
}

// findMisplaced returns the misplaced rooms by app and ID. It asks no other site, because the
// ordinary nodes have copies of those groups.
func (s *Service) findMisplaced(ctx context.Context) map[string]map[string]misplacedRoom {
	c, found := s.cfg.Cluster, map[string]map[string]misplacedRoom{}
	rows, _ := query.GatherAmong(ctx, s.cfg.Registry, peerop.MisplacedRooms, admin.NoArgs{}, func(m mesh.Member) bool { return !c.BeyondUplink(m.ID) })
	for _, r := range rows {
		if found[r.App] == nil {
			found[r.App] = map[string]misplacedRoom{}
		}
		g, _ := c.State().Group(r.Group)
		found[r.App][r.Room] = misplacedRoom{g, c.State().Class(r.App, r.Room)}
	}
	return found
}

// localMisplaced handles peerop.MisplacedRooms.
func (s *Service) localMisplaced(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (rooms []peerop.RoomLocation, _ error) {
	state := s.cfg.Cluster.State()
	apps := state.Apps()
	for _, g := range state.Groups() {
		if !s.cfg.Replicas.Has(g.ID) {
			continue
		}
		excludesGroup := func(r directory.Rule) bool {
			matchesRegional := r.Pattern == "*" || strings.HasPrefix(r.Pattern, cluster.RegionalPrefix)
			return matchesRegional && !cluster.RegionsWithin(g.Class, r.Class)
		}
		for _, a := range apps {
			if slices.ContainsFunc(a.Rules, excludesGroup) {
				rooms = append(rooms, s.misplacedIn(ctx, state, g.ID, a.Name)...)
			}
		}
	}
	return query.Fit(rooms), nil
}

func (s *Service) misplacedIn(ctx context.Context, state *directory.State, group uint32, app string) (rooms []peerop.RoomLocation) {
	for after := cluster.RegionalPrefix; ctx.Err() == nil; {
		var batch []room.Info
		err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { batch = room.List(r, app, after, roomBatchSize) })
		if err != nil || len(batch) == 0 {
			break
		}
		for _, info := range batch {
			if after = info.ID.Room; len(rooms) == maxMisplaced || !strings.HasPrefix(after, cluster.RegionalPrefix) {
				return rooms
			}
			if !info.State.Deleted && cluster.BreaksResidency(state, info.ID, group) {
				rooms = append(rooms, peerop.RoomLocation{App: app, Room: after, Group: group})
			}
		}
	}
	return rooms
}

// brokenResidency makes one finding for each app that has misplaced rooms.
func brokenResidency(c *snapshot) (findings []admin.Finding) {
	for _, app := range slices.Sorted(maps.Keys(c.misplaced)) {
		var evidence []string
		for _, name := range slices.Sorted(maps.Keys(c.misplaced[app])) {
			r := c.misplaced[app][name]
			evidence = append(evidence, fmt.Sprintf("room %q is in group %d in %s, but its rule has%s", name, r.group.ID, r.group.Region, r.rule.Flags()))
		}
		rooms := choose(len(evidence) >= maxMisplaced, "at least ", "") + count(len(evidence), "room")
		findings = append(findings, admin.Finding{
			Code: "residency_broken", Severity: admin.SeverityWarning, Subject: "app " + app, Evidence: evidence, Command: command("apps rules list", app),
			Summary: fmt.Sprintf("App %s stores %s without the restrictions of its residency rules.", app, rooms),
			Cause:   "The rooms have regional IDs, and were created before their rule or by a release up to 0.5.0. They keep working. Move each to a region of its rule with edge-node rooms move, or delete it.",
		})
	}
	return findings
}

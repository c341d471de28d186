package migration

import (
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/feature/channels"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/feature/sso"
	"github.com/starling-im/starling/room"
)

const (
	// appStateInterval is how often a leader looks for such rooms while the placement stays the same.
	appStateInterval = time.Minute
	// maxAppStateMoves limits the moves that one scan starts.
	maxAppStateMoves = 32
)

// appStateRooms returns the rooms in which a replica may have an app's own state, which all regions need.
func appStateRooms(r room.Reader, app string, withReports bool) []string {
	names := append(sso.PointerRooms(r, app), room.StoreRoom, room.RevocationsRoom, room.ErasedRoom, room.KnowledgeRoom, audit.Room)
	names = append(names, channels.LockRoom)
	if withReports {
		names = append(names, rooms.ReportsRoom)
	}
	return names
}

// wasRestricted reports whether a group was added with a residency policy. Earlier reports may quote its
// rooms, also after their rule is deleted.
func wasRestricted(g directory.Group) bool {
	return g.Lifted() || len(g.Allow)+len(g.Forbid) > 0
}

// appStateScan is a scan of a group that found no room to move.
type appStateScan struct {
	placement uint64
	at        time.Time
}

// moveAppState moves the appStateRooms of a group that this node leads to the global groups, if the
// placement has them there.
func (m *migrator) moveAppState(group uint32) {
	c := m.cfg.Cluster
	state, last := c.State(), m.appStateScans[group]
	scanned := last.placement == state.Placement() && time.Since(last.at) < appStateInterval
	if scanned || !c.HasGlobalGroups() || state.Paused() {
		return
	}
	var moves []*move
	err := m.cfg.Replicas.Read(group, func(r consensus.Reader) { moves = appStateMoves(r, state, group) })
	if err == nil && len(moves) == 0 {
		m.appStateScans[group] = appStateScan{state.Placement(), time.Now()}
	}
	for _, mv := range moves[:min(len(moves), maxAppStateMoves)] {
		if c.HasSpaceForRooms(mv.to) && !m.cfg.Router.GroupCutOff(mv.to) {
			m.startMove(mv)
		}
	}
}

// appStateMoves returns the moves of a group's appStateRooms. A room with another policy stays.
func appStateMoves(r room.Reader, state *directory.State, group uint32) (moves []*move) {
	from, _ := state.Group(group)
	if from.Region == directory.GlobalRegion || state.IsSite(from.Region) || !from.Equal(directory.Class{}) {
		return nil
	}
	withReports := !slices.ContainsFunc(state.Groups(), wasRestricted)
	for _, app := range state.Apps() {
		if !state.IsGlobal(app.Name) || app.Restoring != "" {
			continue
		}
		for _, name := range appStateRooms(r, app.Name, withReports) {
			id := room.ID{App: app.Name, Room: name}
			if s, exists := room.Load(r, id); !exists || s.Deleted {
				continue
			}
			to, _ := state.Locate(id.App, id.Room)
			if target, _ := state.Group(to); target.Region == directory.GlobalRegion {
				moves = append(moves, &move{moveKey: moveKey{id, group}, to: to, progressed: time.Now(), automatic: true})
			}
		}
	}
	return moves
}

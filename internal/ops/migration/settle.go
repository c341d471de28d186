package migration

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// settleDuration is how long one call keeps working.
	settleDuration = 5 * time.Second
	// redirectBatchSize bounds the redirects that are proposed at once.
	redirectBatchSize = 64
)

// settler makes earlier placements obsolete. It binds each group to the newest placement, and for
// each room that lives elsewhere it leaves a redirect in the group to which the room now maps.
// Each call continues where the last one stopped; starting over is harmless.
type settler struct {
	cfg      *Config
	migrator *migrator

	mu       sync.Mutex
	progress admin.SettleInfo
	after    room.ID // the last room processed in the current group
}

func (s *settler) settle(ctx context.Context, from relay.Peer, _ admin.NoArgs) (admin.SettleInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*settleDuration)
	defer cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := s.cfg.Cluster.State()
	placement, groups := dir.Placement(), dir.Groups()
	if placement == 0 {
		return admin.SettleInfo{Settled: true}, nil
	}
	if s.progress.Placement != placement || s.progress.Settled {
		s.progress, s.after = admin.SettleInfo{Placement: placement}, room.ID{}
	}
	s.progress.Of = len(groups)
	for deadline := time.Now().Add(settleDuration); s.progress.Groups < len(groups); {
		if time.Now().After(deadline) {
			return s.progress, nil
		}
		if err := s.settlePage(ctx, groups[s.progress.Groups].ID); err != nil {
			return s.progress, err
		}
	}
	if err := s.cfg.Directory.Change(ctx, fmt.Sprint("settle-", placement), from.User, directory.Change{Settle: placement}); err != nil {
		return s.progress, err
	}
	s.progress.Settled = true
	return s.progress, nil
}

// settlePage settles the next rooms of a group. s.mu is held.
func (s *settler) settlePage(ctx context.Context, group uint32) error {
	placement := s.progress.Placement
	if s.after == (room.ID{}) {
		if err := s.bind(ctx, group, placement); err != nil {
			return err
		}
	}
	args := peerop.DisplacedRoomsArgs{Group: group, Placement: placement, AfterApp: s.after.App, AfterRoom: s.after.Room}
	page, err := query.CallLeader(ctx, s.cfg.Registry, group, peerop.DisplacedRooms, args)
	if err != nil {
		return err
	}
	hasRedirect := func(r peerop.DisplacedRoom, err error) bool {
		return wire.Code(err) == wire.CodeMoved && s.cfg.Cluster.Supports(directory.LevelRelease05) && s.repairRedirect(ctx, r, group, placement)
	}
	if err := redirectAll(ctx, s.cfg, page.Rooms, group, placement, hasRedirect); err != nil {
		return err
	}
	if s.after = (room.ID{App: page.LastApp, Room: page.LastRoom}); s.after == (room.ID{}) {
		s.progress.Groups++
	}
	return nil
}

// repairRedirect reports whether the redirect that r.Group already has leads to the room. It does if the
// room has passed through that group. One that an earlier room of that ID has left is replaced.
func (s *settler) repairRedirect(ctx context.Context, r peerop.DisplacedRoom, group uint32, placement uint64) bool {
	id, rt := room.ID{App: r.App, Room: r.Room}, s.cfg.Router
	holder, err := rt.Holder(ctx, id, r.Group)
	if err != nil || holder != 0 {
		return err == nil
	}
	if _, err = rt.ProposeWait(ctx, r.Group, room.DropRedirect(id, placement)); err == nil {
		_, err = rt.ProposeWait(ctx, r.Group, room.Command{ID: id, Kind: room.Elsewhere, Placement: placement, Group: group})
	}
	return err == nil
}

// redirectAll leaves a redirect to group for each room. ignore selects harmless errors.
func redirectAll(ctx context.Context, cfg *Config, rooms []peerop.DisplacedRoom, group uint32, placement uint64, ignore func(peerop.DisplacedRoom, error) bool) (err error) {
	for batch := range slices.Chunk(rooms, redirectBatchSize) {
		errs := make(chan error, len(batch))
		for _, r := range batch {
			redirect := room.Command{ID: room.ID{App: r.App, Room: r.Room}, Kind: room.Elsewhere, Placement: placement, Group: group}
			go func() {
				_, err := cfg.Router.ProposeWait(ctx, r.Group, redirect)
				if ignore(r, err) {
					err = nil
				}
				errs <- err
			}()
		}
		for range batch {
			if e := <-errs; e != nil {
				err = e
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// placementRoom returns a room in whose name a group accepts requests about its placement. That holds
// for all apps, but a site accepts only its own, and may have none.
func placementRoom(state *directory.State, group uint32) (room.ID, bool) {
	id := room.ID{App: directory.SystemApp, Room: "placement"}
	if site, ok := state.SiteOfGroup(group); ok && site.Removed == 0 {
		if len(site.Apps) == 0 {
			return id, false
		}
		id.App = site.Apps[0]
	}
	return id, true
}

// bind makes a group refuse new rooms under earlier placements.
func (s *settler) bind(ctx context.Context, group uint32, placement uint64) error {
	id, ok := placementRoom(s.cfg.Cluster.State(), group)
	if !ok {
		return nil
	}
	_, err := s.cfg.Router.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Claim, Placement: placement})
	if wire.Code(err) == wire.CodeMoved {
		return nil
	}
	return err
}

// displacedRooms scans one page of a group that this node leads, or of its copy.
func (s *settler) displacedRooms(ctx context.Context, _ relay.Peer, a peerop.DisplacedRoomsArgs) (page peerop.DisplacedPage, err error) {
	dir := s.cfg.Cluster.State()
	if dir.Placement() != a.Placement {
		return page, wire.Errorf(wire.CodeStale, "cannot settle placement %d: this node has placement %d", a.Placement, dir.Placement()).After(cluster.RetryDelay)
	}
	if !a.Copy {
		if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
			return page, err
		}
	}
	var rooms []room.Info
	var departing bool
	err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		departing = slices.ContainsFunc(room.Transits(r, math.MaxInt), func(t room.Transit) bool {
			origin, _ := dir.Locate(t.ID.App, t.ID.Room) // the departure has left a redirect there
			return t.To != 0 && origin != a.Group && !s.migrator.isRecorded(moveKey{t.ID, a.Group})
		})
		rooms = room.ListAll(r, room.ID{App: a.AfterApp, Room: a.AfterRoom}, replica.ScanPage)
	})
	if err != nil {
		return page, err
	}
	if departing { // the directory does not have their new location yet
		return page, wire.Errorf(wire.CodeUnavailable, "rooms of group %d are moving to other groups", a.Group).After(retryDelay)
	}
	page.Rooms = []peerop.DisplacedRoom{}
	for _, r := range rooms {
		group, err := dir.Locate(r.ID.App, r.ID.Room)
		if err != nil && a.SkipUnplaced {
			continue
		}
		if err != nil { // a later rule may give it a group again, and it must be found then
			return page, wire.Errorf(wire.CodeConflict, "%v is in group %d, but the placement assigns it no group: %v", r.ID, a.Group, err)
		}
		if group != a.Group {
			page.Rooms = append(page.Rooms, peerop.DisplacedRoom{App: r.ID.App, Room: r.ID.Room, Group: group})
		}
	}
	if len(rooms) == replica.ScanPage {
		last := rooms[len(rooms)-1].ID
		page.LastApp, page.LastRoom = last.App, last.Room
	}
	return page, nil
}

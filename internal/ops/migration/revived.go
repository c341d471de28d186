package migration

import (
	"context"
	"slices"
	"time"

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
	// revivedInterval is how often a node looks for recovered groups that it leads. After a recovery on
	// this node it looks every cluster.RetryDelay.
	revivedInterval = 5 * time.Second
	// maxRecoveryHold is the longest that a recovered group refuses events while it is checked.
	maxRecoveryHold = 30 * time.Second
	// linkGrace is how long a check waits for a group that it cannot reach. A survivor is often recovered
	// just after its start, when it has not linked to the other nodes yet.
	linkGrace = 10 * time.Second
	// revivedPasses is how often the other groups are searched. One pass misses a room that moves from a
	// group that it has yet to visit to one that it has passed.
	revivedPasses = 2
	// revivedSiteRetryDelay follows a failed search of a site's group, whose uplink may be metered.
	revivedSiteRetryDelay = time.Minute
)

// revivedRooms repairs a group that was recovered with loss. Its log may have lost the departure of a
// room, which then exists twice, or the redirect to one, which could then be created again. The group's
// leader lists the rooms that have moved to the other groups, retires its older copies, and restores
// the redirects. Each node does that once after its start, because it keeps no record. What a copy has
// accepted meanwhile is saved before the copy is removed; see Config.SaveDeparted.
//
// Nothing waits for the groups of sites, which may be offline for weeks. They are searched when they are
// reachable. A leader at a site searches nothing, because it may not list the rooms of other groups.
type revivedRooms struct {
	cfg      *Config
	migrator *migrator
	expected chan uint32
	checks   map[uint32]*revivedCheck // by recovered group; used by run only
}

// revivedCheck is the progress for one epoch of a recovered group.
type revivedCheck struct {
	epoch     uint64
	began     time.Time
	passes    int                // that have begun
	unchecked map[uint32]room.ID // the last room checked in each unfinished group
	// uncheckedSites is the same for the groups of sites, which get one pass.
	uncheckedSites map[uint32]room.ID
	retrySitesAt   time.Time
}

func newRevivedRooms(cfg *Config, m *migrator) *revivedRooms {
	return &revivedRooms{cfg: cfg, migrator: m, expected: make(chan uint32, 1), checks: map[uint32]*revivedCheck{}}
}

func (r *revivedRooms) applies(group uint32) bool {
	c := r.cfg.Cluster
	return group != 0 && !c.AtSite() && c.Supports(directory.LevelRelease05)
}

func (r *revivedRooms) isOrdinary(group uint32) bool {
	return slices.ContainsFunc(r.cfg.Cluster.OrdinaryGroups(), func(g directory.Group) bool { return g.ID == group })
}

// expect keeps a group that is about to be recovered from accepting events for a revived copy.
func (r *revivedRooms) expect(group uint32) {
	if !r.applies(group) || !r.isOrdinary(group) {
		return
	}
	r.cfg.Replicas.HoldEvents(group, maxRecoveryHold)
	select {
	case r.expected <- group:
	default:
	}
}

func (r *revivedRooms) run(ctx context.Context) {
	var hurryUntil time.Time
	for {
		interval := revivedInterval
		if time.Now().Before(hurryUntil) {
			interval = cluster.RetryDelay
		}
		select {
		case <-r.expected:
			hurryUntil = time.Now().Add(maxRecoveryHold)
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
		for _, s := range r.cfg.Replicas.Host().Status() {
			if s.State == "leader" && s.Epoch > 0 && r.applies(s.ID) {
				r.check(ctx, s.ID, s.Epoch)
				r.checkSites(ctx, s.ID, r.checks[s.ID])
			}
		}
	}
}

// check continues the check of a recovered group. The group accepts events once only unreachable groups
// remain, and creates rooms once none does.
func (r *revivedRooms) check(ctx context.Context, group uint32, epoch uint64) {
	progress := r.checks[group]
	if progress == nil || progress.epoch != epoch {
		progress = &revivedCheck{epoch: epoch, began: time.Now(), unchecked: map[uint32]room.ID{}}
		r.checks[group] = progress
	}
	if len(progress.unchecked) == 0 && progress.passes < revivedPasses {
		progress.passes++
		for _, g := range r.cfg.Cluster.OrdinaryGroups() {
			if g.ID != group {
				progress.unchecked[g.ID] = room.ID{}
			}
		}
	}
	done := true
	for other := range progress.unchecked {
		if r.cfg.Router.GroupCutOff(other) {
			done = done && time.Since(progress.began) > linkGrace
			continue
		}
		if err := r.checkAgainst(ctx, group, other, progress.unchecked); err != nil {
			r.cfg.Log.Debug("cannot check a recovered group for moved rooms yet", "group", group, "other", other, "err", err)
			done = false
		}
	}
	if done {
		r.cfg.Replicas.ReleaseEvents(group)
	}
	if len(progress.unchecked) > 0 || progress.passes < revivedPasses {
		return
	}
	r.cfg.Replicas.MarkSearched(group, epoch)
	if !r.isOrdinary(group) || r.cfg.Router.GroupCutOff(0) {
		return
	}
	if err := confirmRecovery(ctx, r.cfg, directory.SystemApp, directory.Recovery{Group: group, Epoch: epoch}); err != nil {
		r.cfg.Log.Debug("cannot confirm the recovery of a group yet", "group", group, "err", err)
	}
}

// checkSites continues the check against the reachable groups of sites. It is brief, because new rooms
// may be waiting for the next call of check.
func (r *revivedRooms) checkSites(ctx context.Context, group uint32, progress *revivedCheck) {
	if progress.uncheckedSites == nil {
		progress.uncheckedSites = map[uint32]room.ID{}
		for _, g := range r.cfg.Cluster.State().Groups() {
			if g.ID != group && !r.isOrdinary(g.ID) {
				progress.uncheckedSites[g.ID] = room.ID{}
			}
		}
	}
	if time.Now().Before(progress.retrySitesAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, revivedInterval)
	defer cancel()
	for other := range progress.uncheckedSites {
		if ctx.Err() != nil || r.cfg.Router.GroupCutOff(other) {
			continue
		}
		if err := r.checkAgainst(ctx, group, other, progress.uncheckedSites); err != nil {
			r.cfg.Log.Debug("cannot check a site for a recovered group's rooms yet",
				"group", group, "other", other, "err", err)
			progress.retrySitesAt = time.Now().Add(revivedSiteRetryDelay)
		}
	}
}

func (r *revivedRooms) checkAgainst(ctx context.Context, group, other uint32, unchecked map[uint32]room.ID) error {
	for {
		last, err := r.checkPage(ctx, group, other, unchecked[other])
		if err != nil {
			return err
		}
		if last == (room.ID{}) {
			delete(unchecked, other)
			return nil
		}
		unchecked[other] = last
	}
}

func (r *revivedRooms) checkPage(ctx context.Context, group, other uint32, after room.ID) (last room.ID, _ error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if err := r.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
		return last, err
	}
	page, err := query.CallLeader(ctx, r.cfg.Registry, other, peerop.MovedRooms, peerop.MovedRoomsArgs{Group: other, AfterApp: after.App, AfterRoom: after.Room})
	if err != nil {
		return last, err
	}
	for _, moved := range page.Rooms {
		moved.Group = other // a site speaks only for the group that was asked
		if err := r.repair(ctx, group, moved); err != nil {
			return last, err
		}
	}
	return room.ID{App: page.LastApp, Room: page.LastRoom}, nil
}

// repair makes a recovered group agree with the location of a room in another group.
func (r *revivedRooms) repair(ctx context.Context, group uint32, moved peerop.RoomLocation) error {
	id := room.ID{App: moved.App, Room: moved.Room}
	var state room.State
	var present, departed bool
	var redirect uint32
	err := r.cfg.Replicas.Read(group, func(store consensus.Reader) {
		state, present = room.Load(store, id)
		_, departed = room.Left(store, id)
		redirect, _ = room.Moved(store, id)
	})
	places, _ := r.cfg.Cluster.State().Places(id.App, id.Room) // none if the app is gone
	switch {
	case err != nil || len(places) == 0:
		return err
	case present && state.Stay < moved.Stay && !state.Deleted:
		return r.retire(ctx, group, moved)
	case present, departed, redirect == moved.Group, !slices.Contains(places, group):
		return nil
	}
	_, err = r.cfg.Router.ProposeWait(ctx, group, room.UpdateRedirect(id, moved.Group, moved.Stay))
	return err
}

// retire repeats the departure of a room, unless its ID has been used for a new room since.
func (r *revivedRooms) retire(ctx context.Context, group uint32, moved peerop.RoomLocation) error {
	id := room.ID{App: moved.App, Room: moved.Room}
	var firstEvents []string
	for _, g := range []uint32{group, moved.Group} {
		page, err := r.cfg.Router.ReadGroup(ctx, id, g, &wire.History{Limit: 1, Linearizable: true}, wire.PageBytes)
		if err != nil && wire.AsError(err).Retryable {
			return err
		}
		if events := page.GetEvents(); len(events) > 0 && events[0].Seq == 1 {
			firstEvents = append(firstEvents, events[0].MsgId)
		}
	}
	if len(firstEvents) == 2 && firstEvents[0] != firstEvents[1] {
		r.cfg.Log.Error("two groups have different rooms of one ID since a recovery", "app", id.App, "room", id.Room, "groups", []uint32{group, moved.Group})
		return nil
	}
	ack, err := r.cfg.Router.ProposeWait(ctx, group, room.Command{ID: id, Kind: room.Depart, Group: moved.Group})
	if err != nil {
		return err
	}
	r.cfg.Log.Warn("removing the copy of a moved room that a recovery has brought back", "app", id.App, "room", id.Room, "group", group, "events", ack.Seq, "moved_to", moved.Group)
	r.migrator.start(id, group, moved.Group)
	return nil
}

// movedRooms handles peerop.MovedRooms.
func (r *revivedRooms) movedRooms(ctx context.Context, _ relay.Peer, a peerop.MovedRoomsArgs) (page peerop.MovedPage, err error) {
	if err := r.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return page, err
	}
	var rooms []room.Info
	err = r.cfg.Replicas.Read(a.Group, func(store consensus.Reader) {
		rooms = room.ListAll(store, room.ID{App: a.AfterApp, Room: a.AfterRoom}, replica.ScanPage)
	})
	for _, info := range rooms {
		if info.State.Stay > 0 {
			page.Rooms = append(page.Rooms, peerop.RoomLocation{App: info.ID.App, Room: info.ID.Room, Group: a.Group, Stay: info.State.Stay})
		}
	}
	if len(rooms) == replica.ScanPage {
		last := rooms[len(rooms)-1].ID
		page.LastApp, page.LastRoom = last.App, last.Room
	}
	return page, err
}

package migration

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// realignInterval is how often unfinished work of the realigner is retried.
	realignInterval = 2 * time.Second
	// groupRecheckInterval and siteRecheckInterval are how often a group is asked for its placement
	// again. A returning node can bind it to a lost one at any time.
	groupRecheckInterval, siteRecheckInterval = time.Minute, time.Hour
	// realignPatience is how long new rooms wait for the search of a group that does not answer.
	realignPatience = 5 * time.Minute
	// maxLostPlacements is the most by which a group is believed to be ahead of the directory.
	maxLostPlacements = 1 << 14
)

// realigner repairs the placement after the directory was recovered with loss. Rooms that were created
// under a lost placement are where no lookup finds them, and groups that saw that placement refuse new
// rooms. The directory's leader first leaves redirects for those rooms, so that none is created a
// second time, and then raises the placement version to that of the groups.
type realigner struct {
	cfg *Config
	// changed means that the directory was recovered, or has regained an app or group.
	changed atomic.Bool

	asked            map[uint32]time.Time // when each group last reported its placement
	target           uint64               // the highest of them
	unsearched       map[uint32]room.ID   // the last room searched in each unfinished group
	unsearchedCopies map[uint32]room.ID   // the same for the copies of sites' groups
	began            time.Time            // of the search
}

func (r *realigner) observe(a dirsync.Applied) {
	if a.Recovery {
		r.changed.Store(true)
	}
}

func (r *realigner) run(ctx context.Context) {
	r.asked = map[uint32]time.Time{}
	for ; ctx.Err() == nil; backoff.Sleep(ctx, realignInterval) {
		c := r.cfg.Cluster
		if !c.Copy().Recovered() || r.cfg.Replicas.Host().Leader(0) != c.Node {
			continue
		}
		unconfirmed := r.cfg.Replicas.UnconfirmedEpoch(0)
		if r.changed.Swap(false) || unconfirmed != 0 && r.unsearched == nil {
			clear(r.asked)
			r.beginSearch()
		}
		r.askGroups(ctx)
		searched := r.search(ctx)
		if !searched && time.Since(r.began) <= realignPatience {
			continue
		}
		err := r.advance(ctx)
		if landed := unconfirmed < c.Copy().Epoch && !r.changed.Load(); err == nil && searched && landed {
			err = confirmRecovery(ctx, r.cfg, directory.SystemApp, directory.Recovery{Epoch: unconfirmed})
		}
		if err != nil && ctx.Err() == nil {
			r.cfg.Log.Warn("cannot finish the search of the recovered directory; retrying", "err", err)
		}
	}
}

func (r *realigner) beginSearch() {
	r.unsearched, r.began = map[uint32]room.ID{}, time.Now()
	for _, g := range r.cfg.Cluster.State().Groups() {
		r.unsearched[g.ID] = room.ID{}
	}
	r.unsearchedCopies = maps.Clone(r.unsearched)
}

// askGroups begins a search if a group is ahead of the directory.
func (r *realigner) askGroups(ctx context.Context) {
	state := r.cfg.Cluster.State()
	for _, g := range state.Groups() {
		interval := groupRecheckInterval
		if state.IsSite(g.Region) {
			interval = siteRecheckInterval
		}
		id, ok := placementRoom(state, g.ID)
		if !ok || time.Since(r.asked[g.ID]) < interval || r.cfg.Router.GroupCutOff(g.ID) {
			continue
		}
		id.Room = rand.Text() // only the page of an absent room has the placement
		attempt, cancel := context.WithTimeout(ctx, query.GatherTimeout)
		loc, err := r.cfg.Router.Probe(attempt, g.ID, id, true)
		cancel()
		if err != nil {
			continue
		}
		r.asked[g.ID] = time.Now()
		if now := r.cfg.Cluster.State().Placement(); loc.Placement > max(now, r.target) && loc.Placement-now <= maxLostPlacements {
			r.cfg.Log.Warn("a group knows a placement that the directory has lost; its new rooms wait until all groups are searched", "group", g.ID, "placement", loc.Placement)
			r.target = loc.Placement
			r.beginSearch()
		}
	}
}

// search continues in all unfinished groups, and reports whether only those of offline sites remain.
// It searches their copies meanwhile, which lack only the newest rooms.
func (r *realigner) search(ctx context.Context) (done bool) {
	done = true
	for group := range r.unsearched {
		site, offline := r.cfg.Cluster.CutOffSite(group)
		cutOff := r.cfg.Router.GroupCutOff(group)
		if offline = offline || site != "" && cutOff; !offline {
			done = !cutOff && r.searchGroup(ctx, group, "", r.unsearched) && done
		} else if node := r.copyHolder(group); node != "" {
			done = r.searchGroup(ctx, group, node, r.unsearchedCopies) && done
		}
	}
	return done
}

// copyHolder returns a reachable node with the copy of a site's group, or "". The copy of a limited
// site does not count, because only the site gate can check which rooms that site may claim.
func (r *realigner) copyHolder(group uint32) string {
	c := r.cfg.Cluster
	site, _ := c.State().SiteOfGroup(group)
	for _, node := range c.Replicas(group).Learners {
		if !site.Limited && c.Reachable(node) {
			return node
		}
	}
	return ""
}

// searchGroup continues at copyHolder, or at the leader if that is "", and reports whether it finished.
func (r *realigner) searchGroup(ctx context.Context, group uint32, copyHolder string, unsearched map[uint32]room.ID) bool {
	for _, more := unsearched[group]; more; _, more = unsearched[group] {
		if err := r.searchPage(ctx, group, copyHolder, unsearched); err != nil {
			r.cfg.Log.Debug("failed to search a group for the rooms of lost placements; retrying", "group", group, "err", err)
			return false
		}
	}
	return true
}

func (r *realigner) displaced(ctx context.Context, copyHolder string, args peerop.DisplacedRoomsArgs) (peerop.DisplacedPage, error) {
	if args.Copy = copyHolder != ""; args.Copy {
		return query.Call(ctx, r.cfg.Registry, copyHolder, peerop.DisplacedRooms, args)
	}
	return query.CallLeader(ctx, r.cfg.Registry, args.Group, peerop.DisplacedRooms, args)
}

// searchPage leaves redirects for those of a group's next rooms that a lookup would miss.
func (r *realigner) searchPage(ctx context.Context, group uint32, copyHolder string, unsearched map[uint32]room.ID) error {
	ctx, cancel := context.WithTimeout(ctx, 2*settleDuration)
	defer cancel()
	state, after := r.cfg.Cluster.State(), unsearched[group]
	args := peerop.DisplacedRoomsArgs{Group: group, Placement: state.Placement(), AfterApp: after.App, AfterRoom: after.Room}
	page, err := r.displaced(ctx, copyHolder, args)
	if wire.Code(err) == wire.CodeConflict {
		args.SkipUnplaced = true
		page, err = r.displaced(ctx, copyHolder, args)
	}
	if err != nil {
		return err
	}
	hidden := slices.DeleteFunc(page.Rooms, func(d peerop.DisplacedRoom) bool {
		places, _ := state.Places(d.App, d.Room)
		return slices.Contains(places, group)
	})
	err = redirectAll(ctx, r.cfg, hidden, group, max(1, state.Placement()), func(d peerop.DisplacedRoom, err error) bool {
		if wire.Code(err) == wire.CodeExists {
			r.cfg.Log.Error("a room exists in two groups since the directory was recovered", "app", d.App, "room", d.Room, "used", d.Group, "hidden", group)
		}
		return wire.Code(err) == wire.CodeExists || wire.Code(err) == wire.CodeMoved
	})
	if err != nil {
		return err
	}
	if unsearched[group] = (room.ID{App: page.LastApp, Room: page.LastRoom}); page.LastApp == "" {
		delete(unsearched, group)
	}
	return nil
}

// advance raises the directory's placement version to the target.
func (r *realigner) advance(ctx context.Context) error {
	for r.cfg.Cluster.State().Placement() < r.target {
		change, err := nextPlacement(r.cfg.Cluster.State())
		if err != nil {
			return err
		}
		attempt, cancel := context.WithTimeout(ctx, directoryTimeout)
		err = r.cfg.Directory.Change(attempt, rand.Text(), directory.SystemApp, change)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// nextPlacement returns a step toward the next placement version that affects no room. It toggles the
// exception of an unused name, and clears that name's history when it is full. All releases can apply
// this, which matters because the feature level cannot rise while lost nodes are listed.
func nextPlacement(state *directory.State) (change directory.Change, err error) {
	e := directory.Exception{App: directory.SystemApp, Room: "lost-placements"}
	if _, ok := state.App(e.App); !ok && len(state.Apps()) > 0 { // the cluster has no operator key
		e.App = state.Apps()[0].Name
	}
	if e.Group, err = state.Locate(e.App, e.Room); err != nil {
		return change, cluster.WireError(err)
	}
	for _, change = range []directory.Change{{DeleteException: e}, {PutException: e}, {MoveRoom: e}} {
		if next, _ := state.Apply(change); next != state {
			return change, nil
		}
	}
	return change, wire.Errorf(wire.CodeTooMany, "the directory has too many placement exceptions: run edge-node groups settle")
}

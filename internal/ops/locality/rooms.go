package locality

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/ops/locality/evidence"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentChecks limits the rooms that a node checks at once.
	maxConcurrentChecks = 32
	// maxSmallMoves and maxLargeMoves limit the moves that a node runs at once, of rooms up to
	// smallRoomBytes and above.
	maxSmallMoves, maxLargeMoves = 32, 2
	smallRoomBytes               = 1 << 20
	// busyRetryDelay follows a move that had to wait for the room's work or for other moves. After one
	// that failed or whose groups were not ready, the delay grows from minRetryDelay to outageRetryDelay.
	busyRetryDelay, minRetryDelay, outageRetryDelay = 2 * time.Second, time.Second, time.Minute
	// maxDeferral is how long a move waits for a running bot or function, which it would interrupt.
	maxDeferral = time.Minute
	// groupSetupTime is how long rooms wait for a new or reopened group to get its voters.
	groupSetupTime = 10 * time.Minute
	// firstRecordTime is how long a new room waits for the first record of any of its users.
	firstRecordTime = 5 * time.Second
	// A room is being set up during its first setupEvents events. That limits the extra checks that it gets.
	setupEvents = 2 * evidence.MaxMembers
	// setupRetryDelay replaces minRetryDelay while such a room waits for its first record.
	setupRetryDelay = 250 * time.Millisecond
)

// committed plans a check of a room that this node leads. It runs on the apply path.
func (s *Service) committed(group uint32, e room.Published) {
	c := s.cfg.Cluster
	if !c.HasLocality(e.ID.App) || s.cfg.Replicas.Host().Leader(group) != c.Node {
		return
	}
	s.schedule.note(groupRoom{group, e.ID}, s.urgencyOf(group, e))
}

// urgencyOf returns how soon an event calls for a check. A backend's room usually has its first check before
// it has members.
func (s *Service) urgencyOf(group uint32, e room.Published) urgency {
	kind := wire.EventKind(e.Data)
	if kind == wire.Kind_KIND_RECORD {
		return newRecord
	}
	addsMember := kind == wire.Kind_KIND_JOIN || kind == wire.Kind_KIND_INVITE
	if addsMember && e.Seq <= setupEvents {
		if g, _ := s.cfg.Cluster.Group(group); g.Region == directory.GlobalRegion {
			return earlyMember
		}
	}
	return routine
}

// verdict is the result of a check.
type verdict struct {
	snapshot
	region string // "" if the policy does not place the room
	why    string
	// premature is set if the room stays only because something is not ready yet.
	premature bool
	// directory is the version of the directory, with its pins, rules and pauses, that the check used.
	directory uint64
}

// checkRoom moves a room if it belongs in another region.
func (s *Service) checkRoom(ctx context.Context, key groupRoom) {
	v, err := s.decide(ctx, key)
	interval := evidence.CheckInterval(v.use.Age)
	if s.cfg.Restless && v.region != "" {
		v.region, interval = anyRegion(v.use), min(interval, restlessInterval)
	}
	switch {
	case err != nil:
		s.cfg.Log.Debug("cannot check where a room belongs", "app", key.id.App, "code", wire.Code(err))
		mayStaySilent := v.use.Inbox || v.use.Age < time.Hour // other rooms get a check with their next event
		s.schedule.finish(key, min(interval, outageRetryDelay), mayStaySilent && wire.AsError(err).Retryable)
	case v.premature && awaitsFirstRecord(v.use) && v.use.Sends <= setupEvents:
		s.schedule.finish(key, s.schedule.retryDelay(key, setupRetryDelay, outageRetryDelay), true)
	case v.premature:
		s.schedule.finish(key, s.schedule.retryDelay(key, minRetryDelay, outageRetryDelay), true)
	case v.region == "" && v.use.Provisional: // its first member may be about to join
		s.schedule.finish(key, interval, false)
	case v.region == "":
		s.schedule.finish(key, max(interval, outageRetryDelay), false)
	case v.region == v.use.Current.Region:
		s.schedule.finish(key, interval, false)
	default:
		if retryDelay := s.startMove(ctx, key, v); retryDelay > 0 {
			s.schedule.finish(key, retryDelay, true)
		}
	}
}

// restlessInterval and anyRegion serve Config.Restless.
const restlessInterval = 20 * time.Second

func anyRegion(use geo.RoomUse) string {
	all := append([]geo.Destination{use.Current}, use.Allowed...)
	return all[rand.N(len(all))].Region
}

// decide applies the policy to a room.
func (s *Service) decide(ctx context.Context, key groupRoom) (v verdict, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	c, id := s.cfg.Cluster, key.id
	v.directory = c.State().Version()
	app, _ := c.State().App(id.App)
	ofCluster := room.NodesOnly(id.Room) || slices.ContainsFunc(room.Parties(id.Room), room.OfMesh)
	if ofCluster || !c.HasLocality(id.App) || s.cfg.Replicas.Host().Leader(key.group) != c.Node {
		return v, nil
	}
	g, _ := c.Group(key.group)
	if c.State().IsSite(g.Region) || len(c.AllowedGroups(id, app.AnyRegion)) == 0 {
		return v, nil
	}
	v.snapshot, err = s.readRoom(key)
	v.use.Provisional = g.Region == directory.GlobalRegion
	if err != nil || v.users == nil {
		return v, err
	}
	if home, err := s.cfg.HomeRegion(ctx, id); err != nil || home != "" {
		return v, err
	}
	v.use.Current, v.use.Allowed = c.Destination(g), c.Destinations(id, g, app.AnyRegion)
	if err := s.locateUsers(ctx, id.App, &v.snapshot); err != nil {
		return v, err
	}
	v.region, v.why = geo.RegionFor(v.use, c.Distances(), c.Now())
	if awaited := s.awaitedRegion(v.use, g, c.AllowedGroups(id, app.AnyRegion)); awaited != "" {
		v.region, v.why, v.premature = g.Region, "the group in "+awaited+" does not have its voters yet", true
	}
	v.premature = v.premature || awaitsFirstRecord(v.use)
	return v, nil
}

// awaitedRegion returns the region in which a room belongs, if its group there is expected to become a
// destination. No event may follow to cause another check.
func (s *Service) awaitedRegion(use geo.RoomUse, from directory.Group, allowed []directory.Group) string {
	c, ready := s.cfg.Cluster, use.Allowed
	isReady := func(region string) bool {
		return region == from.Region || slices.ContainsFunc(ready, func(d geo.Destination) bool { return d.Region == region })
	}
	stranded := use.Provisional && len(ready) == 0
	for _, g := range allowed {
		expected := stranded || c.Now().Sub(time.UnixMilli(g.Opened)) < groupSetupTime
		if expected && !isReady(g.Region) && g.Class.Equal(from.Class) {
			use.Allowed = append(slices.Clip(use.Allowed), geo.Destination{Region: g.Region})
		}
	}
	if len(use.Allowed) == len(ready) {
		return ""
	}
	if best, _ := geo.RegionFor(use, c.Distances(), c.Now()); !isReady(best) {
		return best
	}
	return ""
}

// awaitsFirstRecord reports whether a new user's first message may have overtaken their record.
func awaitsFirstRecord(use geo.RoomUse) bool {
	isNewRoom := use.Provisional && !use.Inbox && use.Age < firstRecordTime
	return isNewRoom && !slices.ContainsFunc(use.Participants, func(p geo.Participant) bool { return p.Home != "" })
}

// startMove starts a move, which ends the room's check, or returns when to try again.
func (s *Service) startMove(ctx context.Context, key groupRoom, v verdict) (retryDelay time.Duration) {
	to, obstacle := s.obstacle(key.id, v.region)
	if obstacle != "" {
		return s.schedule.retryDelay(key, minRetryDelay, outageRetryDelay)
	}
	handling := s.cfg.Handling(consumer.Key{Group: key.group, ID: key.id})
	if s.cfg.Streaming(key.id) || handling && s.schedule.awaitedHandler(key) < maxDeferral {
		return s.schedule.retryDelay(key, firstCheckDelay, busyRetryDelay)
	}
	// A small move ends soon, so waiting for its slot is cheaper than checking the room again.
	slots, slotWait := s.smallMoves, busyRetryDelay
	if v.use.Bytes > smallRoomBytes {
		slots, slotWait = s.largeMoves, time.Millisecond
	}
	if !acquire(ctx, slots, slotWait) {
		return max(busyRetryDelay, min(evidence.CheckInterval(v.use.Age), outageRetryDelay))
	}
	if s.cfg.Cluster.State().Version() != v.directory || s.cfg.Streaming(key.id) { // the verdict may be outdated
		<-slots
		return firstCheckDelay
	}
	s.moving.Go(func() {
		defer func() { <-slots }()
		err := s.cfg.Move(ctx, key.id, key.group, to)
		if err == nil {
			s.moves.Add(1)
			s.schedule.finish(key, 0, false)
		} else {
			s.schedule.finish(key, s.schedule.retryDelay(key, minRetryDelay, outageRetryDelay), wire.AsError(err).Retryable)
		}
	})
	return 0
}

// acquire takes a slot, unless none becomes free in time.
func acquire(ctx context.Context, slots chan<- struct{}, timeout time.Duration) bool {
	select {
	case slots <- struct{}{}:
		return true
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return false
}

// obstacle returns why a room cannot move to a region now, or else the group that takes it there.
func (s *Service) obstacle(id room.ID, region string) (to uint32, why string) {
	c := s.cfg.Cluster
	state := c.State()
	to, err := c.AllowedGroupIn(id, region)
	switch {
	case err != nil:
		return 0, "no group there can take it"
	case state.Paused():
		return 0, "placement is paused"
	case state.Restoring(id.App):
		return 0, "its app is being restored"
	case !c.HasSpaceForRooms(to):
		return 0, "a voter there is short of disk space"
	case s.cfg.ShortOfCPU():
		return 0, "its leader is short of CPU"
	}
	origin, _ := state.Locate(id.App, id.Room)
	erasureLog := s.cfg.Router.LikelyGroup(room.ID{App: id.App, Room: room.ErasedRoom})
	if slices.ContainsFunc([]uint32{0, origin, to, erasureLog}, s.cfg.Router.GroupCutOff) {
		return 0, "a group that the move needs is unreachable"
	}
	return to, ""
}

// Explain returns why a room of a group stays or moves, or "" if an operator's choice places it.
func (s *Service) Explain(ctx context.Context, id room.ID, group uint32) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	return query.CallLeader(ctx, s.cfg.Registry, group, peerop.ExplainLocality, peerop.RoomInGroupArgs{App: id.App, Room: id.Room, Group: group})
}

func (s *Service) explainHere(ctx context.Context, _ relay.Peer, a peerop.RoomInGroupArgs) (string, error) {
	key := groupRoom{a.Group, room.ID{App: a.App, Room: a.Room}}
	v, err := s.decide(ctx, key)
	if v.region == "" || v.region == v.use.Current.Region {
		return v.why, err
	}
	if _, obstacle := s.obstacle(key.id, v.region); obstacle != "" {
		return v.why + ", but it cannot move to " + v.region + " while " + obstacle, err
	}
	return v.why + ", so it moves to " + v.region + " " + describeCheck(s.schedule.nextCheck(key)), err
}

// describeCheck says when a room is checked. Events cannot bring that forward: see evidence.CheckInterval.
func describeCheck(wait time.Duration, planned bool) string {
	wait = wait.Round(time.Second)
	switch {
	case planned && wait == 0:
		return "now"
	case planned:
		return "at its next check, in " + wait.String()
	case wait == 0:
		return "after a new event"
	}
	return "after a new event, but not before its next check in " + wait.String()
}

package confine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentMoves limits the rooms that leave a group at once.
	maxConcurrentMoves = 8
	// One call starts moves for startDuration, and waits for each for moveDuration. They go on afterwards.
	startDuration, moveDuration = 2 * time.Second, 3 * time.Second
	// moveRetryDelay is the pause between two requests for the same move.
	moveRetryDelay = 200 * time.Millisecond
)

// errStillMoving is the outcome of a move that needs longer than one call.
var errStillMoving = errors.New("the room is still moving")

// confineRooms handles admin.ConfineRooms. Its cursor stays before a room that is still moving, so that the next
// call joins that move.
func (s *Service) confineRooms(
	ctx context.Context, _ relay.Peer, a admin.ConfineRoomsArgs,
) (progress admin.ConfineProgress, _ error) {
	if _, err := s.currentApp(ctx, a.App); err != nil {
		return progress, err
	}
	from, exists := s.Cluster.State().Group(a.Group)
	if !exists {
		return progress, wire.Errorf(wire.CodeNotFound, "group %d not found", a.Group)
	}
	page, err := s.nextPage(ctx, from, a)
	if err != nil {
		return progress, err
	}
	outcomes := s.moveAll(ctx, a.App, from, page.Rooms)
	progress.After = a.After
	waits := false
	for i, err := range outcomes {
		waits = waits || errors.Is(err, errStillMoving)
		switch {
		case err == nil:
			progress.Moved++
		case !waits:
			progress.Failed++
			if progress.Error == "" {
				progress.Error = fmt.Sprintf("room %q: %s", page.Rooms[i], wire.AsError(err).Message)
			}
		}
		if !waits {
			progress.After = page.Rooms[i]
		}
	}
	if !waits && len(outcomes) == len(page.Rooms) {
		progress.After, progress.Done = page.After, page.Done
	}
	return progress, nil
}

// nextPage asks the group's leader or, if that is at a site, the site's copy.
func (s *Service) nextPage(
	ctx context.Context, g directory.Group, a admin.ConfineRoomsArgs,
) (page peerop.MisplacedPage, _ error) {
	if s.Router.GroupCutOff(g.ID) {
		return page, errCutOff(g)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*query.GatherTimeout)
	defer cancel()
	args := peerop.ListMisplacedArgs{Placement: s.Cluster.State().Placement(), App: a.App, Group: g.ID, After: a.After}
	if s.Cluster.RemoteSite(g.ID) == "" {
		return query.CallLeader(ctx, s.Registry, g.ID, peerop.ListMisplaced, args)
	}
	for _, node := range g.Replicas().Learners {
		if s.Cluster.Reachable(node) && !s.Cluster.BeyondUplink(node) {
			return query.Call(ctx, s.Registry, node, peerop.ListMisplaced, args)
		}
	}
	return page, wire.Errorf(wire.CodeConflict,
		"only site %s stores group %d: run edge-node doctor there, and edge-node rooms move for each room",
		g.Region, g.ID)
}

// errCutOff is not retryable, so that the caller goes on with the other groups.
func errCutOff(g directory.Group) error {
	return wire.Errorf(wire.CodeConflict, "group %d in %s cannot be reached", g.ID, g.Region)
}

// moveAll returns the outcome for each of the first rooms, which are all that it had time to start.
func (s *Service) moveAll(ctx context.Context, app string, from directory.Group, rooms []string) []error {
	outcomes, started := make([]error, len(rooms)), 0
	slots, deadline := make(chan struct{}, maxConcurrentMoves), time.Now().Add(startDuration)
	var moves sync.WaitGroup
	for i, name := range rooms {
		slots <- struct{}{}
		if time.Now().After(deadline) || ctx.Err() != nil {
			break
		}
		started++
		moves.Go(func() {
			defer func() { <-slots }()
			outcomes[i] = s.move(ctx, room.ID{App: app, Room: name}, from)
		})
	}
	moves.Wait()
	return outcomes[:started]
}

// move names the room's group in its request, which unlike an operator's own move sets no pin.
func (s *Service) move(ctx context.Context, id room.ID, from directory.Group) error {
	to, err := s.target(id, from)
	switch {
	case err != nil:
		return err
	case s.Router.GroupCutOff(to.ID):
		return errCutOff(to)
	case !s.Cluster.HasSpaceForRooms(to.ID):
		return wire.Errorf(wire.CodeConflict, "group %d in %s is short of disk space", to.ID, to.Region)
	}
	ctx, cancel := context.WithTimeout(ctx, moveDuration)
	defer cancel()
	args := admin.MoveRoomArgs{App: id.App, Room: id.Room, Region: to.Pool(), From: &from.ID}
	var outcome error = wire.Errorf(wire.CodeUnavailable, "the leader of group %d did not answer", from.ID)
	for ; ctx.Err() == nil; backoff.Sleep(ctx, moveRetryDelay) {
		progress, err := query.CallLeader(ctx, s.Registry, *args.From, admin.MoveRoom, args)
		switch {
		case err == nil && progress.Moved:
			return nil
		case err == nil:
			outcome, args.From = errStillMoving, &progress.From
		case ctx.Err() != nil: // the previous answer stands
		case wire.AsError(err).Retryable:
			outcome = err
		default:
			return err
		}
	}
	return outcome
}

// target returns the group of its rule to which a room should move. A room that has followed its users stays
// in their region if it may. Any other goes where a new room of its ID would, and so needs no record of the move.
func (s *Service) target(id room.ID, from directory.Group) (directory.Group, error) {
	state := s.Cluster.State()
	rule, _ := state.Rule(id.App, id.Room)
	var regions []string
	followsUsers := s.Cluster.HasLocality(id.App) && !state.FollowsHome(id.App, id.Room)
	if followsUsers && slices.Contains(rule.Homes, from.Pool()) {
		regions = append(regions, from.Pool())
	}
	assigned, err := state.Locate(id.App, id.Room)
	if g, exists := state.Group(assigned); exists && keeps(g, rule) {
		regions = append(regions, g.Pool())
	}
	for _, region := range append(regions, rule.Homes...) {
		var group uint32
		group, err = state.Home(id.App, id.Room, region)
		if g, _ := state.Group(group); err == nil {
			return g, nil
		}
	}
	if err == nil {
		return from, wire.Errorf(wire.CodeConflict, "its rule has been deleted")
	}
	return from, cluster.WireError(err)
}

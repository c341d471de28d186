package migration

import (
	"context"
	"reflect"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// delegateRooms handles peerop.DelegateRooms. The directory may be newer than the round's, because a
// delegation covers only the rooms whose group has not changed since.
func (s *Service) delegateRooms(ctx context.Context, _ relay.Peer, a peerop.DelegateRoomsArgs) (page peerop.DelegatePage, err error) {
	dir := s.cfg.Cluster.State()
	if _, known := dir.App(a.App); !known || dir.Placement() < a.Placement {
		return page, wire.Errorf(wire.CodeStale, "placement %d of app %q has not reached node %q yet", a.Placement, a.App, s.cfg.Cluster.Node).After(cluster.RetryDelay)
	}
	if a.After == "" {
		bind := room.Command{ID: room.ID{App: a.App, Room: "placement"}, Kind: room.Claim, Placement: a.Placement}
		if _, err := s.cfg.Router.ProposeWait(ctx, a.Group, bind); err != nil && wire.Code(err) != wire.CodeMoved {
			return page, err
		}
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return page, err
	}
	err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) { page = scanDisplaced(r, dir, a) })
	return page, err
}

// scanDisplaced reads rooms and redirects together, so that it misses no room that is moving.
func scanDisplaced(r room.Reader, dir *directory.State, a peerop.DelegateRoomsArgs) peerop.DelegatePage {
	page := peerop.DelegatePage{Redirects: map[string]uint32{}}
	rooms, redirects := room.List(r, a.App, a.After, replica.ScanPage), room.Redirects(r, a.App, a.After, replica.ScanPage)
	if len(rooms) == replica.ScanPage {
		page.Next = rooms[len(rooms)-1].ID.Room
	}
	if n := len(redirects); n == replica.ScanPage && (page.Next == "" || redirects[n-1].Room < page.Next) {
		page.Next = redirects[n-1].Room
	}
	here, _ := dir.Group(a.Group)
	visit := func(name string, at uint32, movable bool) {
		if page.Next != "" && name > page.Next {
			return
		}
		places, err := dir.Places(a.App, name)
		if err != nil {
			return
		}
		if slices.Contains(places[1:], a.Group) {
			page.Redirects[name] = at
		}
		home, _ := dir.Group(places[0])
		needsMove := home.Pool() != here.Pool() || at != a.Group // away from its home, or in transit
		if movable && needsMove && dir.FollowsHome(a.App, name) {
			page.Moves = append(page.Moves, name)
		}
	}
	for _, info := range rooms {
		visit(info.ID.Room, a.Group, !info.State.Deleted)
	}
	for _, id := range redirects {
		to, _ := room.Moved(r, id)
		_, departing := room.Left(r, id)
		visit(id.Room, to, departing)
	}
	return page
}

// observeDelegations makes the router look again for the rooms that a round has moved.
func (s *Service) observeDelegations(a dirsync.Applied) {
	if a.Change.Delegate.App == "" && !s.cfg.Cluster.AtSite() { // a site does not see single changes
		return
	}
	for _, app := range a.New.Apps() {
		if a.New.HasUserHomes(app.Name) && !reflect.DeepEqual(a.Old.Delegations(app.Name), a.New.Delegations(app.Name)) {
			s.cfg.Router.HomesMoved(app.Name)
		}
	}
}

// checkMove refuses a move that the directory could not record, or that a round would undo.
func (s *Service) checkMove(id room.ID, from, to uint32, region string) error {
	dir := s.cfg.Cluster.State()
	if joinsItsRule(dir, id, from, to) {
		return nil
	}
	if !dir.MayFollowHome(id.App, id.Room) && !s.cfg.Cluster.HasLocality(id.App) {
		_, err := locationChange(dir, id, to)
		return err
	}
	group, _ := dir.Locate(id.App, id.Room)
	requested, _ := dir.Home(id.App, id.Room, region)
	target, _ := dir.Group(requested)
	if home, _ := dir.Group(group); home.Pool() != target.Pool() && dir.FollowsHome(id.App, id.Room) {
		return errFollowsHome(id, home.Pool())
	}
	return nil
}

func errFollowsHome(id room.ID, region string) error {
	return wire.Errorf(wire.CodeConflict, "room %q follows the homes of its users to %s: change them with edge-node users home", id.Room, region)
}

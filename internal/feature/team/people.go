package team

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// maxConcurrentLookups limits the rooms of a handover, or the invitations, that are looked up at once.
const maxConcurrentLookups = 16

// users handles admin.TeamUsers.
func (s *Service) users(ctx context.Context, p relay.Peer, a admin.ListUsersArgs) (result admin.TeamUserPage, err error) {
	if result.UserPage, err = admin.ListUsers.Call(ctx, s.backend(p.App, p.User), a); err != nil {
		return result, err
	}
	result.Users = slices.DeleteFunc(result.Users, func(u admin.Profile) bool { return wire.Code(s.checkPerson(p.App, u.User)) == wire.CodeBadRequest })
	for _, u := range result.Users {
		if s.IsAdmin(p.App, u.User) {
			result.Administrators = append(result.Administrators, u.User)
		}
		if s.cfg.Revocations.SuspendedByOperator(p.App, u.User) {
			result.SuspendedByOperator = append(result.SuspendedByOperator, u.User)
		}
	}
	return result, nil
}

// An InvitationReader returns the state of a user's invitation, as the administrator named by sees it.
type InvitationReader func(ctx context.Context, app, user, by string) (admin.InvitationState, error)

// ReadInvitationsWith must be called before the node runs.
func (s *Service) ReadInvitationsWith(read InvitationReader) { s.invitationOf = read }

// invitations handles admin.TeamInvitations. It is not a part of admin.TeamUsers, because it reads each
// user's inbox, and the page needs it only for the rows that it shows.
func (s *Service) invitations(
	ctx context.Context, p relay.Peer, a admin.TeamInvitationsArgs,
) ([]admin.InvitationState, error) {
	for _, user := range a.Users {
		if err := s.checkPerson(p.App, user); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	states := make([]admin.InvitationState, len(a.Users))
	var lookups sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentLookups)
	for i, user := range a.Users {
		slots <- struct{}{}
		lookups.Go(func() {
			defer func() { <-slots }()
			states[i], _ = s.invitationOf(ctx, p.App, user, p.User) // an offline site must not hide the others
			states[i].User = user
		})
	}
	lookups.Wait()
	return states, nil
}

// suspend handles admin.TeamSuspend. It spares all administrators, so that two cannot lock each other out.
// The caller has no say in who gets a public room: package handover chooses among its members.
func (s *Service) suspend(ctx context.Context, p relay.Peer, a admin.TeamSuspendArgs) (none admin.TeamHandover, _ error) {
	if err := s.checkPerson(p.App, a.User); err != nil {
		return none, err
	}
	if s.IsAdmin(p.App, a.User) {
		return none, wire.Errorf(wire.CodeForbidden, "%q is an administrator: remove the role first", a.User)
	}
	switch known, err := s.cfg.Known(ctx, p.App, a.User); {
	case err != nil:
		return none, err
	case !known:
		return none, wire.Errorf(wire.CodeNotFound, "app %q has no user %q", p.App, a.User)
	}
	result, err := s.cfg.Deactivate(ctx, p, a)
	if err != nil || result.Owners == nil {
		return none, err
	}
	return s.withoutPrivateRooms(ctx, p, *result.Owners), nil
}

// withoutPrivateRooms only counts the rooms that are not known to be public, because their IDs can be secret.
func (s *Service) withoutPrivateRooms(ctx context.Context, p relay.Peer, all admin.RoomOwners) admin.TeamHandover {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	names := slices.Clone(all.Ownerless)
	for _, o := range all.Appointed {
		names = append(names, o.Room)
	}
	public := make([]bool, len(names))
	var lookups sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentLookups)
	for i, name := range names {
		slots <- struct{}{}
		lookups.Go(func() {
			defer func() { <-slots }()
			public[i] = s.checkPublic(ctx, p.App, p.User, name) == nil
		})
	}
	lookups.Wait()
	isHidden := func(name string) bool { return !public[slices.Index(names, name)] }
	shown := admin.TeamHandover{RoomOwners: all}
	shown.Ownerless = slices.DeleteFunc(shown.Ownerless, isHidden)
	shown.Appointed = slices.DeleteFunc(shown.Appointed, func(o admin.RoomOwner) bool { return isHidden(o.Room) })
	shown.UnlistedOwnerless = all.UnlistedOwnerless + len(all.Ownerless) - len(shown.Ownerless)
	shown.Unlisted += len(all.Appointed) - len(shown.Appointed)
	return shown
}

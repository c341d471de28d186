package retention

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// deleteApp deletes an app from the directory, which invalidates its tokens.
// Given a group, it instead removes a batch of the deleted app's data there.
func (s *Service) deleteApp(ctx context.Context, p relay.Peer, a admin.DeleteAppArgs) (info admin.RemovedInfo, err error) {
	if a.App == directory.SystemApp {
		return info, wire.Errorf(wire.CodeForbidden, "app %q is the system app and cannot be deleted", a.App)
	}
	if a.Group == nil {
		if !a.EvenHeld {
			if err := s.checkNoHold(ctx, a.App); err != nil {
				return info, err
			}
		}
		return info, s.cfg.Directory.Change(ctx, a.ID, p.User, directory.Change{DeleteApp: a.App})
	}
	if _, ok := s.cfg.Cluster.State().App(a.App); ok {
		return info, wire.Errorf(wire.CodeConflict, "app %q still exists: delete it first", a.App)
	}
	info.Group = *a.Group
	ack, err := s.cfg.Router.ProposeWait(ctx, info.Group, room.RemoveApp(a.App))
	if info.More = ack.GetSeq() > 0; info.More {
		err = s.scheduleScrub(info.Group) // the caller may be interrupted before it orders one
	}
	return info, err
}

// checkNoHold returns an error if a room of the app is, or may be, under hold.
// Holds do not apply to an app that is already deleted.
func (s *Service) checkNoHold(ctx context.Context, app string) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return nil
	}
	if missing := s.cfg.Cluster.UnreachableGroups(); len(missing) > 0 {
		return wire.Errorf(wire.CodeUnavailable, "group %d is unreachable: cannot check whether one of its rooms has a legal hold", missing[0]).After(time.Second)
	}
	if held := query.Gather(ctx, s.cfg.Registry, peerop.HeldRooms, peerop.AppDataArgs{App: app}); len(held) > 0 {
		return wire.Errorf(wire.CodeForbidden, "room %q has a legal hold: remove the hold setting, or use --even-held", slices.Min(held))
	}
	return nil
}

func (s *Service) heldRooms(_ context.Context, _ relay.Peer, a peerop.AppDataArgs) ([]string, error) {
	rooms := []string{}
	groups, _ := s.cfg.Replicas.Host().Held()
	for _, group := range groups {
		_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { rooms = append(rooms, room.Held(r, a.App)...) })
	}
	return query.Fit(rooms), nil
}

// CheckAppNameFree returns an error if the deletion of an app of this name was interrupted:
// a new app would inherit its rooms. It ignores groups that do not respond, because otherwise
// one disconnected node could block the creation of all apps.
func (s *Service) CheckAppNameFree(ctx context.Context, app string) error {
	if groups := query.Gather(ctx, s.cfg.Registry, peerop.GroupsWithApp, peerop.AppDataArgs{App: app}); len(groups) > 0 {
		return wire.Errorf(wire.CodeConflict, "group %d still has rooms of an earlier app %q: choose another name, or repeat the deletion of that app", slices.Min(groups), app)
	}
	return nil
}

func (s *Service) groupsWithApp(_ context.Context, _ relay.Peer, a peerop.AppDataArgs) (groups []uint32, _ error) {
	for _, status := range s.cfg.Replicas.Host().Status() {
		_ = s.cfg.Replicas.Read(status.ID, func(r consensus.Reader) {
			if status.State == "leader" && room.HasApp(r, a.App) {
				groups = append(groups, status.ID)
			}
		})
	}
	return groups, nil
}

package retention

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// releaseWait is how long the creation of an app waits for the deletion of an earlier one.
const releaseWait = 3 * purgePollInterval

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
		return info, s.endApp(ctx, a, p.User)
	}
	if _, ok := s.cfg.Cluster.State().App(a.App); ok {
		return info, wire.Errorf(wire.CodeConflict, "app %q still exists: delete it first", a.App)
	}
	info.Group = *a.Group
	ack, err := s.cfg.Router.ProposeWait(ctx, info.Group, room.RemoveApp(a.App))
	if info.More = ack.GetSeq() > 0; info.More {
		err = s.ScheduleScrub(info.Group) // the caller may be interrupted before it orders one
	}
	return info, err
}

// endApp deletes an app from the directory. From feature level 3 that leaves a record, by which all
// groups and nodes remove the app's data.
func (s *Service) endApp(ctx context.Context, a admin.DeleteAppArgs, user string) error {
	if a.App == "" || !s.cfg.Directory.AwaitLevel(ctx, directory.LevelLifecycle) {
		return s.cfg.Directory.Change(ctx, a.ID, user, directory.Change{DeleteApp: a.App})
	}
	if err := s.cfg.Directory.CatchUp(ctx); err != nil {
		return err
	}
	state := s.cfg.Cluster.State()
	app, exists := state.App(a.App)
	if !exists && (s.removing(a.App) || s.CheckAppNameFree(ctx, a.App) == nil) {
		return cluster.NoApp(a.App)
	}
	for previous := state.LastDeletionOf(a.App); state.LastDeletionOf(a.App) <= previous; state = s.cfg.Cluster.State() {
		d := directory.Deletion{App: a.App, ID: app.ID, Number: max(state.LastDeletion()+1, uint64(s.cfg.Cluster.Now().UnixMilli()))}
		err := s.cfg.Directory.Change(ctx, a.ID, user, directory.Change{EndApp: d})
		if wire.Code(err) != wire.CodeConflict || s.cfg.Cluster.State().LastDeletion() < d.Number { // else another deletion came first
			return err
		}
		a.ID = rand.Text()
	}
	return nil
}

// removing reports whether some group may not have removed the rooms of a deleted app yet.
func (s *Service) removing(app string) bool {
	state := s.cfg.Cluster.State()
	return state.LastDeletionOf(app) > state.Released()
}

// checkNoHold returns an error if a room of the app is, or may be, under hold.
// Holds do not apply to an app that is already deleted.
func (s *Service) checkNoHold(ctx context.Context, app string) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return nil
	}
	if missing := s.cfg.Cluster.UnreachableGroups(); len(missing) > 0 {
		return errHoldsUnknown(missing[0])
	}
	asked := s.cfg.Cluster.Alive()
	held, failed := query.GatherChecked(ctx, s.cfg.Registry, peerop.HeldRooms, peerop.HeldRoomsArgs{App: app})
	if len(held) > 0 {
		return errHeld(held)
	}
	answered := func(node string) bool {
		return slices.Contains(asked, node) && !slices.Contains(failed, node) && s.cfg.Cluster.Reachable(node)
	}
	state := s.cfg.Cluster.State()
	for _, g := range state.Groups() {
		// A site refuses calls about an app that it does not have.
		if state.GroupHolds(g.ID, app) && !slices.ContainsFunc(replicaNodes(g), answered) {
			return errHoldsUnknown(g.ID)
		}
	}
	return s.checkLeadersForHold(ctx, app)
}

func errHeld(held []string) error {
	return wire.Errorf(wire.CodeForbidden, "room %q has a legal hold: remove the hold setting, or use --even-held", slices.Min(held))
}

func errHoldsUnknown(group uint32) error {
	return wire.Errorf(wire.CodeUnavailable, "group %d is unreachable: cannot check whether one of its rooms has a legal hold", group).After(time.Second)
}

func replicaNodes(g directory.Group) []string {
	return slices.Concat(g.Replicas().Voters, g.Replicas().Learners)
}

// heldRooms handles peerop.HeldRooms. An empty answer covers every replica that the directory lists
// on this node, so it fails instead if one of those is unreadable.
func (s *Service) heldRooms(ctx context.Context, _ relay.Peer, a peerop.HeldRoomsArgs) ([]string, error) {
	if a.LeaderOf != 0 {
		return s.heldAtLeader(ctx, a.App, a.LeaderOf)
	}
	groups, err := s.cfg.Replicas.Host().Held()
	if err != nil {
		return nil, err
	}
	rooms, read := []string{}, map[uint32]bool{}
	for _, group := range groups {
		read[group] = s.cfg.Replicas.Read(group, func(r consensus.Reader) { rooms = append(rooms, room.Held(r, a.App)...) }) == nil
	}
	state := s.cfg.Cluster.State()
	for _, g := range state.Groups() {
		if len(rooms) == 0 && !read[g.ID] && state.GroupHolds(g.ID, a.App) && slices.Contains(replicaNodes(g), s.cfg.Cluster.Node) {
			return nil, errHoldsUnknown(g.ID)
		}
	}
	return query.Fit(rooms), nil
}

// CheckAppNameFree returns an error if a group still has rooms of an earlier app of this name. For a
// deletion below feature level 3, which has no record, it ignores groups that do not respond:
// otherwise one disconnected node could block the creation of all apps.
func (s *Service) CheckAppNameFree(ctx context.Context, app string) error {
	for start := time.Now(); s.removing(app); backoff.Sleep(ctx, cluster.RetryDelay) {
		if time.Since(start) >= releaseWait || ctx.Err() != nil {
			return wire.Errorf(wire.CodeConflict, "an earlier app %q is still being deleted: choose another name, or wait for the groups that edge-node apps deletions lists", app)
		}
	}
	if groups := query.Gather(ctx, s.cfg.Registry, peerop.GroupsWithApp, peerop.AppDataArgs{App: app}); len(groups) > 0 {
		return wire.Errorf(wire.CodeConflict, "group %d still has rooms of an earlier app %q: choose another name, or repeat the deletion of that app", slices.Min(groups), app)
	}
	return nil
}

// groupsWithApp handles peerop.GroupsWithApp. The rooms of an existing app count on any replica,
// because the caller may take this node for a leader after it has stepped down.
func (s *Service) groupsWithApp(_ context.Context, _ relay.Peer, a peerop.AppDataArgs) (groups []uint32, _ error) {
	_, exists := s.cfg.Cluster.State().App(a.App)
	for _, status := range s.cfg.Replicas.Host().Status() {
		_ = s.cfg.Replicas.Read(status.ID, func(r consensus.Reader) {
			if (exists || status.State == "leader") && room.HasApp(r, a.App) {
				groups = append(groups, status.ID)
			}
		})
	}
	return groups, nil
}

package retention

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// eraseUser erases a user from the next rooms of a group that this node leads.
func (s *Service) eraseUser(ctx context.Context, _ relay.Peer, a admin.EraseUserArgs) (admin.ErasedInfo, error) {
	if err := checkErasable(a.User); err != nil {
		return admin.ErasedInfo{}, err
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return admin.ErasedInfo{}, err
	}
	e := &eraser{Service: s, group: a.Group, user: a.User, until: anyTime}
	if err := e.limitTo(a); err != nil {
		return admin.ErasedInfo{}, err
	}
	if a.After == "" { // a partly removed inbox is not listed, so the scan would miss it
		err := e.eraseInbox(ctx, a.App)
		if err == nil && a.OnlyInbox && len(e.result.Moving) > 0 {
			err = wire.Errorf(wire.CodeUnavailable, "the inbox of %q is moving to another group", a.User).After(cluster.RetryDelay)
		}
		if err != nil || a.OnlyInbox {
			return admin.ErasedInfo{}, err
		}
	}
	var newRoomEpoch uint64
	if err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) { newRoomEpoch = room.Epoch(r, room.ID{}) }); err != nil {
		return admin.ErasedInfo{}, err
	}
	next, err := e.eraseRooms(ctx, a.App, a.After, func(info room.Info) bool {
		// The old timestamps of another room may come from an import below feature level 5.
		return !a.OnlyRestored || mayBeRestored(info.State, newRoomEpoch-1)
	})
	if err == nil && next == "" {
		err = cmp.Or(e.findMoving(a.App), s.ScheduleScrub(a.Group))
	}
	e.result.After = next
	return e.result, err
}

// mayBeRestored reports whether a room may come from a backup, which raises its epoch. The stored epoch
// is relative to the group's, so a move into a recovered group changes it too, but not their sum.
// A room that has left a recovered group cannot be distinguished from a restored one.
func mayBeRestored(s room.State, groupEpoch uint64) bool {
	return s.Epoch != 1 && s.Epoch+groupEpoch > 1
}

// checkErasable refuses system users, whose messages are records such as the erasure and audit logs.
func checkErasable(user string) error {
	if room.OfMesh(user) {
		return wire.Errorf(wire.CodeForbidden, "%q is a system user and cannot be erased", user)
	}
	return nil
}

// removeInbox also deletes the group's redirect to an inbox, which would mislead a new one.
func (s *Service) removeInbox(ctx context.Context, group uint32, inbox room.ID) error {
	if err := s.removeRoom(ctx, group, inbox); err != nil {
		return err
	}
	dir, redirects := s.cfg.Cluster.State(), false
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { _, redirects = room.Moved(r, inbox) })
	if redirects && dir.Placement() > 0 && dir.Level() >= directory.LevelLifecycle {
		_, err = s.cfg.Router.ProposeWait(ctx, group, room.DropRedirect(inbox, dir.Placement()))
	}
	return err
}

// eraser is the state of one eraseUser call.
type eraser struct {
	*Service
	group  uint32
	user   string
	until  int64 // Unix ms, or anyTime
	reused bool  // see admin.EraseUserArgs
	// cuts has the later limits of the groups that were cut off, and recorded the limit of all others.
	cuts     map[uint32]int64
	recorded int64

	result admin.ErasedInfo
	titled room.ID // the last deleted room whose title or picture the user set
}

// eraseAndReport is eraseRoom, and records what the room's other members lose. It then ends the step,
// because a failure in a later room would drop that record.
func (e *eraser) eraseAndReport(ctx context.Context, info room.Info) error {
	hadTitle := !info.State.Deleted && e.hasTitle(info)
	err := e.eraseRoom(ctx, info)
	if hadTitle && !e.hasTitle(info) {
		e.result.Untitled = append(e.result.Untitled, info.ID.Room)
		e.cfg.Log.Warn("an erasure has removed the title of a room; set a new one", "app", info.ID.App, "room", info.ID.Room)
	}
	if owners := e.result.Owners; err == nil && len(e.result.Untitled)+len(owners.Appointed)+len(owners.Ownerless) > 0 {
		return errEndStep
	}
	return err
}

func (e *eraser) hasTitle(info room.Info) (has bool) {
	if info.State.Settings > 0 {
		// A replica that has stopped fails the erasure too.
		_ = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) { has = room.SettingOf(r, replica.DecodeEvent, info.ID, "title") != "" })
	}
	return has
}

// eraseRoom removes the user from a room and deletes the user's events there.
func (e *eraser) eraseRoom(ctx context.Context, info room.Info) error {
	name := info.ID.Room
	if name == room.ErasedRoom {
		return nil
	}
	if info.State.Deleted {
		if removed, err := e.removeDeleted(ctx, e.group, info); err != nil || removed {
			return err
		}
	}
	wasMember, err := e.removeMember(ctx, e.group, info.ID, e.user, e.until, &e.result.Owners)
	if err != nil && wire.Code(err) != wire.CodeDeleted {
		return err
	}
	if wasMember {
		e.result.Rooms++
	}
	var blocks index.Blocks
	if err := e.cfg.Index.Read(e.group, func(v index.View) { blocks = v.Tagged(info.ID, index.User(e.user)) }); err != nil {
		return err
	}
	// Start at the beginning: settings and reactions remain when messages expire.
	for after := blocks.Next(1) - 1; after < info.State.Head; {
		upto, err := e.eraseRange(ctx, info, after)
		switch {
		case wire.Code(err) == wire.CodeForbidden:
			e.result.Held = append(e.result.Held, name)
			return nil
		case wire.Code(err) == wire.CodeDeleted: // since the scan read the room, or below the feature level
			e.result.Leaving = append(e.result.Leaving, name)
			return nil
		case err != nil || upto == after: // no progress means that the room has moved away
			return err
		}
		after = blocks.Next(upto+1) - 1
	}
	if e.titled == info.ID && !e.cfg.Fanout.Delivered(e.group, info.ID, info.State.Head) {
		e.result.Shown = append(e.result.Shown, name)
	}
	return e.eraseCopies(ctx, info)
}

// eraseRange deletes the user's events in the range that follows after, and returns its end.
func (e *eraser) eraseRange(ctx context.Context, info room.Info, after uint64) (upto uint64, err error) {
	var erasures []room.Erasure
	err = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) {
		erasures, upto = e.erasing(r, info.ID, after)
		erasures = append(erasures, e.answers(r, info.ID, after, upto)...)
		if info.State.Deleted {
			erasures = e.inDeleted(r, info, erasures)
		}
	})
	for _, x := range erasures {
		if err == nil {
			err = e.apply(ctx, info, x)
		}
	}
	return upto, err
}

// inDeleted adapts erasures to a deleted room. There the user cannot leave, which would delete their
// member metadata, and the room's deletion removes its title from inboxes.
func (e *eraser) inDeleted(r room.Reader, info room.Info, erasures []room.Erasure) []room.Erasure {
	if room.MemberMetadata(r, decodeUntil(e.until), info.ID, e.user) != "" {
		erasures = append(erasures, room.Erasure{Detail: room.Detail{Target: info.State.Head, Subject: e.user}})
	}
	return slices.DeleteFunc(erasures, func(x room.Erasure) bool {
		if x.Shown == "" {
			return false
		}
		e.titled = info.ID
		title, _ := replica.DecodeEvent(room.Read(r, info.ID, x.Target-1, 1, 0)[0])
		return title.Removed != ""
	})
}

// apply proposes one erasure. For a title it proposes the same command every time, so that the
// acknowledgement of the duplicate names the event that inboxes must have received.
func (e *eraser) apply(ctx context.Context, info room.Info, x room.Erasure) error {
	c := room.Command{
		ID: info.ID, User: directory.SystemApp, ClientMsgID: "erase-" + cmp.Or(x.Shown, rand.Text()), Kind: room.Recall, Rank: room.Owner,
		Placement: room.Staying(info.State.Stay), Detail: &x.Detail,
	}
	if info.State.Deleted && e.cfg.Cluster.Supports(directory.LevelLifecycle) {
		c.Options = room.InDeleted
	}
	ack, err := e.cfg.Router.ProposeNotify(ctx, e.group, c)
	if err != nil && wire.Code(err) != wire.CodeNotFound { // an inbox may have dropped the event
		return err
	}
	switch {
	case !ack.GetDuplicate():
		e.result.Ranges++
	case !e.cfg.Fanout.Delivered(e.group, info.ID, ack.Seq):
		e.result.Shown = append(e.result.Shown, info.ID.Room)
	default:
		_, err = e.cfg.Router.SendWait(ctx, room.EraseTitle(info.ID, ack.MsgId))
		return err
	}
	return nil
}

// removeErasedMember removes an erased user from a room that a restore brought back.
func (s *Service) removeErasedMember(ctx context.Context, _ relay.Peer, a peerop.RemoveErasedMemberArgs) (bool, error) {
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return false, err
	}
	return s.removeMember(ctx, a.Group, room.ID{App: a.App, Room: a.Room}, a.User, a.Before, new(admin.RoomOwners))
}

// removeMember removes a user who joined before a time (Unix ms) from a room of a group that this
// node leads. Each step is derived from the room's state, so an interrupted call can be repeated.
// It adds a change of the room's owner to owners.
func (s *Service) removeMember(
	ctx context.Context, group uint32, id room.ID, user string, before int64, owners *admin.RoomOwners,
) (wasMember bool, err error) {
	for {
		var step room.Command
		more := false
		err = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
			if step, more = room.Leaving(r, decodeUntil(before), id, user, before); more && before != anyTime {
				more = hasEventUntil(r, id, 0, before) // a direct conversation has no join that would tell its age
			}
		})
		if err != nil || !more {
			return wasMember, err
		}
		if err = s.cfg.Cluster.Require(directory.LevelChat, "erasing a user"); err != nil {
			return wasMember, err
		}
		wasMember = true
		if err = s.cfg.Handover.Room(ctx, group, id, user, owners); err == nil {
			_, err = s.cfg.Router.ProposeNotify(ctx, group, step)
		}
		// A conflict means that the chosen new owner has just left too.
		if err != nil && wire.Code(err) != wire.CodeConflict {
			return wasMember, err
		}
	}
}

package call

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const groupMessageType = "starling.group_call"

// storedCall is what a room has stored about its group call, and about some of its users.
type storedCall struct {
	id     room.ID
	group  uint32
	seq    uint64 // 0 if no call is open
	caller string
	since  time.Time
	// barred is set if the room allows no call now. An open one must end.
	barred  error
	rights  map[string]callRights
	deleted bool // the room has existed
}

// callRights is what a room allows one user in its call.
type callRights struct {
	refusal  error // nil if the user may take part
	reads    bool
	silenced bool
	joined   uint64 // as in room.Standing
}

// validateGroupRoom refuses the rooms that people do not write to.
func validateGroupRoom(id room.ID) error {
	if err := id.Validate(); err != nil {
		return cluster.WireError(err)
	}
	private, _ := room.Private(id.Room, "")
	if users := room.Parties(id.Room); private && len(users) != 2 || slices.ContainsFunc(users, room.OfMesh) {
		return wire.Errorf(wire.CodeBadRequest, "room %q cannot have a group call", id.Room)
	}
	return nil
}

// loadGroupCall reads a room's call, and the rights of some users, from a group that this node leads.
func (s *Service) loadGroupCall(group uint32, id room.ID, users []string) (storedCall, error) {
	c := storedCall{id: id, group: group, rights: map[string]callRights{}}
	if s.cfg.Replicas.Host().Leader(group) != s.cfg.Cluster.Node {
		return c, s.cfg.Replicas.NotLeader(group)
	}
	app, _ := s.cfg.Cluster.State().App(id.App)
	now := s.cfg.Cluster.Now().UnixMilli()
	var moved error
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, exists := room.Load(r, id)
		switch {
		case exists:
			c.deleted = state.Deleted
			c.readMessage(r, &state)
		case room.Parties(id.Room) != nil: // the call's message can create the room, as any message can
			state.Access = room.Direct
		case app.Open && !app.Reserves(id.Room):
			state.Access = room.Open
		default: // a missing room must look like a private one
			state.Access, state.Deleted = room.Group, true
		}
		if !exists {
			moved = s.cfg.Router.Elsewhere(r, id)
		}
		c.barred = checkRoomAllowsCall(r, id, &state, now)
		for _, user := range users {
			c.rights[user] = rightsInCall(r, id, &state, user, now)
		}
	})
	c.barred = cmp.Or(s.checkAllowed(id), c.barred)
	for user := range c.rights {
		if !s.cfg.Access.MaySeeRoom(id.App, user, id.Room) {
			c.rights[user] = callRights{refusal: errNoRoom(id)}
		} else if s.cfg.Access.CheckUser(id.App, user) == access.ErrSuspended {
			c.rights[user] = callRights{refusal: access.ErrSuspended}
		}
	}
	return c, cmp.Or(err, moved)
}

func (c *storedCall) readMessage(r room.Reader, state *room.State) {
	seq := room.OpenGroupCall(r, c.id)
	if seq == 0 || state.Deleted {
		return
	}
	if events := room.CallEvents(r, replica.DecodeEvent, c.id, seq); len(events) > 0 {
		c.seq, c.caller, c.since = seq, events[0].User, time.UnixMilli(events[0].TS)
	}
}

// errNoRoom is also the answer to a user who may not read the room.
func errNoRoom(id room.ID) error {
	return wire.Errorf(wire.CodeNotFound, "room %s does not exist", id.Room)
}

func checkRoomAllowsCall(r room.Reader, id room.ID, state *room.State, now int64) error {
	isBlocked := func(user string) bool { return state.Silences(r, id, user, now) }
	switch {
	case state.Deleted:
		return errNoRoom(id)
	case state.Encrypted:
		return wire.Errorf(wire.CodeEncrypted, "room %s is end-to-end encrypted, and does not allow calls", id.Room)
	case state.Archived:
		return wire.Errorf(wire.CodeForbidden, "room %s is archived: an admin can reopen it", id.Room)
	case slices.ContainsFunc(room.Parties(id.Room), isBlocked):
		return errBarred
	}
	return nil
}

// rightsInCall lets members listen, and those speak who may send. Reading a public room is not enough,
// or a kick would have no effect. Open and live rooms need no membership.
func rightsInCall(r room.Reader, id room.ID, state *room.State, user string, now int64) callRights {
	is := state.StandingOf(r, id, user)
	needsMembership := state.Access != room.Open && state.Access != room.Live
	switch {
	case is.Role == room.Banned:
		return callRights{refusal: wire.Errorf(wire.CodeForbidden, "%s is banned from %s", user, id.Room)}
	case is.Role < state.Needs(room.Reading):
		return callRights{refusal: errNoRoom(id)}
	case is.Role < room.Member && needsMembership:
		refusal := wire.Errorf(wire.CodeForbidden, "only members can join the call in %s", id.Room)
		return callRights{reads: true, refusal: refusal}
	}
	silenced := is.Role < state.Needs(room.Message) || state.Silences(r, id, user, now)
	return callRights{reads: true, silenced: silenced, joined: is.Joined}
}

// startGroupCall stores a call with the user's own rights, so that a mute, slow mode or a pre-send hook
// can refuse it. The error has the code conflict if another call came first.
func (s *Service) startGroupCall(ctx context.Context, id room.ID, user string) error {
	start := room.Command{ID: id, User: user, Kind: room.Message, Type: groupMessageType, Content: "Group call"}
	start.Detail = &room.Detail{Key: room.GroupCallStarted}
	return s.publishGroupCall(ctx, start, admin.CallInfo{State: room.CallActive})
}

// endGroupCall stores the end of a call. lastUsed is when it last had a participant, or zero if this
// leader has seen none.
func (s *Service) endGroupCall(ctx context.Context, c storedCall, lastUsed time.Time) error {
	info := admin.CallInfo{State: room.CallEnded}
	end := room.Command{ID: c.id, User: c.caller, Kind: room.Edit, Rank: room.Owner, Content: "Group call ended"}
	end.Detail = &room.Detail{Target: c.seq, Key: room.CallEnded}
	if !lastUsed.IsZero() {
		info.DurationS = max(0, int64((s.cfg.Cluster.Now().Sub(c.since) - time.Since(lastUsed)).Seconds()))
		end.Content = fmt.Sprintf("Group call, %d:%02d", info.DurationS/60, info.DurationS%60)
	}
	return s.publishGroupCall(ctx, end, info)
}

func (s *Service) publishGroupCall(ctx context.Context, c room.Command, info admin.CallInfo) error {
	metadata, _ := json.Marshal(info) // it has only plain fields
	c.ClientMsgID, c.Detail.Metadata = rand.Text(), string(metadata)
	_, err := router.Await(ctx, func(done router.Done) { s.cfg.Router.Publish(c, s.cfg.Router.Generation(), done) })
	return err
}

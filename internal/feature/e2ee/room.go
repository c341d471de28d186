package e2ee

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxMembers limits the members and invitees whose devices others add. The rest join by external commits.
	maxMembers = 2 * room.MaxMLSDevices
	// maxScannedUsers limits the search for them among invited and banned users.
	maxScannedUsers = 2000
)

// showRoom handles admin.E2EERoom.
func (s *Service) showRoom(ctx context.Context, p relay.Peer, args admin.E2EERoomArgs) (admin.E2EERoomState, error) {
	id := room.ID{App: p.App, Room: args.Room}
	if err := id.Validate(); err != nil {
		return admin.E2EERoomState{}, cluster.WireError(err)
	}
	plain := admin.E2EERoomState{Exists: true, Devices: []admin.E2EERoomDevice{}}
	if !s.cfg.Cluster.Supports(directory.LevelRelease05) { // the leader may not know peerop.E2EERoom
		page, err := s.readHead(ctx, id, p.Reader(), false)
		plain.Exists, plain.Encrypted = page.GetHeadSeq() > 0, page.GetEncrypted()
		return plain, err
	}
	if encrypted, known := s.known(id); known && !encrypted && s.cfg.Router.RoomCutOff(id) { // so that it can have pending sends
		return plain, nil
	}
	state, err := s.roomState(ctx, id, p.Reader())
	if p.Guest && state.Encrypted { // users, in contrast, can tell that a name is taken by creating a room
		state.Exists, state.Encrypted = false, false
	}
	return state.E2EERoomState, err
}

// GroupInfo returns the file with a room's current GroupInfo, or "", and the seq of its commit.
func (s *Service) GroupInfo(ctx context.Context, id room.ID) (file string, seq uint64, _ error) {
	if !s.inUse(id.App) {
		return "", 0, nil
	}
	state, err := s.roomState(ctx, id, "")
	return state.Info, state.CommitSeq, err
}

// roomState asks the leader of a room.
func (s *Service) roomState(ctx context.Context, id room.ID, reader string) (peerop.E2EERoomState, error) {
	state, err := router.AtRoom(ctx, s.cfg.Router, id, func(group uint32) (none peerop.E2EERoomState, _ error) {
		if err := s.cfg.Cluster.CheckTransit(id, group); err != nil {
			return none, err
		}
		return query.CallLeader(ctx, s.cfg.Registry, group, peerop.E2EERoom, peerop.E2EERoomArgs{App: id.App, Room: id.Room, Group: group, Reader: reader})
	})
	if err == nil && state.Exists {
		s.encrypted.put(id, state.Encrypted)
	}
	if err == nil && len(state.Devices) > 0 {
		s.groups.put(id, state.E2EERoomState)
	}
	return state, err
}

// roomAtLeader handles peerop.E2EERoom. It first notifies the room of the revocations that it has missed.
func (s *Service) roomAtLeader(ctx context.Context, _ relay.Peer, a peerop.E2EERoomArgs) (peerop.E2EERoomState, error) {
	state, err := s.readRoom(ctx, a)
	missed := s.missedRevocations(a.App, state.Devices)
	if err != nil || len(missed) == 0 {
		return state, err
	}
	err = forEach(missed, func(_ int, d admin.E2EERoomDevice) error {
		_, err := s.cfg.Router.SendWait(ctx, room.RevokeDevices(room.ID{App: a.App, Room: a.Room}, d.User, d.ID))
		return err
	})
	if err != nil {
		return state, err
	}
	return s.readRoom(ctx, a)
}

// missedRevocations returns the revoked devices that their room still takes for valid.
func (s *Service) missedRevocations(app string, devices []admin.E2EERoomDevice) (missed []admin.E2EERoomDevice) {
	for _, d := range devices {
		if !d.PendingRemoval && s.isLogged(account{app, d.User}, d.ID) {
			missed = append(missed, d)
		}
	}
	return missed
}

func (s *Service) readRoom(ctx context.Context, a peerop.E2EERoomArgs) (result peerop.E2EERoomState, _ error) {
	if !s.cfg.Replicas.Has(a.Group) {
		return result, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", a.Group, s.cfg.Cluster.Node)
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return result, err
	}
	id := room.ID{App: a.App, Room: a.Room}
	result.Devices = []admin.E2EERoomDevice{}
	var gone error
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		switch state, here := room.Load(r, id); {
		case !here:
			gone = s.cfg.Router.Elsewhere(r, id)
		case state.Deleted:
			gone = cluster.RoomDeleted(id)
		default:
			result.Exists, result.Encrypted = isDecided(r, id, &state), state.Encrypted
			if state.Encrypted && (a.Reader == "" || isMember(r, id, &state, a.Reader)) {
				describeGroup(&result, r, id, &state)
			}
		}
	})
	return result, cmp.Or(err, gone)
}

// isDecided is false for a direct room without messages, which its first one may find encrypted.
func isDecided(r consensus.Reader, id room.ID, state *room.State) bool {
	if state.Encrypted || state.Access != room.Direct || state.Head > min(state.Uncounted, room.RangeEvents) {
		return true
	}
	return slices.ContainsFunc(room.Read(r, id, 0, room.RangeEvents, wire.PageBytes), func(event []byte) bool { // imports are not counted
		return wire.EventKind(event) == wire.Kind_KIND_MESSAGE || wire.EventKind(event) == wire.Kind_KIND_ACTION
	})
}

func isMember(r consensus.Reader, id room.ID, state *room.State, user string) bool {
	return slices.Contains(room.Parties(id.Room), user) || state.StandingOf(r, id, user).Role >= room.Member
}

func describeGroup(result *peerop.E2EERoomState, r consensus.Reader, id room.ID, state *room.State) {
	g := room.MLSOf(r, id)
	result.Generation, result.CommitSeq = g.Generation, g.CommitSeq
	result.Epoch, result.Head = room.Epoch(r, id), state.Head
	result.NeedsReset = g.Epoch != result.Epoch
	if !result.NeedsReset { // a device that was removed after the backup has the keys of a restored generation
		result.Info = g.Info
	}
	for _, d := range g.Devices {
		result.Devices = append(result.Devices, admin.E2EERoomDevice{E2EEDeviceRef: admin.E2EEDeviceRef{ID: d.ID, User: d.User}, PendingRemoval: d.Pending})
	}
	if state.Access == room.Direct {
		result.Members = slices.Compact(room.Parties(id.Room))
		return
	}
	var invitees []room.Person
	for _, p := range room.People(r, id, "", maxScannedUsers) {
		if p.Role >= room.Member && len(result.Members) < maxMembers {
			result.Members = append(result.Members, p.User)
		} else if p.Role == room.Invited {
			invitees = append(invitees, p)
		}
	}
	sharesMessages := !room.Has(r, id, room.SettingHistory)
	for _, p := range invitees[:min(len(invitees), maxMembers-len(result.Members))] {
		if sharesMessages && isInvitation(r, id, p.Floor) {
			result.Invited = append(result.Invited, p.User)
		} else {
			result.Outside = append(result.Outside, p.User)
		}
	}
}

// isInvitation reports whether the event at a floor is an invitation.
func isInvitation(r consensus.Reader, id room.ID, floor uint64) bool {
	return floor > 0 && slices.ContainsFunc(room.Read(r, id, floor-1, 1, 0), func(event []byte) bool {
		return wire.EventKind(event) == wire.Kind_KIND_INVITE
	})
}

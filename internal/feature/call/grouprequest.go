package call

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The values of admin.GroupCallRequest.Action, besides actionGet and actionWait.
const actionJoin, actionLeave = "join", "leave"

const (
	// groupWaitTime limits a client's wait. It is also the interval of a participant's heartbeats.
	groupWaitTime = 5 * time.Second
	// maxUserJoins limits a user's joins per minute on each node. Each wakes all participants of a call.
	maxUserJoins = 30
)

func validateGroupRequest(id room.ID, r admin.GroupCallRequest) error {
	needsDevice := r.Action == actionJoin || r.Action == actionLeave
	switch {
	case !slices.Contains([]string{actionGet, actionWait, actionJoin, actionLeave}, r.Action):
		return wire.Errorf(wire.CodeBadRequest, "invalid action %.20q: must be get, wait, join or leave", r.Action)
	case (needsDevice || r.Device != "") && !devicePattern.MatchString(r.Device):
		return errInvalidDevice
	case r.Action == actionJoin && r.Offer == "":
		return wire.Errorf(wire.CodeBadRequest, "join needs an offer")
	case len(r.Offer) > maxSignalBytes:
		return wire.TooLarge("the offer", uint64(len(r.Offer)), maxSignalBytes)
	}
	return validateGroupRoom(id)
}

func (s *Service) groupCallsEnabled(app string) bool {
	return s.enabled(app) && s.cfg.Cluster.Supports(directory.LevelRelease07)
}

// syncGroup handles admin.SyncGroupCall on the user's node.
func (s *Service) syncGroup(
	ctx context.Context, p relay.Peer, args admin.SyncGroupCallArgs,
) (none admin.GroupCallStatus, _ error) {
	if args.Room == "" {
		return admin.GroupCallStatus{Enabled: s.groupCallsEnabled(p.App)}, nil
	}
	id, r := room.ID{App: p.App, Room: args.Room}, args.Request
	if err := validateGroupRequest(id, r); err != nil {
		return none, err
	}
	if r.Action == actionGet {
		r.Version = ""
	}
	if r.Device == "" {
		return s.watch(ctx, p, id, r.Version)
	}
	// The operation itself needs only the right to read, for watchers.
	if err := grant.Authorize(p, grant.Query(admin.SyncCall.Name), id); err != nil {
		return none, wire.Errorf(wire.CodeForbidden, "joining a call needs a token that may send in room %q", id.Room)
	}
	key := deviceKey{id, p.User, r.Device}
	if r.Action == actionLeave {
		s.local.leave(key)
		return admin.GroupCallStatus{Enabled: s.groupCallsEnabled(p.App), Left: leftEnded}, nil
	}
	d, left := s.renewDevice(key, p, r)
	switch {
	case d != nil && r.Action == actionJoin:
		return s.awaitAdmission(ctx, d)
	case d != nil:
		return s.awaitChange(ctx, d, r.Version), nil
	case r.Action == actionJoin && left == "":
		return s.join(ctx, p, key, r)
	}
	return admin.GroupCallStatus{Enabled: s.groupCallsEnabled(p.App), Left: cmp.Or(left, leftLost)}, nil
}

// watch returns a room's call to a user who is not in it, once it differs from version.
func (s *Service) watch(ctx context.Context, p relay.Peer, id room.ID, version string) (admin.GroupCallStatus, error) {
	if !s.groupCallsEnabled(id.App) {
		return admin.GroupCallStatus{}, nil
	}
	w, err := s.addWatcher(id, p.Reader(), true)
	if err != nil {
		return admin.GroupCallStatus{}, err
	}
	defer s.local.release(w)
	return s.awaitRoster(ctx, w, version)
}

// join adds a new device to a room's call.
func (s *Service) join(
	ctx context.Context, p relay.Peer, key deviceKey, r admin.GroupCallRequest,
) (status admin.GroupCallStatus, err error) {
	if err := s.admitJoin(key); err != nil {
		return status, err
	}
	// The leader's first answer spares the node a connection for a user who may not read the room.
	w, err := s.addWatcher(key.ID, p.Reader(), false)
	if err != nil {
		return status, err
	}
	defer s.local.release(w)
	before, err := s.awaitRoster(ctx, w, "")
	if err != nil {
		return status, err
	}
	if before.Call.Seq == 0 {
		settle, refusal := s.admitStart(key.ID, key.user)
		if refusal != nil {
			return status, refusal
		}
		defer func() { settle(err) }()
	}
	d, err := s.openDevice(key, p, r)
	if err != nil {
		return status, err
	}
	return s.awaitAdmission(ctx, d)
}

// admitJoin makes the checks of a join that need no other node.
func (s *Service) admitJoin(key deviceKey) error {
	if !s.enabled(key.App) {
		return errTurnedOff(key.App)
	}
	err := cmp.Or(
		s.cfg.Cluster.Require(directory.LevelRelease07, "a group call"),
		s.cfg.Closed(),
		s.cfg.Usage.AdmitCallMedia(key.App, key.user),
	)
	if err != nil {
		return cluster.WireError(err)
	}
	release, err := s.cfg.Usage.Users().Hold("joins of group calls", key.App, key.user, maxUserJoins)
	if err != nil {
		return wire.Errorf(wire.CodeRateLimited, "a user may join at most %d group calls per minute", maxUserJoins).
			After(groupWaitTime)
	}
	time.AfterFunc(time.Minute, release)
	return nil
}

// awaitRoster returns a watcher's view once the leader has checked the watcher, and the view differs from
// version or groupWaitTime has passed.
func (s *Service) awaitRoster(
	ctx context.Context, w *watcher, version string,
) (status admin.GroupCallStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, groupWaitTime)
	defer cancel()
	s.local.await(ctx, w.call, func() bool {
		status, err = w.status()
		return w.err != nil || err == nil && status.Version != version
	})
	return status, err
}

// awaitAdmission returns the result of a join. The client learns the credentials of the relay only
// here, so it receives no media before the leader has admitted it.
func (s *Service) awaitAdmission(ctx context.Context, d *device) (status admin.GroupCallStatus, err error) {
	err = errRetry
	s.local.await(ctx, d.call, func() bool {
		switch {
		case d.refusal != nil:
			err = d.refusal
		case d.left != "":
			status, err = d.status(), nil
		case d.seq != 0:
			status, err = d.status(), nil
			status.Relay, status.Answer = d.relay, d.answer
		default:
			return false
		}
		return true
	})
	return status, err
}

// awaitChange returns a participant's view once it differs from version, or after groupWaitTime.
func (s *Service) awaitChange(ctx context.Context, d *device, version string) (status admin.GroupCallStatus) {
	ctx, cancel := context.WithTimeout(ctx, groupWaitTime)
	defer cancel()
	s.local.await(ctx, d.call, func() bool {
		status = d.status()
		return status.Left != "" || status.Version != version
	})
	return status
}

package call

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The values of admin.CallRequest.Action.
const actionGet, actionStart, actionAnswer, actionEnd, actionWait = "get", "start", "answer", "end", "wait"

var (
	devicePattern    = regexp.MustCompile(`^[\w-]{1,64}$`)
	errInvalidDevice = wire.Errorf(wire.CodeBadRequest, "device must be 1 to 64 letters, digits, '_' or '-'")
)

func validate(a peerop.SyncCallArgs) error {
	switch r, users := a.Request, room.Parties(a.Room); {
	case len(users) != 2 || !slices.Contains(users, a.User) || slices.ContainsFunc(users, room.OfMesh):
		return wire.Errorf(wire.CodeBadRequest, "a call needs the direct room of its caller and one other user")
	case !slices.Contains([]string{actionGet, actionStart, actionAnswer, actionEnd, actionWait}, r.Action):
		return wire.Errorf(wire.CodeBadRequest, "invalid action %.20q: must be get, start, answer, end or wait", r.Action)
	case r.Action != actionGet && !devicePattern.MatchString(r.Device):
		return errInvalidDevice
	case r.Seq == 0 && (r.Action == actionAnswer || r.Action == actionWait), r.Seq != 0 && r.Action == actionStart:
		return wire.Errorf(wire.CodeBadRequest, "answer and wait need the call's seq, and start takes none")
	case len(r.Signal) > maxSignalBytes:
		return wire.TooLarge("the signal", uint64(len(r.Signal)), maxSignalBytes)
	}
	if err := roomOf(a).Validate(); err != nil {
		return cluster.WireError(err)
	}
	return nil
}

func roomOf(a peerop.SyncCallArgs) room.ID { return room.ID{App: a.App, Room: a.Room} }

// sync handles admin.SyncCall on the user's node.
func (s *Service) sync(ctx context.Context, p relay.Peer, args admin.SyncCallArgs) (status admin.CallStatus, err error) {
	if args.Room == "" {
		return admin.CallStatus{Enabled: s.enabled(p.App)}, nil
	}
	a := peerop.SyncCallArgs{App: p.App, Room: args.Room, User: p.User, Request: args.Request}
	if err := validate(a); err != nil {
		return status, err
	}
	if err := s.admitMedia(a); err != nil {
		return status, err
	}
	if a.Request.Action == actionStart {
		settle, refusal := s.admitStart(roomOf(a), a.User)
		if refusal != nil {
			return status, refusal
		}
		defer func() { settle(err) }()
	}
	by := s.credentialOf(p, roomOf(a))
	if a.Relay = s.renewLeg(a, by); a.Relay == nil && a.Request.Action == actionWait {
		// A device that has just reconnected needs this node's relay without waiting for a change.
		a.Request.Version = ""
	}
	if status, err = s.forward(ctx, a); err != nil || a.Relay != nil || !isOpen(status.Call.State) {
		return status, err
	}
	if status.Side != "" {
		a.Request.Seq, a.Request.Action = status.Call.Seq, actionWait
		if a.Relay, err = s.openLeg(a, by); err != nil {
			if !wire.AsError(err).Retryable {
				s.hangUp(a)
			}
			return admin.CallStatus{}, err
		}
	} else if a.Request.Action != actionWait || status.Version != args.Request.Version {
		return status, nil
	}
	a.Request.Version = args.Request.Version
	return s.forward(ctx, a)
}

// admitMedia refuses to start or answer a call beyond a quota. An external TURN server has none.
func (s *Service) admitMedia(a peerop.SyncCallArgs) error {
	joins := a.Request.Action == actionStart || a.Request.Action == actionAnswer
	if !joins || s.externalRelays(roomOf(a)) != nil {
		return nil
	}
	return s.cfg.Usage.AdmitCallMedia(a.App, a.User)
}

// admitStart applies the limits to a new call. The caller must pass the outcome to settle.
func (s *Service) admitStart(id room.ID, user string) (settle func(error), _ error) {
	free, err := s.holdCall(id.App, user)
	if err != nil {
		return nil, err
	}
	free() // only a check, so that nobody is rung in vain
	release, err := s.cfg.Usage.Users().Hold("new calls", id.App, user, maxUserStarts)
	if err != nil {
		return nil, wire.Errorf(wire.CodeTooMany, "a user may start at most %d calls per minute", maxUserStarts)
	}
	sent, err := s.cfg.Usage.AdmitSend(id, user)
	if err != nil {
		release()
		return nil, err
	}
	return func(err error) {
		if sent(err); wire.Code(err) == wire.CodeNotLeader {
			release()
		} else {
			time.AfterFunc(time.Minute, release)
		}
	}, nil
}

func (s *Service) holdCall(app, user string) (release func(), err error) {
	if release, err = s.cfg.Usage.Users().Hold("voice and video calls", app, user, maxUserCalls); err != nil {
		return nil, wire.Errorf(wire.CodeTooMany, "a user may be in at most %d calls at once", maxUserCalls)
	}
	return release, nil
}

// forward makes one request to the room's leader.
func (s *Service) forward(ctx context.Context, a peerop.SyncCallArgs) (admin.CallStatus, error) {
	return askLeader(ctx, s, roomOf(a), peerop.SyncCall, a, a.Request.Action == actionStart)
}

// askLeader makes one request to a room's leader. One that starts a call may wait for a pre-send hook, so
// only ctx limits it.
func askLeader[A, R any](
	ctx context.Context, s *Service, id room.ID, op admin.Op[A, R], args A, starts bool,
) (result R, _ error) {
	rt := s.cfg.Router
	loc, err := rt.Find(ctx, id)
	if err != nil {
		return result, err
	}
	if err := s.cfg.Cluster.CheckTransit(id, loc.Group); err != nil {
		return result, err
	}
	if !starts {
		leader, _ := rt.Leader(loc.Group) // CallLeader reports the error
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, pollTime+time.Second+s.cfg.Cluster.UplinkDelay(leader))
		defer cancel()
	}
	result, err = router.UnlessSiteOffline(ctx, rt, loc.Group, func(ctx context.Context) (R, error) {
		return callLeader(ctx, s, loc.Group, op, args)
	})
	switch {
	case err == nil || wire.AsError(err).OfflineSite != "":
	case ctx.Err() != nil:
		err = errRetry
	case wire.AsError(err).Retryable:
		s.cfg.Tasks.Go(func() {
			ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
			defer cancel()
			_ = s.readHead(ctx, id) // if the room has moved, a later request goes to its new group
		})
	}
	return result, err
}

// callLeader lets a request run to its deadline even if ctx is cancelled, which is usual for a long
// poll. query.CallLeader would take that for a silent leader.
func callLeader[A, R any](ctx context.Context, s *Service, group uint32, op admin.Op[A, R], args A) (none R, _ error) {
	leader, _ := s.cfg.Replicas.Leader(group)
	var result R
	done := make(chan error, 1)
	s.cfg.Tasks.Go(func() {
		deadline, _ := ctx.Deadline()
		detached, cancel := context.WithDeadline(s.cfg.Tasks.Context(), cmp.Or(deadline, time.Now().Add(idleTimeout)))
		defer cancel()
		var err error
		result, err = query.CallLeader(detached, s.cfg.Registry, group, op, args)
		done <- err
	})
	for tick := time.Tick(checkInterval); ; {
		select {
		case err := <-done:
			return result, err
		case <-ctx.Done():
			return none, errRetry
		case <-tick: // a dead leader never answers
			if now, _ := s.cfg.Replicas.Leader(group); now != leader {
				return none, errRetry
			}
		}
	}
}

// readHead returns once the room's leader has applied all that is committed.
func (s *Service) readHead(ctx context.Context, id room.ID) error {
	_, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	return err
}

// hangUp ends a device's call. If that fails, the call ends for lack of heartbeats.
func (s *Service) hangUp(a peerop.SyncCallArgs) {
	ctx, cancel := context.WithTimeout(s.cfg.Cluster.AppContext(a.App), cluster.RequestTimeout)
	defer cancel()
	defer context.AfterFunc(s.cfg.Tasks.Context(), cancel)()
	a.Request.Action = actionEnd
	err := retry.Policy{Delay: checkInterval}.Do(ctx, func() error {
		_, err := s.forward(ctx, a)
		return err
	})
	if err != nil {
		s.cfg.Log.Debug("cannot end a call", "app", a.App, "err", err)
	}
}

package call

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxAttempts limits how often an action is tried. It can lose one race for each state of the call.
const maxAttempts = 3

// syncHere handles peerop.SyncCall.
func (s *Service) syncHere(ctx context.Context, p relay.Peer, a peerop.SyncCallArgs) (none admin.CallStatus, _ error) {
	if err := cmp.Or(validate(a), s.checkRelays(p.Node, a.Relay)); err != nil {
		return none, err
	}
	id := callID{roomOf(a), a.Request.Seq}
	group, err := s.groupOf(ctx, id)
	if err != nil {
		return none, err
	}
	for attempt := 1; ; attempt++ {
		m, err := s.load(group, id)
		if err != nil {
			return none, err
		}
		if slices.Contains(m.hiddenFrom, a.User) {
			return none, errNoCall
		}
		seq, err := s.act(ctx, m, a)
		if err == nil {
			return s.await(ctx, group, callID{id.ID, seq}, a)
		}
		if wire.Code(err) != wire.CodeConflict || attempt == maxAttempts {
			return none, err
		}
	}
}

// maxRelayBytes limits the texts of one relay.
const maxRelayBytes = 2048

// checkRelays refuses relays that a node cannot have issued. The node may belong to a site.
func (s *Service) checkRelays(node string, relays []admin.CallRelay) error {
	for _, r := range relays {
		own := r.Node == node || r.Node == "" && !s.cfg.Cluster.InSite(node)
		if !own || len(r.URLs) > maxURLs || len(strings.Join(r.URLs, "")+r.Username+r.Credential) > maxRelayBytes {
			return wire.Errorf(wire.CodeBadRequest, "node %s has offered an invalid relay", node)
		}
	}
	return nil
}

// groupOf returns the group of a call. A new leader first catches up, so that no state goes back.
func (s *Service) groupOf(ctx context.Context, id callID) (uint32, error) {
	s.mu.Lock()
	x := s.exchanges[id]
	s.mu.Unlock()
	if x != nil {
		return x.group, nil
	}
	if err := s.readHead(ctx, id.ID); err != nil && wire.Code(err) != wire.CodeNotFound {
		return 0, err
	}
	loc, err := s.cfg.Router.Find(ctx, id.ID)
	return loc.Group, err
}

// act applies a request's action to a call, and returns the call's seq.
func (s *Service) act(ctx context.Context, m message, a peerop.SyncCallArgs) (seq uint64, err error) {
	r, now := a.Request, s.cfg.Cluster.Now()
	inCall, rung := m.sideOf(a.User, r.Device) != outsider, m.State == ringing && a.User != m.Caller
	switch {
	case r.Action == actionStart && m.Seq == 0:
		if err := s.checkStart(m); err != nil {
			return 0, err
		}
		return s.start(ctx, a)
	case rung && (r.Action == actionStart || r.Action == actionAnswer):
		if m.blocked || s.checkAllowed(m.id) != nil {
			return 0, errBarred
		}
		err = s.change(ctx, m, room.CallActive, r.Device, now)
	case r.Action == actionStart && !inCall:
		err = wire.Errorf(wire.CodeConflict, "these users already have a call on another device")
	case r.Action == actionEnd && rung && r.Seq != 0:
		err = s.change(ctx, m, room.CallDeclined, "", now)
	case r.Action == actionEnd && inCall && isOpen(m.State):
		err = s.finish(ctx, m, now)
	}
	return m.Seq, err
}

func (s *Service) checkStart(m message) error {
	if err := cmp.Or(s.checkAllowed(m.id), s.cfg.Cluster.Require(directory.LevelDerivedLists, "calls")); err != nil {
		return err
	}
	if m.blocked {
		return errBarred
	}
	for _, user := range room.Parties(m.id.Room) {
		group := s.cfg.Router.LikelyGroup(room.ID{App: m.id.App, Room: room.InboxID(user)})
		if site := s.cfg.Router.OfflineSite(group); site != "" {
			return &wire.Error{Code: wire.CodeUnavailable, OfflineSite: site, Message: fmt.Sprintf("site %q is offline, and it is the home of %s", site, user)}
		}
		if s.cfg.Cluster.AtSite() && s.cfg.Router.NeededGroupCutOff(group) {
			return s.cfg.OfflineError()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if isFull(s.exchanges, m.id.App) {
		return errFull
	}
	return nil
}

// await returns a device's view of a call once it differs from the request's version, or after pollTime.
func (s *Service) await(ctx context.Context, group uint32, id callID, a peerop.SyncCallArgs) (admin.CallStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	s.mu.Lock()
	x, received := s.exchanges[id], false
	s.mu.Unlock()
	var changed <-chan struct{}
	for {
		if x != nil { // before the read, so that no change is missed
			s.mu.Lock()
			changed = x.changed
			s.mu.Unlock()
		}
		m, err := s.load(group, id)
		status := admin.CallStatus{Enabled: s.enabled(a.App), Call: m.CallInfo, Version: m.State}
		side := m.sideOf(a.User, a.Request.Device)
		if side != outsider {
			status.Side = sideNames[side]
		}
		if err != nil || !isOpen(m.State) {
			return status, err
		}
		if x == nil {
			if x, err = s.exchangeOf(m); err != nil {
				return status, err
			}
			id.seq = m.Seq
			continue
		}
		if !received {
			received = true
			s.receive(x, side, a)
		}
		if s.describe(x, side, a, &status); status.Version != a.Request.Version || ctx.Err() != nil {
			return status, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return status, nil
		}
	}
}

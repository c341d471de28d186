package call

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// An exchange is what a leader has in memory for an open call. Devices send all of it again to a new
// leader. Service.mu guards it.
type exchange struct {
	group   uint32
	created time.Time
	changed chan struct{} // closed and replaced by wake
	sides   [2]struct {
		heard    time.Time
		signal   string
		signalID uint64
		relays   []admin.CallRelay // as in peerop.SyncCallArgs
	}
}

func (x *exchange) wake() {
	close(x.changed)
	x.changed = make(chan struct{})
}

// exchangeOf returns the exchange of an open call, which it creates if necessary.
func (s *Service) exchangeOf(m message) (*exchange, error) {
	id := callID{m.id, m.Seq}
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.exchanges[id]; x != nil {
		return x, nil
	}
	if len(s.exchanges) >= maxCalls {
		return nil, errFull
	}
	x := &exchange{group: m.group, created: time.Now(), changed: make(chan struct{})}
	s.exchanges[id] = x
	s.cfg.Tasks.Go(func() {
		s.supervise(id, x)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.exchanges, id)
		x.wake()
	})
	return x, nil
}

// receive records a device's heartbeat, signal and relay.
func (s *Service) receive(x *exchange, side int, a peerop.SyncCallArgs) {
	if side == outsider {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	own := &x.sides[side]
	if own.heard = time.Now(); a.Request.Signal != "" && a.Request.SignalID > own.signalID {
		own.signal, own.signalID = a.Request.Signal, a.Request.SignalID
		x.wake()
	}
	if len(a.Relay) == 2 && (own.relays == nil || own.relays[0].Username != a.Relay[0].Username) {
		own.relays = a.Relay
		x.wake()
	}
}

// describe adds to a status what only the call's two devices may see.
func (s *Service) describe(x *exchange, side int, a peerop.SyncCallArgs, status *admin.CallStatus) {
	if side == outsider {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	other := &x.sides[1-side]
	if status.Stored = x.sides[side].signalID; other.signalID > a.Request.Seen {
		status.Signal, status.SignalID = other.signal, other.signalID
	}
	if first, second := x.sides[caller].relays, x.sides[callee].relays; first != nil && second != nil {
		user := slices.Index(room.Parties(a.Room), a.User)
		if status.Relays = append(status.Relays, first[user]); second[user].Node != first[user].Node {
			status.Relays = append(status.Relays, second[user])
		}
	}
	status.Version += fmt.Sprint(".", status.Stored, ".", other.signalID)
	for _, r := range status.Relays {
		status.Version += "." + r.Username
	}
}

// supervise ends a call that has timed out or is no longer allowed. It returns when the call is
// over, or is led elsewhere.
func (s *Service) supervise(id callID, x *exchange) {
	ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), id.App)
	defer cancel()
	expected := x.created // since when the callee's device must send heartbeats
	for ; ctx.Err() == nil; backoff.Sleep(ctx, superviseInterval) {
		m, err := s.load(x.group, id)
		if err != nil || !isOpen(m.State) {
			return
		}
		if m.State == ringing {
			expected = time.Now()
		}
		s.mu.Lock()
		first, second := x.sides[caller].heard, x.sides[callee].heard
		s.mu.Unlock()
		silence := max(time.Since(cmp.Or(first, x.created)), time.Since(cmp.Or(second, expected)))
		now := s.cfg.Cluster.Now()
		rungOut := m.State == ringing && now.Sub(m.since) >= push.RingTime
		if !rungOut && silence < idleTimeout && !m.blocked && len(m.hiddenFrom) == 0 && s.checkAllowed(id.ID) == nil {
			continue
		}
		at := now.Add(-silence)
		if first.IsZero() && second.IsZero() { // as after a restore: the duration is unknown
			at = m.since
		}
		if err := s.finish(ctx, m, at); err != nil {
			s.cfg.Log.Debug("cannot end a call", "app", id.App, "err", err)
		}
	}
}

package call

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

type legID struct {
	callID
	user, device string
}

func legOf(a peerop.SyncCallArgs) legID {
	return legID{callID{roomOf(a), a.Request.Seq}, a.User, a.Request.Device}
}

// A leg is one device's part in a call, on a node to which it has connected. It outlasts the
// session, so that media continues during a reconnect, and a revocation still stops it.
type leg struct {
	cancel context.CancelFunc
	relays []admin.CallRelay // as in peerop.SyncCallArgs
	by     atomic.Pointer[credential]
}

// credential describes the token of a request.
type credential struct {
	access.Credential
	// parties end when the sessions of either user are revoked. They are those of the leg's first request.
	parties []access.Credential
	used    time.Time
}

func (s *Service) credentialOf(p relay.Peer, id room.ID) credential {
	by := credential{Credential: s.cfg.Access.TokenOf(p), used: time.Now()}
	for _, user := range room.Parties(id.Room) {
		by.parties = append(by.parties, s.cfg.Access.TokenOf(relay.Peer{App: id.App, User: user}))
	}
	return by
}

func (s *Service) hasEnded(c access.Credential) bool { return access.Ended(s.cfg.Access.Check(c)) }

// renewLeg returns the relays of a request's leg, or nil if it has none.
func (s *Service) renewLeg(a peerop.SyncCallArgs, by credential) []admin.CallRelay {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.legs[legOf(a)]
	if l == nil {
		return nil
	}
	by.parties = l.by.Load().parties
	l.by.Store(&by)
	return l.relays
}

// openLeg creates a leg unless it exists, and returns its relays.
func (s *Service) openLeg(a peerop.SyncCallArgs, by credential) ([]admin.CallRelay, error) {
	id, l := legOf(a), &leg{relays: s.externalRelays(roomOf(a))}
	l.by.Store(&by)
	s.mu.Lock()
	defer s.mu.Unlock()
	if existing := s.legs[id]; existing != nil {
		return existing.relays, nil
	}
	if isFull(s.legs, a.App) {
		return nil, errFull
	}
	release, err := s.holdCall(a.App, a.User)
	if err != nil {
		return nil, err
	}
	if s.legs[id] = l; l.relays == nil {
		l.relays = s.issueGrants(id.callID)
	}
	a.Request = admin.CallRequest{Seq: id.seq, Device: id.device}
	ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), a.App)
	l.cancel = cancel
	s.cfg.Tasks.Go(func() {
		defer cancel()
		s.awaitEnd(ctx, a)
	})
	s.cfg.Tasks.Go(func() {
		revoked := s.awaitRevocation(ctx, id.ID, l)
		cancel()
		s.closeLeg(id, l, revoked)
		if release(); revoked {
			s.hangUp(a)
		}
	})
	return l.relays, nil
}

// awaitEnd returns when the call has ended, or its leader has been unreachable for idleTimeout.
func (s *Service) awaitEnd(ctx context.Context, a peerop.SyncCallArgs) {
	a.Request.Action, a.Request.Device = actionGet, ""
	for heard := time.Now(); ctx.Err() == nil && time.Since(heard) < idleTimeout; {
		switch status, err := s.forward(ctx, a); {
		case err == nil && isOpen(status.Call.State):
			heard, a.Request.Version = time.Now(), status.Version
		case err == nil, wire.Code(err) == wire.CodeNotFound, wire.Code(err) == wire.CodeForbidden:
			return
		default:
			backoff.Sleep(ctx, checkInterval)
		}
	}
}

// awaitRevocation returns true once a leg has lost its authority or exceeds a quota, or false when ctx ends.
func (s *Service) awaitRevocation(ctx context.Context, id room.ID, l *leg) bool {
	var signIn signInWatch
	defer signIn.stop()
	for ; ctx.Err() == nil; backoff.Sleep(ctx, untilNextCheck()) {
		by := l.by.Load()
		signIn.follow(s.cfg.Access, by.Credential)
		if signIn.ended.Load() || s.checkAllowed(id) != nil || slices.ContainsFunc(by.parties, s.hasEnded) {
			return true
		}
		if relaysHere := l.relays[0].Node != ""; relaysHere && s.cfg.Usage.AdmitCallMedia(by.App, by.User) != nil {
			return true
		}
		// A device that has left for another node may have a newer key there.
		if time.Since(by.used) < idleTimeout && s.hasEnded(by.Credential) {
			return true
		}
	}
	return false
}

// A signInWatch notices the end of the sign-in that a device has used last.
type signInWatch struct {
	ended  atomic.Bool
	id     string
	cancel func()
}

func (w *signInWatch) follow(a Access, c access.Credential) {
	if c.SignIn != "" && c.SignIn != w.id {
		w.stop()
		w.id, w.cancel = c.SignIn, a.WatchSignIn(c, func() { w.ended.Store(true) })
	}
}

func (w *signInWatch) stop() {
	if w.cancel != nil {
		w.cancel()
	}
}

// untilNextCheck lets all legs share one wake-up of the process, which costs more than their checks.
func untilNextCheck() time.Duration {
	now := time.Now()
	return checkInterval - now.Sub(now.Truncate(checkInterval))
}

// issueGrants returns new credentials of this node's relay for both users. s.mu is held.
func (s *Service) issueGrants(id callID) (relays []admin.CallRelay) {
	for _, user := range room.Parties(id.Room) {
		r, _ := s.issueGrant(id.App, fmt.Sprint(id.seq, " ", id.Room), user)
		relays = append(relays, r)
	}
	return relays
}

// issueGrant returns new credentials of this node's relay. s.mu is held.
func (s *Service) issueGrant(app, call, user string) (admin.CallRelay, turnrelay.Grant) {
	urls := []string{"turn:" + s.cfg.Address + "?transport=udp", "turn:" + s.cfg.Address + "?transport=tcp"}
	r := admin.CallRelay{Node: s.cfg.Cluster.Node, URLs: urls, Username: rand.Text(), Credential: rand.Text()}
	g := turnrelay.Grant{Password: r.Credential, App: app, Call: call, User: user}
	s.grants[r.Username] = g
	return r, g
}

// closeLeg drops a leg. After a revocation it also ends the call's other legs here, without waiting
// for the leader, because each has credentials for both users.
func (s *Service) closeLeg(id legID, l *leg, revoked bool) {
	s.mu.Lock()
	delete(s.legs, id)
	for otherID, other := range s.legs {
		if revoked && otherID.callID == id.callID {
			other.cancel()
		}
	}
	for _, r := range l.relays {
		delete(s.grants, r.Username)
	}
	s.mu.Unlock()
	s.relay.Close(func(g turnrelay.Grant) bool {
		return g.Password == l.relays[0].Credential || g.Password == l.relays[1].Credential
	})
}

// authorize is turnrelay.Config.Authorize.
func (s *Service) authorize(_ context.Context, username string) (turnrelay.Grant, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g, ok := s.grants[username]
	if !ok {
		return g, errors.New("the username belongs to no open call")
	}
	return g, nil
}

package sso

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// These durations count from the provider's last answer about a device. A token that is issued
// within them lasts for its own lifetime.
const (
	// confirmInterval is how long the provider is not asked again.
	confirmInterval = signin.ConfirmInterval
	// homeOutageGrace is how long a device gets tokens while its inbox is cut off, so that no node may ask.
	homeOutageGrace = 24 * time.Hour
	// unrefreshableLifetime ends a login for which the provider gave no refresh token.
	unrefreshableLifetime = 12 * time.Hour
)

// maxRefreshes limits the recent results that a node keeps.
const maxRefreshes = 4096

// errOtherUser ends an unbound device. Its user ID may have gone to another person, so it binds nobody.
var errOtherUser = refused("the account has another user ID now")

func (s *Service) age(login peerop.Login) time.Duration {
	return s.cfg.Cluster.Clock.Latest().Sub(time.UnixMilli(login.Confirmed))
}

// fresh reports whether the provider need not be asked. A device's first exchange always asks, so
// that a wrong setup shows early.
func (s *Service) fresh(login peerop.Login) bool {
	return login.Refreshed && s.age(login).Abs() < confirmInterval
}

// confirm decides whether a device from a login gets another token.
func (s *Service) confirm(ctx context.Context, e signin.Exchange) (none signin.Provider, _ error) {
	var login peerop.Login
	if json.Unmarshal([]byte(e.Provider.State), &login) != nil {
		return none, signin.ErrEnded
	}
	if s.fresh(login) {
		return e.Provider, nil
	}
	if p, ok := s.providers.Get(e.App); ok && s.providers.Current(e.App) {
		if s.validID(e.App, &p.settings) != login.Settings {
			return none, signin.ErrEnded
		}
		login.SiteGraceSeconds, login.OutageGraceSeconds = p.SiteGraceSeconds, p.OutageGraceSeconds
	}
	outageGrace := login.OutageGraceSeconds // the answer below may be an older one that a node has remembered
	node := s.nodeFor(e.User, room.ID{App: e.App, Room: room.InboxID(e.User)})
	cutOff := s.cfg.Cluster.InSite(node)
	if login.RefreshToken == "" && !cutOff && s.age(login) > unrefreshableLifetime {
		return none, signin.ErrEnded
	}
	if !e.ReadOnly && (login.RefreshToken != "" || !cutOff) {
		ctx, cancel := context.WithTimeout(ctx, providerTimeout+time.Second)
		defer cancel()
		switch next, err := query.Call(ctx, s.cfg.Registry, node, peerop.RefreshLogin, peerop.RefreshLoginArgs{App: e.App, Login: login}); {
		case err != nil: // the grace period applies
		case next.Ended:
			return none, signin.ErrEnded
		default:
			login = next
		}
	}
	grace := time.Duration(cmp.Or(outageGrace, admin.DefaultSSOOutageGrace)) * time.Second
	switch {
	case cutOff:
		grace = time.Duration(login.SiteGraceSeconds) * time.Second
	case login.RefreshToken == "":
		grace = unrefreshableLifetime
	case e.ReadOnly:
		grace = max(grace, homeOutageGrace)
	}
	if age := s.age(login); age > max(grace, confirmInterval) {
		return stored(login), wire.Errorf(wire.CodeUnavailable, "the identity provider has not confirmed this sign-in for %v; it works again once the provider and the user's home are reachable", age.Round(time.Minute))
	}
	return stored(login), nil
}

// refreshOnce handles peerop.RefreshLogin. Many providers accept a refresh token only once, so a
// second tab, or a node that could not store the new token, gets the first result again.
func (s *Service) refreshOnce(ctx context.Context, caller relay.Peer, a peerop.RefreshLoginArgs) (peerop.Login, error) {
	if err := s.providers.Ready(ctx, a.App); err != nil {
		return a.Login, err
	}
	p, ok := s.providers.Get(a.App)
	switch {
	case !ok: // a limited site
		return a.Login, nil
	case a.Login.Settings == "" || s.validID(a.App, &p.settings) != a.Login.Settings:
		return peerop.Login{Ended: true}, nil
	}
	site, _ := s.cfg.Cluster.State().SiteOfNode(caller.Node)
	trusted := !site.Limited // a limited site could name any user
	checked := s.checkDevice(ctx, a.App, p, a.Login, trusted && a.Login.RefreshToken == "")
	if checked.Ended || checked.RefreshToken == "" {
		return checked, nil
	}
	r := s.refreshes.of(a)
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return a.Login, nil
	}
	if r.login.Ended || s.fresh(r.login) {
		return r.login, nil
	}
	var err error
	r.login.Bound = checked.Bound
	// The caller may leave, but the new refresh token must not be lost.
	if r.login, err = s.refresh(context.WithoutCancel(ctx), a.App, p, r.login, trusted); r.login.Ended {
		s.cfg.Log.Info("the identity provider has ended a sign-in", "app", a.App, "err", err)
		if trusted && !checked.Bound && err != errOtherUser { // the person may have left, and a successor must not get the user
			s.checkDevice(ctx, a.App, p, a.Login, true)
		}
	} else if err != nil {
		s.warnings.Do(func() {
			s.cfg.Log.Warn("cannot confirm sign-ins at the identity provider; they continue for a grace period", "app", a.App, "issuer", p.Issuer, "err", err)
		})
	}
	return r.login, nil
}

// refresh asks the provider about a login. An error is the reason why it has ended, or else comes with
// its newest refresh token.
func (s *Service) refresh(ctx context.Context, app string, p *provider, login peerop.Login, trusted bool) (peerop.Login, error) {
	ctx, cancel := p.requestContext(ctx)
	defer cancel()
	token, err := p.oauth("").TokenSource(ctx, &oauth2.Token{RefreshToken: login.RefreshToken}).Token()
	if err != nil {
		if err = tokenError(err, "invalid_request"); wire.Code(err) == wire.CodeForbidden { // as Dex and Zitadel refuse a dead token
			return peerop.Login{Ended: true}, err
		}
		return login, err
	}
	login.RefreshToken = token.RefreshToken
	c := claims{"sub": login.Subject}
	if idTokenOf(token) != "" { // optional in this response
		c, err = p.verify(ctx, token)
	}
	if err == nil {
		err = p.complete(ctx, token, c)
	}
	if err != nil {
		return login, err
	}
	user, _ := c.user(p.UserClaim) // optional in this response too
	if renamed := user != "" && user != login.User; c.text("sub") != login.Subject || renamed && !login.Bound {
		return peerop.Login{Ended: true}, errOtherUser
	}
	next, err := s.admit(p, c, login.User, token.RefreshToken)
	if err != nil {
		return peerop.Login{Ended: true}, err
	}
	if next.Refreshed, next.Bound = true, login.Bound; !next.Bound && (user == login.User || trusted) {
		next = s.checkDevice(ctx, app, p, next, true)
	}
	return next, nil
}

// refreshes holds what became of the most recently refreshed logins.
type refreshes struct {
	mu      sync.Mutex
	results map[[sha256.Size]byte]*refreshed
	order   [][sha256.Size]byte
}

type refreshed struct {
	busy  chan struct{} // guards login
	login peerop.Login
}

func (r *refreshes) of(a peerop.RefreshLoginArgs) *refreshed {
	same := a
	same.Login.SiteGraceSeconds, same.Login.OutageGraceSeconds = 0, 0 // nodes may differ in them
	key := sha256.Sum256(fmt.Appendf(nil, "%#v", same))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.results == nil {
		r.results = map[[sha256.Size]byte]*refreshed{}
	}
	if r.results[key] == nil {
		r.results[key], r.order = &refreshed{busy: make(chan struct{}, 1), login: a.Login}, append(r.order, key)
	}
	if len(r.order) > maxRefreshes {
		delete(r.results, r.order[0])
		r.order = r.order[1:]
	}
	return r.results[key]
}

package sso

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// proofLife is how long after a login its user can be bound.
const proofLife = 5 * time.Minute

// binds reports whether users are bound to accounts.
func (s *Service) binds() bool { return s.cfg.Cluster.Supports(directory.LevelRelease05) }

func errTaken(user, subject string) error {
	return errNeedsTransfer(user, "belongs to another account at an identity provider", subject)
}

func errNeedsTransfer(user, reason, subject string) error {
	return refused("the user ID %.140q %s. "+
		"If it is yours, an operator can run edge-node sso transfer, with your subject %s",
		user, reason, shellcmd.Format("%s", shellcmd.Flags{fmt.Sprintf("%.300s", subject)}))
}

// identify replaces the claimed user of a login with the one that its account is bound to. It changes nothing.
func (s *Service) identify(ctx context.Context, app string, p *provider, login *peerop.Login) error {
	if !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease05) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bindingTimeout)
	defer cancel()
	a := p.account(login.Subject)
	return retries.Do(ctx, func() error {
		claimed, err := s.bindingOf(ctx, app, login.User)
		if login.Bound = claimed.isOf(a); err != nil || login.Bound {
			return err
		}
		user, _, err := s.userOf(ctx, app, a)
		if login.Bound = user != ""; err != nil || login.Bound {
			login.User = cmp.Or(user, login.User)
			return err
		}
		// An import has put addresses in lower case, whichever claim they come from now.
		if lower := normalize("email", login.User); !claimed.hasInbox && lower != login.User && p.UserClaim != "sub" && strings.Contains(lower, "@") {
			imported, err := s.bindingOf(ctx, app, lower)
			if err != nil {
				return err
			}
			if imported.hasInbox {
				login.User, claimed = lower, imported
			}
		}
		if claimed.excludes(a) {
			return errTaken(login.User, login.Subject)
		}
		return s.checkUnused(ctx, app, p, *login, claimed)
	})
}

// checkUnused refuses a user who was never bound, but has signed in by another way. An address or a login name can
// pass to a successor, so it does not show that this is the same person. A provider never reassigns a subject.
func (s *Service) checkUnused(ctx context.Context, app string, p *provider, login peerop.Login, b binding) error {
	if p.UserClaim == "sub" || !b.hasInbox || b.version > 0 {
		return nil
	}
	at, signedIn, err := s.cfg.SignIns.FirstSignIn(ctx, app, login.User)
	released := uint64(at) < p.Era // by a release of all users
	if err != nil || !signedIn || released {
		return err
	}
	return errNeedsTransfer(login.User, "belongs to somebody who has signed in by another way", login.Subject)
}

// proofOf shows that an ordinary node has verified a login. A limited site could make one up.
func (s *Service) proofOf(app string, login peerop.Login) []byte {
	h := hmac.New(sha256.New, s.cfg.Secret)
	fmt.Fprintf(h, "starling sso login %q %q %q %q %d", app, login.Settings, login.User, login.Subject, login.Confirmed)
	return h.Sum(nil)
}

// bindLogin handles peerop.BindLogin. It follows the invitation, so that a new inbox is created at its user's home.
func (s *Service) bindLogin(ctx context.Context, _ relay.Peer, a peerop.RefreshLoginArgs) (none struct{}, _ error) {
	p, err := s.providerOf(ctx, a.App)
	if err != nil {
		return none, err
	}
	login := a.Login
	if !hmac.Equal(login.Proof, s.proofOf(a.App, login)) || login.Settings != p.ID || s.age(login).Abs() > proofLife {
		return none, wire.Errorf(wire.CodeUnavailable, "the sign-in was interrupted; try again")
	}
	account := p.account(login.Subject)
	return none, retries.Do(ctx, func() error {
		b, err := s.bindingOf(ctx, a.App, login.User)
		switch {
		case err != nil || b.isOf(account):
			return err
		case b.excludes(account):
			return errTaken(login.User, login.Subject)
		}
		return s.replaceBinding(ctx, a.App, login.User, b, account)
	})
}

// checkDevice returns a device's login with Bound or Ended set, if the user's binding can be read. With
// mayBind, it binds a user who signed in before there were bindings.
func (s *Service) checkDevice(ctx context.Context, app string, p *provider, login peerop.Login, mayBind bool) peerop.Login {
	if !s.binds() {
		return login
	}
	ctx, cancel := context.WithTimeout(ctx, bindingTimeout/2)
	defer cancel()
	a := p.account(login.Subject)
	b, err := s.bindingOf(ctx, app, login.User)
	switch {
	case err != nil:
	case b.version > 0 && !b.isOf(a):
		return peerop.Login{Ended: true}
	case b.version > 0:
		login.Bound = true
	case mayBind:
		other, _, err := s.userOf(ctx, app, a)
		if other != "" && other != login.User { // the account has signed in under a new user claim since
			return peerop.Login{Ended: true}
		}
		login.Bound = err == nil && s.replaceBinding(ctx, app, login.User, b, a) == nil
	}
	return login
}

// bindAccount handles admin.BindAccount.
func (s *Service) bindAccount(ctx context.Context, caller relay.Peer, a admin.BindAccountArgs) (none struct{}, _ error) {
	p, err := s.providerToBind(ctx, a.App)
	if err == nil {
		err = s.checkUser(a.App, a.User)
	}
	if err != nil {
		return none, err
	}
	next := account{Era: p.Era}
	if a.Subject != "" {
		next = p.account(a.Subject)
	}
	return none, retries.Do(ctx, func() error {
		b, err := s.bindingOf(ctx, a.App, a.User)
		switch {
		case err != nil || b.version > 0 && b.isOf(next):
			return err
		case !b.hasInbox:
			return wire.Errorf(wire.CodeNotFound, "app %q has no user %q", a.App, a.User)
		}
		if a.Subject != "" { // the account may have another user, which must not go to the next one with that ID
			other, was, err := s.userOf(ctx, a.App, next)
			if other != "" {
				err = s.rebind(ctx, caller, a.App, other, was, account{Era: p.Era, Hash: nobody})
			}
			if err != nil {
				return err
			}
		}
		return s.rebind(ctx, caller, a.App, a.User, b, next)
	})
}

// rebind is replaceBinding, and first ends the sessions and devices of the user's present owner.
func (s *Service) rebind(ctx context.Context, caller relay.Peer, app, user string, old binding, next account) error {
	backend := s.cfg.Registry.As(relay.Peer{App: app, User: query.CallerName(caller), ActAs: true})
	if _, err := admin.DisconnectUser.Call(ctx, backend, admin.ConnectionsArgs{User: user}); err != nil {
		return err
	}
	return s.replaceBinding(ctx, app, user, old, next)
}

// releaseAccounts handles admin.ReleaseAccounts.
func (s *Service) releaseAccounts(ctx context.Context, _ relay.Peer, a admin.SSOArgs) (none struct{}, _ error) {
	if _, err := s.providerToBind(ctx, a.App); err != nil {
		return none, err
	}
	return none, s.providers.Update(ctx, a.App, func(d *settings) error {
		if d.beginEra(s.cfg.Cluster.Clock.Latest()); d.ID != "" {
			d.ID = rand.Text()
		}
		return nil
	})
}

func (s *Service) providerToBind(ctx context.Context, app string) (*provider, error) {
	if app == directory.SystemApp {
		return nil, invalid("the console's login binds no accounts: its roles decide at each sign-in")
	}
	err := cmp.Or(s.checkWrite(app), s.cfg.Cluster.Require(directory.LevelRelease05, "binding accounts"))
	if err == nil {
		err = s.cfg.Store.Sync(ctx, app) // a change of the provider may just have been made at another node
	}
	if err != nil {
		return nil, err
	}
	return s.providerOf(ctx, app)
}

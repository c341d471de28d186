package access

import (
	"context"
	"time"

	"github.com/starling-im/starling/wire"
)

// Sources are the features that store the facts about who a user is. Other features ask the Service, so that they
// do not depend on these, and so that each rule which combines the facts exists once.
type Sources struct {
	Bots interface {
		Has(app, name string) bool
		// Reserves is like Has, but also true for a deleted bot whose name was not released.
		Reserves(app, name string) bool
		// Current reports whether Has reflects every change that this node's directory announces.
		Current(app string) bool
	}
	Guests interface {
		Account(user string) (name string, guest bool)
	}
	Admins interface {
		// IsAdmin answers from this node's copy. Authorize asks the leaders, and returns forbidden for other users.
		IsAdmin(app, user string) bool
		Authorize(ctx context.Context, app, user string) error
	}
	SingleSignOn interface {
		// SettingsID is "" unless an app has valid settings.
		SettingsID(app string) string
		// HasAccount reports whether a user belongs to an account at the app's identity provider.
		HasAccount(ctx context.Context, app, user string) (bool, error)
	}
	SignIns  SignIns
	External ExternalUsers
}

// SignIns reads the records of signed-in devices.
type SignIns interface {
	// SignedIn is edge.Config.SignedIn, and Watch is edge.Config.WatchSignIn.
	SignedIn(app, user, id string) (bool, error)
	Watch(app, user, id string, ended func()) (stop func())
	// MayNotify is like SignedIn, for a device that need not be in use. It may return ErrUnconfirmed.
	MayNotify(app, user, id string) (bool, error)
	// Signer returns the fingerprint of the key that has invited a device, or an error if the sign-in has ended.
	Signer(ctx context.Context, app, user, id string) (string, error)
}

// RegisterSources must be called before the node runs.
func (s *Service) RegisterSources(sources Sources) { s.sources = sources }

// IsBot answers from this node's copy of an app's bots.
func (s *Service) IsBot(app, user string) bool { return s.sources.Bots.Has(app, user) }

// ReservedForBot is like IsBot, but includes deleted bots, whose conversations remain.
func (s *Service) ReservedForBot(app, user string) bool { return s.sources.Bots.Reserves(app, user) }

// IsBotOrGuest reports whether an ID is in use although no person can sign in with it. It returns a retryable
// error while this node's copy of the bots is behind.
func (s *Service) IsBotOrGuest(app, user string) (bool, error) {
	if !s.sources.Bots.Current(app) {
		return false, wire.Errorf(wire.CodeUnavailable, "the bots of app %q have not reached this node yet", app)
	}
	_, guest := s.sources.Guests.Account(user)
	return guest || s.ReservedForBot(app, user), nil
}

// IsAdmin answers from this node's copy, so it must not be what permits an action.
func (s *Service) IsAdmin(app, user string) bool { return s.sources.Admins.IsAdmin(app, user) }

// AdminMayInvite is like IsAdmin, for inviting colleagues. Their links would bypass an app's single sign-on.
func (s *Service) AdminMayInvite(app, user string) bool {
	return s.IsAdmin(app, user) && s.sources.SingleSignOn.SettingsID(app) == ""
}

// CheckAdminMayInvite returns forbidden unless the leaders confirm the role that AdminMayInvite needs.
func (s *Service) CheckAdminMayInvite(ctx context.Context, app, user string) error {
	err := s.sources.Admins.Authorize(ctx, app, user)
	if err == nil && !s.AdminMayInvite(app, user) {
		return wire.Errorf(wire.CodeForbidden, "administrators cannot invite users to an app with single sign-on")
	}
	return err
}

// HasSingleSignOn answers from this node's copy of an app's settings.
func (s *Service) HasSingleSignOn(app string) bool {
	return s.sources.SingleSignOn.SettingsID(app) != ""
}

// UsesSingleSignOn reports whether an identity provider decides about a user's access. It reads the user's inbox.
func (s *Service) UsesSingleSignOn(ctx context.Context, app, user string) (bool, error) {
	return s.sources.SingleSignOn.HasAccount(ctx, app, user)
}

// WatchSignIn calls ended once the sign-in of a credential ends. The credential must have one.
func (s *Service) WatchSignIn(c Credential, ended func()) (stop func()) {
	return s.sources.SignIns.Watch(c.App, c.User, c.SignIn, ended)
}

// RevokedAt is edge.Config.Expelled: it returns when a user's sessions were last revoked, or the zero time if no
// token from before can still be valid.
func (s *Service) RevokedAt(app, user string) time.Time {
	at := max(s.revokedAt(app, user), s.undated.latest(app, user))
	if at == 0 {
		return time.Time{}
	}
	return time.UnixMilli(at)
}

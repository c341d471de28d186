package access

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/wire"
)

// The refusals of Check. Compare them by identity.
var (
	// ErrRemoved is for a credential that was itself revoked.
	ErrRemoved = wire.Errorf(wire.CodeUnauthenticated, "the credential was revoked")
	// ErrExposed is for one that a leaked key or a stolen site may have created.
	ErrExposed = wire.Errorf(wire.CodeUnauthenticated, "the credential ended with a leaked key or a stolen site")
	// ErrRevoked is for one that has ended with the access of its user, device, token or app.
	ErrRevoked = wire.Errorf(wire.CodeUnauthenticated, "the access that created the credential has ended")
	// ErrSuspended is for one whose user is suspended, unless that has ended it. It is not final: the table may
	// only pause the credential, or it may date from after a lifting that this node has yet to receive. After
	// its code, all released clients stop reconnecting. Keep its text: the React kit of 0.4.0 matches it.
	ErrSuspended = wire.Errorf(wire.CodeForbidden, "the user is suspended from this app").
			WithReason(wire.ReasonSuspended)
	// ErrUnconfirmed, from Confirm, is for a push device whose user may have lost access at the identity provider,
	// which has not answered lately. The device may be notified, but must learn no content.
	ErrUnconfirmed = wire.Errorf(wire.CodeUnavailable, "the identity provider has not confirmed the device's user")
)

// Ended reports whether an error of Check or Confirm is final, so that the credential can be deleted.
func Ended(err error) bool { return err == ErrRemoved || err == ErrExposed || err == ErrRevoked }

// Check returns nil if a credential is valid as far as this node knows. Otherwise it returns the first refusal
// that applies, or a retryable error if the node cannot decide yet. It makes no request.
func (s *Service) Check(c Credential) error {
	state := s.cfg.Cluster.State()
	app, _ := state.App(c.App)
	switch {
	case !slices.Contains(accessend.Kinds[:], c.Kind): // a mistake must not admit anybody
		return wire.Errorf(wire.CodeInternal, "the credential has the unknown kind %q", c.Kind)
	case s.IsRemoved(c):
		return ErrRemoved
	case hasLeaked(state, c), s.predatesTheft(state, c):
		return ErrExposed
	case c.AppID != "" && c.AppID != app.ID, s.predatesSignOut(c), s.isDeviceSignedOut(c):
		return ErrRevoked
	case !c.Token.isAccepted(state, app):
		return ErrRevoked
	case !c.Token.Backend && s.cfg.Revocations.Suspended(c.App, c.User):
		return ErrSuspended
	case (c.Kind == accessend.PushDevices || c.Kind == accessend.EmailAddress) && s.ReservedForBot(c.App, c.User):
		return ErrSuspended // those of a person who had the ID, and gets it back if it is released
	}
	return cmp.Or(s.checkIssuerKey(app, c.Token.IssuerKey), s.cfg.Revocations.Ready(c.App))
}

// Confirm is Check, and also reads the record of the credential's sign-in, which may be on another node. That
// finds a sign-in that has expired, or has ended with its own key.
func (s *Service) Confirm(c Credential) error {
	refusal := s.Check(c)
	if Ended(refusal) || c.SignIn == "" {
		return refusal
	}
	isSignedIn := s.sources.SignIns.SignedIn
	if c.Kind == accessend.PushDevices {
		isSignedIn = s.sources.SignIns.MayNotify
	}
	ok, err := isSignedIn(c.App, c.User, c.SignIn)
	if !ok && err == nil {
		return ErrRevoked
	}
	if err == ErrUnconfirmed {
		return cmp.Or(refusal, err)
	}
	return cmp.Or(err, refusal)
}

// IsRemoved reports whether Check would return ErrRemoved. It needs no Stamp.
func (s *Service) IsRemoved(c Credential) bool {
	logged := c.ID != "" && s.cfg.Revocations.SignedOut(c.App, cmp.Or(c.Actor, c.User), c.ID)
	return logged || s.SignedOutAt(c.App, c.Actor) > 0 // an actor is new, so any sign-out is later than its creation
}

// hasLeaked also looks among the operator keys, which sign what is done in the console.
func hasLeaked(state *directory.State, c Credential) bool {
	leaked := func(key string) bool { return state.Leaked(c.App, key) || state.Leaked(directory.SystemApp, key) }
	return accessend.LeakedKey.Effect(c.Kind) == accessend.EndedForKey && slices.ContainsFunc(c.Signers, leaked)
}

// predatesTheft is false in a restored cluster, which has no salt.
func (s *Service) predatesTheft(state *directory.State, c Credential) bool {
	salt := state.SignInSalt(c.App)
	return salt != "" && salt != c.Salt && !s.column(c.Kind).Unsalted
}

func (s *Service) predatesSignOut(c Credential) bool {
	switch {
	case accessend.Disconnect.Effect(c.Kind) != accessend.Ended, s.column(c.Kind).Undated:
		return false
	case c.Kind == accessend.Sessions: // a token works again after a suspension
		return s.revokedAt(c.App, c.User) > c.Seen
	case accessend.Suspension.Effect(c.Kind) == accessend.Paused: // unlike a token, it outlives a revocation's Until
		return max(s.cfg.Revocations.DisconnectedAt(c.App, c.User), s.revokedAt(c.App, c.User)) > c.Seen
	}
	return s.SignedOutAt(c.App, c.User) > c.Seen
}

func (s *Service) isDeviceSignedOut(c Credential) bool {
	endsWithDevice := c.SignIn != "" && accessend.SignOut.Effect(c.Kind) == accessend.EndedForDevice
	return endsWithDevice && s.cfg.Revocations.SignedOut(c.App, c.User, c.SignIn)
}

// isAccepted reports whether an app's keys and settings still support a token. It is true for the zero Token.
func (t Token) isAccepted(state *directory.State, app directory.App) bool {
	if t.Guest {
		return app.Guests
	}
	if t.Signer == "" {
		isGone := func(issuer string) bool { return !slices.Contains(IssuerFingerprints(app), issuer) }
		return !slices.ContainsFunc(t.Issuers, isGone)
	}
	needs := t.Needs
	if t.Backend && app.Name != directory.SystemApp {
		needs |= grant.ActAs
	}
	isSigner := func(secret []byte) bool { return directory.Fingerprint(secret) == t.Signer }
	supports := func(k directory.Key) bool {
		return slices.ContainsFunc(k.Secrets(), isSigner) && grant.Lacking(k.Scopes)&needs == 0
	}
	if slices.ContainsFunc(app.Keys, supports) {
		return true
	}
	return !t.Backend && slices.ContainsFunc(state.SiteKeys(app.Name), supports) // a limited site has no backend
}

// CheckUser returns ErrSuspended for a suspended user, and a retryable error if the node cannot know yet or the
// ID's last user is still being erased.
func (s *Service) CheckUser(app, user string) error {
	if s.cfg.Revocations.Suspended(app, user) {
		return ErrSuspended
	}
	return cmp.Or(s.CheckErasure(app, user), s.cfg.Revocations.Ready(app))
}

// CheckErasure returns a retryable error while an ID's last user is being erased. Unlike a suspension, that
// also keeps a backend from reading as the user.
func (s *Service) CheckErasure(app, user string) error {
	if s.cfg.Revocations.BeingErased(app, user) {
		return BeingErasedError(user)
	}
	return nil
}

// BeingErasedError returns the error of CheckErasure.
func BeingErasedError(user string) error {
	return wire.Errorf(wire.CodeUnavailable,
		"the user ID %.140q is still being erased: try again when that has finished, or use another ID", user)
}

// revokedAt returns when a user's tokens were last revoked, in Unix milliseconds, or 0 if all tokens from
// before have expired. A revocation counts even while no node can store it.
func (s *Service) revokedAt(app, user string) int64 {
	now := s.cfg.Cluster.Now().UnixMilli()
	return max(s.cfg.Revocations.RevokedAt(app, user, now), s.pending.latest(app, user, now))
}

// SignedOutAt returns when a user's access was last ended or a suspension lifted, in Unix milliseconds, or 0.
func (s *Service) SignedOutAt(app, user string) int64 {
	if user == "" { // the app's backend
		return 0
	}
	at := max(s.cfg.Revocations.SignedOutAt(app, user), s.revokedAt(app, user))
	for _, column := range s.columns {
		if column.Unfinished != nil {
			at = max(at, column.Unfinished(app, user))
		}
	}
	return at
}

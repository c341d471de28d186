package access

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/relay"
)

// A Stamp is what a credential's record keeps from the time of its creation. Its JSON is a stored format.
type Stamp struct {
	// Seen is the time of the user's last sign-out, in Unix milliseconds. Any newer one ends the credential,
	// whatever the clocks say.
	Seen int64 `json:"seen,omitzero"`
	// Signers are the fingerprints of the keys by which its creator had access.
	Signers []string `json:"signers,omitzero"`
	// Salt is directory.State.SignInSalt, which changes when a site is stolen.
	Salt string `json:"salt,omitzero"`
}

// A Credential describes something that gives access. Fields that do not apply stay empty.
type Credential struct {
	Kind accessend.Kind
	App  string
	// AppID binds a credential that is not deleted with its app to that app, and not to a later one of that name.
	AppID string
	// User is the one with whose access it ends; "" = the app's backend.
	User string
	// Actor is the ID under which it acts, if that is its own and not User.
	Actor string
	// ID names it in the revocation log. It must be unique among all credentials of its user.
	ID string
	// SignIn identifies the signed-in device with which it ends.
	SignIn string
	Stamp
	// Token is for the kind accessend.Sessions.
	Token Token
}

// A Token describes the token from which a credential was derived.
type Token struct {
	// Backend is set for a token with act_as, which no suspension affects.
	Backend bool
	Guest   bool
	// Signer is the fingerprint of the app's key that signed it, and Needs the scopes that this key must keep.
	Signer string
	Needs  grant.Scope
	// IssuerKey identifies the key of the identity provider that signed it.
	IssuerKey string
	// Issuers are the results of IssuerFingerprints that the app must keep, if there is no Signer.
	Issuers []string
}

// Stamp returns the stamp for a new credential of a user; "" = the app's backend.
func (s *Service) Stamp(app, user string, signers ...string) Stamp {
	return Stamp{Seen: s.SignedOutAt(app, user), Signers: signers, Salt: s.cfg.Cluster.State().SignInSalt(app)}
}

// StampFor returns the stamp for a credential that a client creates for itself. It names the key of the
// client's token and, for a signed-in device, that of its invitation.
func (s *Service) StampFor(ctx context.Context, p relay.Peer) (Stamp, error) {
	stamp := s.Stamp(p.App, p.Reader(), p.Signer)
	if p.SignIn == "" {
		return stamp, nil
	}
	inviter, err := s.sources.SignIns.Signer(ctx, p.App, p.User, p.SignIn)
	stamp.Signers = append(stamp.Signers, inviter)
	return stamp, err
}

// TokenOf returns the credential of something that lasts as long as a client's token would.
func (s *Service) TokenOf(p relay.Peer) Credential {
	app, _ := s.cfg.Cluster.State().App(p.App)
	return Credential{
		Kind: accessend.Sessions, App: p.App, AppID: app.ID, User: p.User, SignIn: p.SignIn,
		Stamp: Stamp{Seen: s.revokedAt(p.App, p.User)},
		Token: Token{Backend: p.Reader() == "", Guest: p.Guest, Signer: p.Signer, IssuerKey: p.IssuerKey},
	}
}

// IssuerFingerprints identifies all of an app's identity providers.
func IssuerFingerprints(app directory.App) (all []string) {
	for _, issuer := range app.Issuers {
		text, _ := json.Marshal(issuer) // strings cannot fail
		all = append(all, directory.Fingerprint(text))
	}
	return all
}

// Removal returns the entry of the revocation log that revokes one credential, which must have an ID. The log
// keeps it until a time that must outlast the credential in any backup.
func Removal(c Credential, now, until time.Time) entry.Entry {
	key := entry.Key{Kind: entry.SignOut, ID: entry.DeviceID(cmp.Or(c.Actor, c.User), c.ID)}
	return entry.Entry{Key: key, At: now.UnixMilli(), Until: until.UnixMilli()}
}

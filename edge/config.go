package edge

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/starling-im/starling/grant"
)

// Config sets how a Door authenticates, limits and serves clients. Zero limits get their defaults.
type Config struct {
	Node, Region string
	SystemApp    string // the app whose tokens may carry the operator role
	// Secret is the cluster secret. It signs the resume tokens with which clients continue a
	// session on any node. If it is nil, no resume tokens are issued.
	Secret []byte
	// Serve is called for each authenticated client. It starts a session that lasts until ctx ends at
	// the latest, and then calls ended once with the reason, having already sent it to the client.
	Serve func(ctx context.Context, c Client, ended func(error))
	// Key looks up an app's signing key by its ID. ready is false if the node has not loaded the
	// keys yet.
	Key func(kid string) (k Key, ok, ready bool)
	// KeyOf finds a key among those of one app, for clusters where apps share key IDs;
	// nil = Key is enough.
	KeyOf func(app, kid string) (k Key, ok bool)
	// Issuer looks up an identity provider by a token's iss and aud claims. ready is as for Key. It
	// may be nil if there are no providers.
	Issuer func(iss string, audience []string) (i Issuer, ok, ready bool)
	// IssuerByClaims replaces Issuer if it is set. claim returns the values of a claim of the token.
	IssuerByClaims func(iss string, claim func(name string) []string) (i Issuer, ok, ready bool)
	// Guests reports whether an app accepts clients without a token. ready is as for Key. If Guests
	// is nil, no app does.
	Guests func(app string) (ok, ready bool)
	// Expelled returns when the app last revoked the user's sessions, or zero if it has not. Tokens
	// issued up to that time are rejected. It may be nil.
	Expelled func(app, user string) time.Time
	// CheckUser returns a forbidden error if a user is suspended from an app. It may be nil.
	CheckUser func(app, user string) error
	// ReservedForBot reports whether only tokens with Claims.Bot or act_as may have a user ID. It must not block.
	// AwaitBots waits until it knows an app's bots, or returns a retryable error. Both may be nil.
	ReservedForBot func(app, user string) bool
	AwaitBots      func(app string) error
	// External returns Identity.External for a user. since is Claims.ExternalSince, or 0. It may be nil.
	External func(app, user string, since int64) (grant.Channels, error)
	// CheckBackend returns an error while the node cannot accept an app's tokens with act_as. It may be nil.
	CheckBackend func(app string) error
	// Quota returns an error if the app may not have another connection on this node. open is its
	// current number of connections. If Quota is nil, no app has a quota.
	Quota func(app string, open int) error
	// UserQuota is like Quota for a user who holds ofUser of those connections. Tokens with the
	// act_as grant are exempt. It may be nil.
	UserQuota func(app string, open, ofUser int) error
	// GuestQuota is like Quota for a guest. The guests at the same address hold ofAddress of those
	// connections, and the node has capacity connections for the app in all. It may be nil.
	GuestQuota func(app string, open, ofAddress, capacity int) error
	// Closed returns an error while the node refuses new clients, for example during a drain.
	// Operators are exempt. It may be nil.
	Closed func() error
	// Takes reports whether an app allows browser clients from an origin. If it is nil, all origins
	// are allowed.
	Takes func(app, origin string) bool
	// HTTP handles HTTP/3 requests. If it is nil, they get status 404.
	HTTP http.Handler
	// InFlight is the limit on a session's unacknowledged sends that the Welcome frame announces
	// (default wire.InFlight).
	InFlight int
	// Connections limits the node's client connections. By default it follows Memory, or else is 50,000.
	// Of this limit and of Sockets, an app may use 15/16 of what the other apps leave. PerUser limits
	// one user's connections (default 16); tokens with the act_as grant are exempt.
	Connections, PerUser int
	// Memory is the bytes of memory that the node may use, or 0 if that is unknown.
	Memory uint64
	// NearlyShort reports whether memory is almost so low that Closed refuses all apps. An app that
	// holds most of the sessions then gets no more. It must not block, and may be nil.
	NearlyShort func() bool
	// Sockets, if not 0, limits the TCP connections, each of which uses a file descriptor.
	Sockets int
	// PerAddress limits the unauthenticated connections of one IPv4 address or IPv6 /64 (default
	// a 32nd of the node's limit, from 8 to 256). Authenticated connections count per user instead,
	// because many users may share an address.
	PerAddress int
	// GuestsPerAddress limits the guest sessions of one address (default 256).
	GuestsPerAddress int
	// PerSecond limits the node's new sessions per second (default 2,000), and PerSecondFrom those
	// of one IPv4 address or IPv6 /64 (default 1,000). Rejected clients get a retry delay.
	// Operators are exempt.
	PerSecond, PerSecondFrom int
	// TokenLife is the maximum lifetime of an app's token, and of a session that is not refreshed
	// (default wire.TokenLife).
	TokenLife time.Duration
	// LongIssuerTokens reports whether an issuer's token may live up to IssuerTokenLife; nil = it may.
	LongIssuerTokens func() bool
	// OnProfileClaims is called when a session begins or is refreshed with a token that has a name
	// or picture claim. It must not block, and may be nil.
	OnProfileClaims func(Identity, ProfileClaims)
	// Now is the clock for token expiry (default time.Now).
	Now func() time.Time
	// Earliest, if set, is before Now while the node does not know which of the two is right.
	Earliest func() time.Time
	// UnknownSince, if set, returns when the node stopped if it cannot tell how long it was off, and
	// otherwise the zero time.
	UnknownSince func() time.Time
	Log          *slog.Logger
	// App looks up an app. If it is nil, apps are never deleted.
	App func(name string) (a App, ok bool)
	// OnToken, if set, receives the times of each verified token or resume token, possibly more than once.
	// issued is zero if the token has no iat. It must not block.
	OnToken func(app, user string, issued, expires time.Time)
	// Fingerprint returns the Identity.Signer for the secret of a key. It may be nil.
	Fingerprint func(secret []byte) string
	// AppSecrets, if set, replaces Secret for the resume tokens of an app. The first secret signs,
	// and all verify. GuestSecret, if set, replaces Secret for the IDs of guests.
	AppSecrets  func(app string) [][]byte
	GuestSecret func() []byte
	// AtSite, if set, reports whether the node belongs to a site; see SiteClockSkew.
	AtSite func() bool
	// CheckKeyUser returns unauthenticated unless a key with a Site is valid for a user. It may block.
	CheckKeyUser func(key Key, user string) error
	// SignedIn reports whether the device of a token with Claims.SignIn is still signed in. It may block.
	SignedIn func(app, user, signIn string) (bool, error)
	// WatchSignIn calls ended on another goroutine once that device is signed out. Neither it nor stop may block.
	WatchSignIn func(app, user, signIn string, ended func()) (stop func())
	// OnHomeClaim is like OnProfileClaims, for a token that has a home claim.
	OnHomeClaim func(id Identity, home string, issued time.Time)
}

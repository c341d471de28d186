package edge

import (
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/wire"
)

// Key signs and verifies the tokens of one app.
type Key struct {
	ID     string // goes into the token's header as kid
	App    string
	Secret []byte // for HMAC-SHA256; at least 32 bytes
	// Lacks holds the scopes that this key's tokens never get, whatever their claims.
	Lacks grant.Scope
	// OtherSecrets also verify the key's tokens. Mint does not use them.
	OtherSecrets [][]byte
	// Site is set in the key of a limited site; see Config.CheckKeyUser.
	Site string
}

// Claims are a token's user, permissions and expiry. The app comes from the signing Key.
type Claims struct {
	User string
	// ActAs is "*" if the bearer may act on behalf of any user of the app.
	ActAs string
	// Role is Operator if the bearer may inspect and administer the cluster.
	Role    string
	Expires time.Time
	// Rooms maps room IDs, or ID prefixes followed by *, to the bearer's scopes in those rooms. If
	// it is nil, the bearer has the key's scopes in all rooms.
	Rooms map[string][]string
	// Name and Picture, an https URL, are copied into the user's profile if they are not empty.
	Name, Picture string
	// Home, if not empty, makes a site or region the user's home.
	Home string
	// SignIn is the ID of the signed-in device for which a node has issued the token.
	SignIn string
	// SignedIn is when that sign-in was created, in Unix milliseconds, or 0 if that is unknown.
	SignedIn int64
	// ExternalSince is when the user became external, in Unix milliseconds, or 0. A node that has not learned
	// of that yet refuses the token, instead of taking the user for a full member.
	ExternalSince int64
	// Bot lets the bearer use a user ID that is reserved for a bot.
	Bot bool

	issued        *jwt.NumericDate // nil without an iat claim
	issuer        string           // the identity provider, or "" if an app key signed the token
	audience      []string
	audienceClaim string // where audience is from; "" = aud
	issuerKey     *issuerKey
}

// Operator is the role that may inspect and administer the cluster. It has effect only in tokens of
// Config.SystemApp.
const Operator = "operator"

// minSecret is the minimum size of a secret in bytes, which is the size of the hash.
const minSecret = 32

type jwtClaims struct {
	App      string              `json:"app"`
	ActAs    string              `json:"act_as,omitempty"`
	Role     string              `json:"role,omitempty"`
	Rooms    map[string][]string `json:"rooms,omitzero"`
	SignIn   string              `json:"starling_sign_in,omitempty"`
	SignedIn int64               `json:"starling_signed_in,omitempty"`
	External int64               `json:"starling_external,omitempty"`
	Bot      bool                `json:"starling_bot,omitzero"`
	jwt.RegisteredClaims
	profileClaims

	audienceClaim string // where Audience is from; "" = aud
	issuerKey     *issuerKey
}

// Mint returns a client token with the claims c: a JWT signed with k using HS256.
func Mint(k Key, c Claims) (string, error) { return MintAt(k, c, time.Now()) }

// MintAt is like [Mint], with the given issue time.
func MintAt(k Key, c Claims, issued time.Time) (string, error) {
	if len(k.Secret) < minSecret {
		return "", wire.Errorf(wire.CodeBadRequest, "the secret of key %q has %d bytes: must have at least %d", k.ID, len(k.Secret), minSecret)
	}
	if c.User == "" {
		return "", wire.Errorf(wire.CodeBadRequest, "a token requires a user")
	}
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, jwtClaims{
		App: k.App, ActAs: c.ActAs, Role: c.Role, Rooms: c.Rooms, SignIn: c.SignIn, SignedIn: c.SignedIn,
		External:         c.ExternalSince,
		Bot:              c.Bot,
		profileClaims:    profileClaims{optionalText(c.Name), optionalText(c.Picture), optionalText(c.Home)},
		RegisteredClaims: jwt.RegisteredClaims{Subject: c.User, IssuedAt: jwt.NewNumericDate(issued), ExpiresAt: jwt.NewNumericDate(c.Expires)},
	})
	t.Header["kid"] = k.ID
	return t.SignedString(k.Secret)
}

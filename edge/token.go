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
	Secret []byte // of HMAC-SHA256; at least 32 bytes
	// Lacks are the scopes that its tokens do not have, whatever they say.
	Lacks grant.Scope
}

// Claims are what a token says of its bearer, beside the app of its key.
type Claims struct {
	User string
	// ActAs is "*" if the bearer may speak for any user of the app.
	ActAs string
	// Role is "operator" if the bearer may ask about the mesh.
	Role    string
	Expires time.Time
	// Rooms are the scopes that the bearer has in rooms, by their ids or, with a * at the end,
	// how these begin; nil = those of the key in all rooms.
	Rooms map[string][]string
	// Name and Picture, an https URL, are copied into the user's profile if they are not empty.
	Name, Picture string

	issued        *jwt.NumericDate // nil = it does not say
	issuer        string           // whose token it was, "" if a key of the app has signed it
	audience      []string
	audienceClaim string // where audience is from; "" = aud
}

// Operator is the role that may ask about the mesh. Only tokens of the system
// app can carry it.
const Operator = "operator"

// minSecret is the least size of a secret in bytes: that of the hash.
const minSecret = 32

type jwtClaims struct {
	App   string              `json:"app"`
	ActAs string              `json:"act_as,omitempty"`
	Role  string              `json:"role,omitempty"`
	Rooms map[string][]string `json:"rooms,omitzero"`
	jwt.RegisteredClaims
	profileClaims

	audienceClaim string // where Audience is from; "" = aud
}

// Mint makes a token: a JWT signed with HS256.
func Mint(k Key, c Claims) (string, error) {
	if len(k.Secret) < minSecret {
		return "", wire.Errorf(wire.CodeBadRequest, "the secret of key %q has %d bytes: must have at least %d", k.ID, len(k.Secret), minSecret)
	}
	if c.User == "" {
		return "", wire.Errorf(wire.CodeBadRequest, "a token requires a user")
	}
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, jwtClaims{
		App: k.App, ActAs: c.ActAs, Role: c.Role, Rooms: c.Rooms, profileClaims: profileClaims{optionalText(c.Name), optionalText(c.Picture)},
		RegisteredClaims: jwt.RegisteredClaims{Subject: c.User, IssuedAt: jwt.NewNumericDate(time.Now()), ExpiresAt: jwt.NewNumericDate(c.Expires)},
	})
	t.Header["kid"] = k.ID
	return t.SignedString(k.Secret)
}

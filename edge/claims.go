package edge

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/wire"
)

// appClaims are the claims of a token that an app's key signed.
type appClaims struct {
	jwtClaims
	Sub userID `json:"sub"` // replaces Subject
}

// issuerClaims are the claims that are read from an issuer's token.
type issuerClaims struct {
	jwt.RegisteredClaims
	profileClaims
	Sub userID `json:"sub"` // replaces Subject
}

// userID is a sub claim. Backends often write a numeric database ID there, so an integer
// stands for its digits. It is never rounded, which could merge two users.
type userID string

var integer = regexp.MustCompile(`^-?[0-9]+$`)

// UnmarshalJSON implements json.Unmarshaler.
func (u *userID) UnmarshalJSON(text []byte) error {
	if integer.Match(text) {
		*u = userID(text)
		return nil
	}
	return json.Unmarshal(text, (*string)(u))
}

// lookup returns a function that gives the strings in a claim of token, once token is
// parsed into c.
func (c *issuerClaims) lookup(token string) func(name string) []string {
	var all map[string]json.RawMessage
	return func(name string) []string {
		if name == "aud" {
			return c.Audience
		}
		if all == nil {
			all = rawClaims(token)
		}
		var values jwt.ClaimStrings
		_ = json.Unmarshal(all[name], &values) // a missing claim, or one of another type, has no values
		return values
	}
}

// rawClaims returns the unverified claims of a token, or nil if it cannot be read.
func rawClaims(token string) (claims map[string]json.RawMessage) {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(payload)
	_ = json.Unmarshal(text, &claims)
	return claims
}

// errMalformed explains why a token could not be parsed. It names a claim that has the wrong type.
func errMalformed(token string, err error) error {
	const seconds, text = "a number of seconds since 1970", "a string"
	claims := rawClaims(token)
	for _, c := range []struct {
		name, want string
		into       any
	}{
		{"sub", "a string or an integer", new(userID)}, {"iss", text, new(string)}, {"jti", text, new(string)},
		{"aud", "a string or an array of strings", new(jwt.ClaimStrings)},
		{"exp", seconds, new(jwt.NumericDate)}, {"nbf", seconds, new(jwt.NumericDate)}, {"iat", seconds, new(jwt.NumericDate)},
		{"app", text, new(string)}, {"act_as", `the string "*"`, new(string)}, {"role", text, new(string)},
		{"rooms", `an object with an array of scopes for each room, such as {"lobby":["read"]}`, new(map[string][]string)},
	} {
		if value, ok := claims[c.name]; ok && json.Unmarshal(value, c.into) != nil {
			return wire.Errorf(wire.CodeUnauthenticated, "invalid %s claim %.40s: must be %s", c.name, value, c.want)
		}
	}
	if strings.Contains(err.Error(), "json: ") {
		return wire.Errorf(wire.CodeUnauthenticated, "the token is not a valid JWT: its header and its claims must be JSON objects")
	}
	return wire.Errorf(wire.CodeUnauthenticated, "the token is not a valid JWT: %.200v", err)
}

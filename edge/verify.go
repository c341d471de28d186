package edge

import (
	"crypto"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Issuer is an identity provider that signs in users of an app with tokens of its own.
type Issuer struct {
	App string
	// Key finds a public key of the issuer by its kid, nil if there is none. It does not
	// block: an error of it tells the client when to come again.
	Key func(kid string) (crypto.PublicKey, error)
	// KeyFor replaces Key if it is set. It returns only a key for the algorithm alg.
	KeyFor func(kid, alg string) (crypto.PublicKey, error)
	// AudienceClaim is the claim by which the issuer was found; "" = aud.
	AudienceClaim string
}

// IssuerTokenLife is the longest life of an issuer's token. Its sessions still end after
// Config.TokenLife unless they are refreshed.
const IssuerTokenLife = 30 * 24 * time.Hour

// errUnsigned is of a token that nobody has signed who is known here. Its bearer does not hear whether there
// is such a key, or such an app: who makes tokens up is not helped to make better ones. What a token
// says of itself they may hear.
var errUnsigned = errors.New("edge: the token is not signed by a known key")

var errNoToken = wire.Errorf(wire.CodeUnauthenticated, "missing token")

// verify finds out whose a token is. One that lives longer than Config.TokenLife, or
// IssuerTokenLife, is refused, because nothing else ends it. Every refusal is unauthenticated or
// token_expired, unless the client is to come again with the same token.
func (d *Door) verify(token string) (*caller, error) {
	if token == "" {
		return nil, errNoToken
	}
	c, key, err := d.prove(token)
	life := d.cfg.TokenLife
	// Without iat, a revocation cannot tell an old token from a new one.
	if c.Issuer != "" && c.IssuedAt != nil && (d.cfg.LongIssuerTokens == nil || d.cfg.LongIssuerTokens()) {
		life = max(life, IssuerTokenLife)
	}
	switch {
	case err != nil:
		return nil, err
	case d.outlives(c.ExpiresAt.Time, life):
		if c.IssuedAt != nil && c.IssuedAt.Sub(d.cfg.Now()) > wire.ClockSkew { // another node can tell
			return nil, wire.Errorf(wire.CodeUnavailable, "the token was issued at %v, which is in the future for node %s: check the clocks", c.IssuedAt.UTC(), d.cfg.Node)
		}
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the token expires at %s, more than %v from now: set an earlier exp, in seconds since 1970", moment(c.ExpiresAt.Time), life)
	case c.Subject == "":
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the token has no sub claim: set it to the user ID")
	case room.OfMesh(c.Subject):
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the user ID %q is reserved for the system", c.Subject)
	case (room.ID{App: c.Subject, Room: c.Subject}).Validate() != nil: // users are named as rooms are
		return nil, wire.Errorf(wire.CodeUnauthenticated, "invalid user ID %.20q…: must have at most %d bytes and no control characters", c.Subject, room.NameBytes)
	}
	return d.callerOf(c, key)
}

// outlives reports whether a token that expires at a time has more than life left.
func (d *Door) outlives(expires time.Time, life time.Duration) bool {
	return expires.Sub(d.cfg.Now()) > life+wire.ClockSkew
}

// prove returns the claims that count, and the key of the app if one has signed them. The
// algorithm alone says who may have signed, the app or an issuer: if a public key could
// be taken for a secret, everybody could sign with it (RFC 8725, 2.1).
func (d *Door) prove(token string) (c jwtClaims, key Key, err error) {
	switch alg := algorithm(token); {
	case alg == secretAlgorithm, alg == "":
		return d.ofApp(token)
	case slices.Contains(issuerAlgorithms, alg):
		c, err = d.ofIssuer(token, alg)
		return c, key, err
	default:
		return c, key, wire.Errorf(wire.CodeUnauthenticated, "unsupported token algorithm %.20q: use %s with an app key, or %s with an identity provider", alg, secretAlgorithm, strings.Join(issuerAlgorithms, ", "))
	}
}

// ofApp proves a token that a key of an app has signed.
func (d *Door) ofApp(token string) (c jwtClaims, key Key, err error) {
	kid := ""
	var parsed appClaims
	err = d.parse(token, &parsed, func(id string) (any, error) {
		var ok, ready bool
		kid = id
		key, ok, ready = d.key(parsed.App, kid)
		return key.Secret, known(ok, ready)
	}, secretAlgorithm)
	c = parsed.jwtClaims
	c.Subject = string(parsed.Sub)
	c.Issuer, c.Audience = "", nil // anything that the app likes
	switch {
	case err == errUnsigned:
		err = wire.Errorf(wire.CodeUnauthenticated, "invalid signature for key %.40q of app %.40q with %s: check kid and app, and use the secret as a raw string, not base64-decoded", kid, c.App, secretAlgorithm)
	case err == nil && key.App != c.App: // who has the key may know whose it is
		err = wire.Errorf(wire.CodeUnauthenticated, "the token is signed with a key of app %q, but its app claim is %.40q", key.App, c.App)
	}
	return c, key, err
}

// ofIssuer proves a token of an identity provider, whose keys are public. An issuer says who somebody is.
// Apart from the name and picture, nothing else that it says is read: it grants nothing.
func (d *Door) ofIssuer(token, alg string) (c jwtClaims, err error) {
	var i Issuer
	var parsed issuerClaims
	kid, claim := "", parsed.lookup(token)
	err = d.parse(token, &parsed, func(id string) (_ any, err error) {
		kid = id
		if i, err = d.issuer(parsed.Issuer, claim); err == errUnsigned {
			err = errNoIssuer(parsed.Issuer, claim)
		}
		if err != nil {
			return nil, err
		}
		return i.publicKey(kid, alg)
	}, issuerAlgorithms...)
	if err == errUnsigned {
		err = wire.Errorf(wire.CodeUnauthenticated, "invalid signature for key %.40q of the token's issuer", kid)
	}
	c = jwtClaims{App: i.App, RegisteredClaims: parsed.RegisteredClaims, profileClaims: parsed.profileClaims}
	c.Subject = string(parsed.Sub)
	if err == nil && i.AudienceClaim != "" {
		c.Audience, c.audienceClaim = claim(i.AudienceClaim), i.AudienceClaim
	}
	return c, err
}

func errNoIssuer(iss string, claim func(name string) []string) error {
	hint := ""
	if len(claim("aud")) == 0 && len(claim("client_id")) > 0 {
		hint = fmt.Sprintf(": to accept its client_id, put the issuer with --audience-claim client_id --audience %.100q", claim("client_id")[0])
	}
	return wire.Errorf(wire.CodeUnauthenticated, "no app accepts tokens with iss %.100q and aud %.100q%s", iss, strings.Join(claim("aud"), " "), hint)
}

// publicKey returns the key for a token's header, or an error for the client.
func (i Issuer) publicKey(kid, alg string) (key crypto.PublicKey, err error) {
	if i.KeyFor != nil {
		key, err = i.KeyFor(kid, alg)
	} else {
		key, err = i.Key(kid)
	}
	switch {
	case key != nil || err != nil:
		return key, err
	case kid == "":
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the token needs a kid header: its issuer has no key or several keys for %s", alg)
	}
	return nil, wire.Errorf(wire.CodeUnauthenticated, "the token's kid %.40q is not in its issuer's key set, or is not a key for %s", kid, alg)
}

// secretAlgorithm is that of the apps' own keys.
const secretAlgorithm = "HS256"

// issuerAlgorithms are those of identity providers.
var issuerAlgorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}

// algorithm returns the one that a token names, "" if it cannot be read.
func algorithm(token string) string {
	text, _, _ := strings.Cut(token, ".")
	b, _ := base64.RawURLEncoding.DecodeString(text)
	var header struct{ Alg string }
	_ = json.Unmarshal(b, &header)
	return header.Alg
}

// parse reads a token into c, and checks its time and its signature by the key that find
// returns. The error is one for the client, or errUnsigned.
func (d *Door) parse(token string, c jwt.Claims, find func(kid string) (any, error), algorithms ...string) error {
	now := d.cfg.Now()
	_, err := jwt.ParseWithClaims(token, c, func(t *jwt.Token) (any, error) {
		kid, _ := t.Header["kid"].(string)
		return find(kid)
	}, jwt.WithValidMethods(algorithms), jwt.WithExpirationRequired(), jwt.WithLeeway(wire.ClockSkew), jwt.WithTimeFunc(func() time.Time { return now }))
	switch {
	case err == nil:
		return nil
	case wire.Code(err) != "": // what find says
		return wire.AsError(err)
	case errors.Is(err, jwt.ErrTokenMalformed):
		return errMalformed(token, err)
	case errors.Is(err, jwt.ErrTokenExpired):
		until, _ := c.GetExpirationTime()
		return wire.Errorf(wire.CodeTokenExpired, "the token expired at %s, and the time is now %s: get a new token", moment(until.Time), moment(now))
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		from, _ := c.GetNotBefore()
		return wire.Errorf(wire.CodeUnauthenticated, "the token is not valid before %s, and the time is now %s: check nbf and the clocks", moment(from.Time), moment(now))
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return wire.Errorf(wire.CodeUnauthenticated, "the token has no exp claim: set it to the expiry time, in seconds since 1970")
	}
	d.cfg.Log.Debug("refused a token", "err", err)
	return errUnsigned
}

// moment is a time as people who make tokens can compare it.
func moment(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// secret finds a key of an app.
func (d *Door) secret(kid, app string) (Key, error) {
	key, ok, ready := d.key(app, kid)
	return key, known(ok && key.App == app, ready)
}

// key finds the key with an ID, and prefers that of app. The result may belong to another app.
func (d *Door) key(app, kid string) (key Key, ok, ready bool) {
	if d.cfg.KeyOf != nil {
		if key, ok = d.cfg.KeyOf(app, kid); ok {
			return key, true, true
		}
	}
	return d.cfg.Key(kid)
}

// issuer finds the issuer of a token by its iss and its audience.
func (d *Door) issuer(iss string, claim func(name string) []string) (i Issuer, _ error) {
	ok, ready := false, true
	switch {
	case d.cfg.IssuerByClaims != nil:
		i, ok, ready = d.cfg.IssuerByClaims(iss, claim)
	case d.cfg.Issuer != nil:
		i, ok, ready = d.cfg.Issuer(iss, claim("aud"))
	}
	if !ok && ready {
		d.cfg.Log.Debug("refused a token: no app accepts its issuer and audience", "iss", iss, "aud", claim("aud"))
	}
	return i, known(ok, ready)
}

func known(ok, ready bool) error {
	switch {
	case !ready:
		return errStarting()
	case !ok:
		return errUnsigned
	}
	return nil
}

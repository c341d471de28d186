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

	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Issuer is an identity provider that signs in users of an app with tokens of its own.
type Issuer struct {
	App string
	// Key returns the issuer's public key with the given ID, or nil if there is none. It must not
	// block. If the keys are not available yet, it returns an error that tells the client when to
	// retry.
	Key func(kid string) (crypto.PublicKey, error)
	// KeyFor replaces Key if it is set. It returns only a key for the algorithm alg.
	KeyFor func(kid, alg string) (crypto.PublicKey, error)
	// AudienceClaim is the claim by which the issuer was found; "" = aud.
	AudienceClaim string
	// KeySet is the URL of its keys. Its sessions end when that changes.
	KeySet string
	// Cached returns a key as last fetched, however long ago; fetched is false if the keys never
	// were. If Cached is nil, sessions outlast the withdrawal of their key.
	Cached func(kid, alg string) (key crypto.PublicKey, fetched bool)
}

// IssuerTokenLife is the maximum lifetime of a token from an external identity provider ([Issuer]).
// Sessions with such a token still end after Config.TokenLife unless they are refreshed.
const IssuerTokenLife = 30 * 24 * time.Hour

// errUnsigned means that no known key signed the token. Errors for the client may quote the token,
// but must not reveal whether its key or app exists, which would help a forger.
var errUnsigned = errors.New("edge: the token is not signed by a known key")

var errNoToken = wire.Errorf(wire.CodeUnauthenticated, "missing token")

// verify authenticates a token. It rejects a lifetime over Config.TokenLife, or IssuerTokenLife,
// because revocations are kept no longer. Every error is unauthenticated or token_expired, unless the
// client should retry with the same token.
func (d *Door) verify(token string) (*caller, error) {
	if token == "" {
		return nil, errNoToken
	}
	c, key, err := d.verifySignature(token)
	lifetime := d.cfg.TokenLife
	// Without iat, a revocation cannot tell an old token from a new one.
	if c.Issuer != "" && c.IssuedAt != nil && (d.cfg.LongIssuerTokens == nil || d.cfg.LongIssuerTokens()) {
		lifetime = max(lifetime, IssuerTokenLife)
	}
	switch {
	case err != nil:
		return nil, err
	case d.outlives(c.ExpiresAt.Time, lifetime):
		if c.IssuedAt != nil && c.IssuedAt.Sub(d.cfg.Now()) > d.clockSkew() { // this node's clock may be wrong
			return nil, wire.Errorf(wire.CodeUnavailable, "the token was issued at %v, which is in the future for node %s: check the clocks", c.IssuedAt.UTC(), d.cfg.Node)
		}
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the token expires at %s, more than %v from now: set an earlier exp, in seconds since 1970", formatTime(c.ExpiresAt.Time), lifetime)
	case c.Subject == "":
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the token has no sub claim: set it to the user ID")
	case room.OfMesh(c.Subject):
		return nil, wire.Errorf(wire.CodeUnauthenticated, "the user ID %q is reserved for the system", c.Subject)
	case (room.ID{App: c.Subject, Room: c.Subject}).Validate() != nil: // user IDs have the syntax of room IDs
		return nil, wire.Errorf(wire.CodeUnauthenticated, "invalid user ID %.20q…: must have at most %d bytes and no control characters", c.Subject, room.NameBytes)
	}
	if c.IssuedAt != nil {
		d.noteIssued(c.IssuedAt.Time)
	}
	return d.callerOf(c, key)
}

// outlives reports whether a token that expires at a time has more than lifetime left.
func (d *Door) outlives(expires time.Time, lifetime time.Duration) bool {
	return expires.Sub(d.cfg.Now()) > lifetime+d.clockSkew()
}

// verifySignature returns a token's verified claims, and the app key if one signed it. The
// algorithm alone selects between app keys and issuers: if a public key could be used as an HMAC
// secret, anyone could sign with it (RFC 8725, 2.1).
func (d *Door) verifySignature(token string) (c jwtClaims, key Key, err error) {
	switch alg := algorithm(token); {
	case alg == secretAlgorithm, alg == "":
		return d.verifyAppToken(token)
	case slices.Contains(issuerAlgorithms, alg):
		c, err = d.verifyIssuerToken(token, alg)
		return c, key, err
	default:
		return c, key, wire.Errorf(wire.CodeUnauthenticated, "unsupported token algorithm %.20q: use %s with an app key, or %s with an identity provider", alg, secretAlgorithm, strings.Join(issuerAlgorithms, ", "))
	}
}

// verifyAppToken verifies a token signed with an app key.
func (d *Door) verifyAppToken(token string) (c jwtClaims, key Key, err error) {
	kid := ""
	var parsed appClaims
	err = d.parse(token, &parsed, func(id string) (any, error) {
		var ok, ready bool
		kid = id
		key, ok, ready = d.key(parsed.App, kid)
		key = key.forToken(token, func(k Key) []byte { return k.Secret })
		return key.Secret, lookupError(ok, ready)
	}, secretAlgorithm)
	c = parsed.jwtClaims
	c.Subject = string(parsed.Sub)
	c.Issuer, c.Audience = "", nil // the app may set these freely
	switch {
	case err == errUnsigned:
		err = wire.Errorf(wire.CodeUnauthenticated, "invalid signature for key %.40q of app %.40q with %s: check kid and app, and use the secret as a raw string, not base64-decoded", kid, c.App, secretAlgorithm)
	case err == nil && key.App != c.App: // the key's holder may learn its app
		err = wire.Errorf(wire.CodeUnauthenticated, "the token is signed with a key of app %q, but its app claim is %.40q", key.App, c.App)
	}
	return c, key, err
}

// verifyIssuerToken verifies an identity provider's token with a public key. The token supplies
// only the user, name and picture, and cannot grant permissions.
func (d *Door) verifyIssuerToken(token, alg string) (c jwtClaims, err error) {
	var i Issuer
	var key crypto.PublicKey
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
		key, err = i.publicKey(kid, alg)
		return key, err
	}, issuerAlgorithms...)
	if err == errUnsigned {
		err = wire.Errorf(wire.CodeUnauthenticated, "invalid signature for key %.40q of the token's issuer", kid)
	}
	c = jwtClaims{App: i.App, RegisteredClaims: parsed.RegisteredClaims, profileClaims: parsed.profileClaims}
	c.Subject = string(parsed.Sub)
	if err == nil {
		c.issuerKey = &issuerKey{Set: i.KeySet, ID: kid, Algorithm: alg, Hash: hashPublicKey(key)}
	}
	if err == nil && i.AudienceClaim != "" {
		c.Audience, c.audienceClaim = claim(i.AudienceClaim), i.AudienceClaim
	}
	return c, err
}

// errNoIssuer depends only on the token, so it does not reveal which issuers exist.
func errNoIssuer(iss string, claim func(name string) []string) error {
	flags := shellcmd.Flags{"--audience-claim", "CLAIM", "--audience", "VALUE"}
	if aud := claim("aud"); len(aud) > 0 {
		flags = shellcmd.Flags{"--audience", fmt.Sprintf("%.100s", aud[0])}
	} else if id := claim("client_id"); len(id) > 0 {
		flags = shellcmd.Flags{"--audience-claim", "client_id", "--audience", fmt.Sprintf("%.100s", id[0])}
	}
	return wire.Errorf(wire.CodeUnauthenticated,
		"no app accepts tokens with iss %.100q and aud %.100q: if they are meant for the chat, an operator can run %s",
		iss, strings.Join(claim("aud"), " "), shellcmd.Format("edge-node apps issuers put APP ISSUER KEYSET %s", flags))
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

// secretAlgorithm is the signature algorithm of app keys.
const secretAlgorithm = "HS256"

// issuerAlgorithms are the signature algorithms accepted from identity providers.
var issuerAlgorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}

// algorithm returns a token's alg header, or "" if it cannot be read.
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
	}, jwt.WithValidMethods(algorithms), jwt.WithExpirationRequired(), jwt.WithLeeway(d.clockSkew()), jwt.WithTimeFunc(func() time.Time { return now }))
	switch {
	case err == nil:
		return nil
	case wire.Code(err) != "": // an error from find
		return wire.AsError(err)
	case errors.Is(err, jwt.ErrTokenMalformed):
		return errMalformed(token, err)
	case errors.Is(err, jwt.ErrTokenExpired):
		until, _ := c.GetExpirationTime()
		if d.mayBeValid(until.Time, now) {
			return wire.Errorf(wire.CodeUnavailable, "node %s cannot check the token, because its clock has jumped to %s: retry, or use another node", d.cfg.Node, formatTime(now))
		}
		return wire.Errorf(wire.CodeTokenExpired, "the token expired at %s, and the time is now %s: get a new token", formatTime(until.Time), formatTime(now))
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		from, _ := c.GetNotBefore()
		return wire.Errorf(wire.CodeUnauthenticated, "the token is not valid before %s, and the time is now %s: check nbf and the clocks", formatTime(from.Time), formatTime(now))
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return wire.Errorf(wire.CodeUnauthenticated, "the token has no exp claim: set it to the expiry time, in seconds since 1970")
	}
	d.cfg.Log.Debug("refused a token", "err", err)
	return errUnsigned
}

// formatTime formats a time for error messages.
func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// secret finds a key of an app.
func (d *Door) secret(kid, app string) (Key, error) {
	key, ok, ready := d.key(app, kid)
	return key, lookupError(ok && key.App == app, ready)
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
	return i, lookupError(ok, ready)
}

func lookupError(ok, ready bool) error {
	switch {
	case !ready:
		return errStarting()
	case !ok:
		return errUnsigned
	}
	return nil
}

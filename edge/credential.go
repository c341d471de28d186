package edge

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/wire"
)

// App holds the properties of an app to which its sessions are bound.
type App struct {
	// ID tells the app from earlier and later apps of the same name.
	ID string
	// Devices is the limit on a user's devices; "" = none. A session claims its device slot when it
	// begins, so users' sessions end when the app gets another limit.
	Devices string
	// IgnoreIssuerHomes disregards the home claim in the tokens of issuers.
	IgnoreIssuerHomes bool
}

// A Credential is the verified authority of a caller that has no session, such as an HTTP request.
type Credential struct {
	Identity Identity
	// Until is when the credential expires; zero = never.
	Until time.Time

	door  *Door
	apps  []string // whose changes can invalidate it
	check func() error

	signIn    string       // Claims.SignIn
	signedOut *atomic.Bool // set by a watch; nil without a token
}

// Vouch returns a credential for an identity that the node has verified without a token. It lasts
// as long as the identity's app, and until check returns an error. check may be nil. It is called
// after changes to that app and to Config.SystemApp, and must not block.
func (d *Door) Vouch(id Identity, check func() error) *Credential {
	app, _ := d.app(id.App)
	id, _ = d.withChannels(id, 0) // the check repeats an error
	c := &Credential{Identity: id, door: d, apps: []string{id.App}, check: func() error {
		if err := cmp.Or(d.checkApp(id.App, app), d.checkSuspended(id), d.checkChannels(id)); err != nil || check == nil {
			return err
		}
		return check()
	}}
	if check != nil {
		c.apps = append(c.apps, d.cfg.SystemApp)
	}
	return c
}

// Err returns an error if the credential has expired or has been revoked.
func (c *Credential) Err() error {
	if !c.Until.IsZero() && !time.Now().Before(c.Until) {
		return errTokenExpired
	}
	if c.signIn != "" && c.signedOut.Load() {
		return errSignedOut
	}
	return c.check()
}

// Watch returns the error of Err, if any. Otherwise it arranges for end to be called once when the
// credential is revoked; see [Door.Recheck]. end must not block, and may still be called
// while or after stop runs.
func (c *Credential) Watch(end func(error)) (stop func(), err error) {
	w := &watch{apps: c.apps, check: c.Err, end: func(err error) {
		if err == errSignedOut {
			c.signedOut.Store(true)
		}
		end(err)
	}}
	if err := c.door.watches.add(w); err != nil {
		return nil, err
	}
	if c.signIn != "" {
		c.door.watchSignIn(w, c.Identity, c.signIn)
	}
	return func() { c.door.watches.remove(w) }, nil
}

// errRevoked returns the error that ends a session or a call. Its code makes a client fetch a new
// token and reconnect, and the response to that attempt says whether the refusal is final.
func errRevoked(reason string) error {
	return wire.Errorf(wire.CodeTokenExpired, "%s; reconnect with a new token", reason)
}

var (
	errTokenExpired  = errRevoked("the token has expired")
	errAppDeleted    = errRevoked("the app was deleted or replaced")
	errKeyChanged    = errRevoked("the token's key was deleted or changed")
	errIssuerChanged = errRevoked("the token's issuer or its key was deleted or changed")
	errNoGuests      = errRevoked("the app no longer accepts guests")
	errOriginRemoved = errRevoked("the app no longer allows this page's origin")
	errDeviceLimit   = errRevoked("the app has a new device limit")
)

func (d *Door) app(name string) (App, bool) {
	if d.cfg.App == nil {
		return App{}, true
	}
	return d.cfg.App(name)
}

// checkApp returns an error unless the app with a name is still the same app.
func (d *Door) checkApp(name string, was App) error {
	if now, ok := d.app(name); !ok || now.ID != was.ID {
		return errAppDeleted
	}
	return nil
}

// checkCaller returns an error if c would not be authenticated now, or with other permissions. It
// verifies no signature: it checks that the key that did is still in place.
func (d *Door) checkCaller(c *caller) error {
	if err := cmp.Or(d.checkApp(c.App, c.app), d.checkSuspended(c.Identity), d.checkPerson(c.Identity, c.claims)); err != nil {
		return err
	}
	switch {
	case c.Guest:
		if d.checkGuestsAllowed(c.App) != nil {
			return errNoGuests
		}
	case c.claims.issuer != "":
		if d.checkIssuer(c.App, &c.claims) != nil {
			return errIssuerChanged
		}
	default:
		if k, err := d.secret(c.key.ID, c.App); err != nil || k.Lacks != c.key.Lacks || !k.has(c.key.Secret) {
			return errKeyChanged
		}
	}
	if d.checkRevoked(c.App, c.User, c.claims.issued, c.claims.SignedIn, c.claims.Expires) != nil {
		return errDisconnected
	}
	return d.checkChannels(c.Identity)
}

// checkSession is checkCaller with the rules that apply only to sessions.
func (d *Door) checkSession(c *caller) error {
	if err := d.checkCaller(c); err != nil {
		return err
	}
	if d.TakesPage(c.App, c.origin) != nil {
		return errOriginRemoved
	}
	if now, _ := d.app(c.App); now.Devices != "" && now.Devices != c.app.Devices && !c.ActAs && !c.Operator && !c.Guest {
		return errDeviceLimit
	}
	return nil
}

// checkIssuer returns an error unless the app still accepts the issuer and the audience of verified
// claims, and the issuer is not known to have withdrawn the key that signed them.
func (d *Door) checkIssuer(app string, c *Claims) error {
	i, err := d.issuer(c.issuer, func(name string) []string {
		if name != cmp.Or(c.audienceClaim, "aud") {
			return nil
		}
		return c.audience
	})
	if err != nil || i.App != app {
		return cmp.Or(err, errUnsigned)
	}
	k := c.issuerKey
	switch {
	case k == nil || i.Cached == nil: // k is nil after the resume token of an older release
		return nil
	case k.Set != i.KeySet:
		return errUnsigned
	}
	return i.checkKey(k)
}

// has reports whether secret is one of the key's.
func (k Key) has(secret []byte) bool {
	is := func(s []byte) bool { return bytes.Equal(s, secret) }
	return is(k.Secret) || slices.ContainsFunc(k.OtherSecrets, is)
}

// forToken returns k with the only one of its secrets that can have signed token. hmacKey derives
// the signing key.
func (k Key) forToken(token string, hmacKey func(Key) []byte) Key {
	others := k.OtherSecrets
	k.OtherSecrets = nil
	for _, secret := range others {
		other := k
		if other.Secret = secret; signedWith(token, hmacKey(other)) {
			return other
		}
	}
	return k
}

func signedWith(token string, key []byte) bool {
	dot := strings.LastIndexByte(token, '.') // the parser has found three parts
	signature, _ := base64.RawURLEncoding.DecodeString(token[dot+1:])
	return jwt.SigningMethodHS256.Verify(token[:dot], signature, key) == nil
}

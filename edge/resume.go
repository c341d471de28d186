package edge

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/usage/guestid"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A caller is a client that was admitted with a token, with a resume token or as a guest.
type caller struct {
	Identity
	claims  Claims
	key     Key    // that signed its token; zero if an issuer did
	app     App    // when it was admitted
	origin  string // of its page; "" if it is not a browser
	device  string
	session string

	failover *Failover
}

// until is when the caller's session ends.
func (c *caller) until() time.Time {
	return c.claims.Expires.Add(wire.ClockSkew) // the same leeway as in parse
}

// until returns the session's end on the monotonic clock, which wall clock changes do not affect.
func (d *Door) until(c *caller) time.Time {
	return time.Now().Add(c.until().Sub(d.cfg.Now()) + d.clockSkew() - wire.ClockSkew)
}

// resumeClaims are the claims of a resume token: the session's identity and permissions.
type resumeClaims struct {
	jwtClaims
	Device  string `json:"device,omitempty"`
	Guest   bool   `json:"guest,omitzero"`
	Session string `json:"session"`
	// AudienceClaim is the claim of the issuer's token whose values are in aud.
	AudienceClaim string `json:"aud_claim,omitempty"`
	// IssuerKey verified the issuer's token.
	IssuerKey *issuerKey `json:"iss_key,omitempty"`
	AppID     string     `json:"app_id,omitempty"`
	// Node and Region are where the client returns to after a failover.
	Node   string `json:"node,omitempty"`
	Region string `json:"region,omitempty"`
}

// resumeBytes limits a resume token's size. A session whose token would be longer gets none.
const resumeBytes = 4 << 10

// authenticate identifies the sender of a Hello. A resume token takes precedence over a token.
func (d *Door) authenticate(h *wire.Hello, from netip.Prefix) (*caller, error) {
	if len(h.GetDevice()) > room.NameBytes {
		return nil, wire.Errorf(wire.CodeBadRequest, "the device name exceeds the limit of %d bytes", room.NameBytes)
	}
	if h.GetResume() != "" {
		return d.resumed(h)
	}
	c, err := d.verify(h.GetToken())
	if h.GetToken() == "" && h.GetApp() != "" {
		c, err = d.guest(h.App, from)
	}
	if err != nil {
		return nil, err
	}
	c.device, c.session = h.GetDevice(), rand.Text()
	return c, nil
}

// guest admits an anonymous client of an app, under a new user ID.
func (d *Door) guest(app string, from netip.Prefix) (*caller, error) {
	if err := d.checkGuestsAllowed(app); err != nil {
		return nil, err
	}
	now, secret := d.cfg.Now(), d.cfg.Secret
	if d.cfg.GuestSecret != nil {
		secret = d.cfg.GuestSecret()
	}
	claims := Claims{User: guestid.New(secret).NewID(app, from), Expires: now.Add(d.cfg.TokenLife), issued: jwt.NewNumericDate(now)}
	c := &caller{Identity: d.identity(claims, "", Key{}, app), claims: claims}
	c.Guest = true
	c.app, _ = d.app(app)
	return c, nil
}

// checkGuestsAllowed returns the same error for an app without guests as for an unknown app.
func (d *Door) checkGuestsAllowed(app string) error {
	if d.cfg.Guests == nil {
		return errNoToken
	}
	switch ok, ready := d.cfg.Guests(app); {
	case !ready:
		return errStarting()
	case !ok:
		return errNoToken
	}
	return nil
}

// resumed verifies a resume token. Unless the node is starting or fetching a key set, every failure
// is unauthenticated, so that the client falls back to its token.
func (d *Door) resumed(h *wire.Hello) (*caller, error) {
	var c resumeClaims
	var key Key
	err := errUnsigned
	if len(h.Resume) <= resumeBytes && d.resumes() {
		err = d.parse(h.Resume, &c, func(kid string) (_ any, err error) {
			if c.Guest {
				err = d.checkGuestsAllowed(c.App)
			} else if c.Issuer == "" {
				key, err = d.secret(kid, c.App)
			}
			var signing []byte
			key, signing = d.resumeSigner(h.Resume, c.App, key)
			return signing, err
		}, secretAlgorithm)
	}
	if err == nil && c.Issuer != "" {
		err = d.checkIssuer(c.App, &Claims{issuer: c.Issuer, audience: c.Audience, audienceClaim: c.AudienceClaim, issuerKey: c.IssuerKey})
	}
	switch {
	case wire.Code(err) == wire.CodeOverloaded:
		return nil, err
	case err != nil || c.Device != h.Device || c.Subject == "" || c.Session == "":
		return nil, errNotResumed
	}
	c.audienceClaim, c.issuerKey = c.AudienceClaim, c.IssuerKey
	is, err := d.callerOf(c.jwtClaims, key)
	if code := wire.Code(err); c.Guest && (code == wire.CodeUnavailable || code == wire.CodeForbidden) { // a new session would have another user ID
		return nil, err
	}
	if err != nil || is.app.ID != c.AppID {
		return nil, errNotResumed
	}
	is.device, is.session, is.Guest = c.Device, c.Session, c.Guest
	is.failover = d.failoverOf(&c)
	return is, nil
}

var errNotResumed = wire.Errorf(wire.CodeUnauthenticated, "the session cannot be resumed on this node")

// callerOf builds a caller from verified claims.
func (d *Door) callerOf(c jwtClaims, k Key) (*caller, error) {
	if err := d.checkRevoked(c.App, c.Subject, c.IssuedAt, c.SignedIn, c.ExpiresAt.Time); err != nil {
		return nil, err
	}
	if err := d.checkUnknownTime(c); err != nil {
		return nil, err
	}
	if err := d.checkKeyUser(k, c.Subject); err != nil {
		return nil, err
	}
	if k.Site != "" { // a site cannot give its user another home
		c.Home = ""
	}
	if d.outlives(c.ExpiresAt.Time, d.cfg.TokenLife) { // only an issuer's token can
		c.ExpiresAt = jwt.NewNumericDate(d.cfg.Now().Add(d.cfg.TokenLife))
	}
	rooms, err := grant.RoomsOf(c.Rooms)
	if err != nil {
		return nil, wire.Errorf(wire.CodeUnauthenticated, "%v", err)
	}
	claims := Claims{User: c.Subject, ActAs: c.ActAs, Role: c.Role, Rooms: c.Rooms, SignIn: c.SignIn, SignedIn: c.SignedIn, Expires: c.ExpiresAt.Time, issued: c.IssuedAt, issuer: c.Issuer, audience: c.Audience, audienceClaim: c.audienceClaim}
	claims.Name, claims.Picture, claims.Home, claims.issuerKey = string(c.Name), string(c.Picture), string(c.Home), c.issuerKey
	app, _ := d.app(c.App)
	id := d.identity(claims, rooms, k, c.App)
	if err := d.checkSuspended(id); err != nil {
		return nil, err
	}
	if err := d.checkSignIn(c); err != nil {
		return nil, err
	}
	claims.ExternalSince, claims.Bot = c.External, c.Bot && k.Site == ""
	if err := d.admitPerson(id, claims); err != nil {
		return nil, err
	}
	id, err = d.withChannels(id, c.External)
	if err != nil {
		return nil, err
	}
	return &caller{Identity: id, claims: claims, key: k, app: app}, nil
}

// resumeToken returns a token with which c can resume on any node until its own token expires. The
// signing key derives from both the cluster secret and the app's key. Neither alone can forge it,
// and removing the app's key invalidates it. For an issuer's users the cluster secret signs alone,
// and removing the issuer or its key invalidates it.
func (d *Door) resumeToken(c *caller) string {
	if !d.resumes() {
		return ""
	}
	node, region := d.returnsTo(c)
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, resumeClaims{
		jwtClaims: jwtClaims{
			App: c.App, ActAs: c.claims.ActAs, Role: c.claims.Role, Rooms: c.claims.Rooms, SignIn: c.claims.SignIn, SignedIn: c.claims.SignedIn,
			External: c.claims.ExternalSince, Bot: c.claims.Bot,
			RegisteredClaims: jwt.RegisteredClaims{
				Issuer: c.claims.issuer, Audience: c.claims.audience, Subject: c.User,
				IssuedAt: c.claims.issued, ExpiresAt: jwt.NewNumericDate(c.claims.Expires),
			},
		},
		Device: c.device, Session: c.session, Guest: c.Guest, AudienceClaim: c.claims.audienceClaim, IssuerKey: c.claims.issuerKey, AppID: c.app.ID,
		Node: node, Region: region,
	})
	t.Header["typ"], t.Header["kid"] = "resume", c.key.ID
	signed, err := t.SignedString(resumeKey(d.resumeSecrets(c.App)[0], c.key))
	if err != nil || len(signed) > resumeBytes {
		return ""
	}
	return signed
}

func (d *Door) resumes() bool { return d.cfg.AppSecrets != nil || len(d.cfg.Secret) > 0 }

func (d *Door) resumeSecrets(app string) [][]byte {
	if d.cfg.AppSecrets == nil {
		return [][]byte{d.cfg.Secret}
	}
	return d.cfg.AppSecrets(app)
}

// resumeSigner returns the only secret of k, and the only signing key, that can have signed token.
func (d *Door) resumeSigner(token, app string, k Key) (signer Key, signing []byte) {
	secrets := d.resumeSecrets(app)
	for i, secret := range secrets {
		signer = k.forToken(token, func(k Key) []byte { return resumeKey(secret, k) })
		if signing = resumeKey(secret, signer); i < len(secrets)-1 && signedWith(token, signing) {
			break
		}
	}
	return signer, signing
}

func resumeKey(cluster []byte, k Key) []byte {
	key, err := hkdf.Key(sha256.New, append(cluster[:len(cluster):len(cluster)], k.Secret...), nil, "starling resume "+k.ID, 32)
	if err != nil {
		panic(err) // only for a length that SHA-256 cannot give
	}
	return key
}

package console

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// session is the content of a signed cookie. Nodes store nothing about it.
type session = peerop.ConsoleSession

const (
	cookieName = "__Secure-starling-console"
	// sessionLifetime ends a session however often it is used. Package access keeps revocations as long.
	sessionLifetime = 12 * time.Hour
	// renewInterval is the age at which a request replaces the cookie.
	renewInterval = time.Minute
	// maxSignInBytes limits the body of a sign-in request.
	maxSignInBytes = 4 << 10
	// maxKeys limits the keys of an app to which a session is bound, so that the cookie stays small.
	maxKeys = 64
)

var errNoSession = wire.Errorf(wire.CodeUnauthenticated, "not signed in, or the session has ended: get a sign-in link with edge-node console")

// userOf is the user as whom a person appears in logs and rooms.
func userOf(name string) string { return peerop.ConsoleUserPrefix + name }

// sessionUser is the user whose revocation ends a single session.
func sessionUser(s session) string { return "console-session:" + s.ID }

// sign returns a payload with its signature. key is mixed into the cluster's secret.
func (c *Console) sign(key string, payload []byte) string {
	return base64.RawURLEncoding.EncodeToString(payload) + "." + base64.RawURLEncoding.EncodeToString(c.mac(key, payload)[:16])
}

func (c *Console) verify(key, signed string) bool {
	return hmac.Equal([]byte(c.sign(key, payloadOf(signed))), []byte(signed))
}

// payloadOf returns the unverified payload of a signed value.
func payloadOf(signed string) []byte {
	encoded, _, _ := strings.Cut(signed, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(encoded) // the signature reveals damage
	return payload
}

func (c *Console) mac(key string, payload []byte) []byte {
	h := hmac.New(sha256.New, c.cfg.Secret)
	fmt.Fprintf(h, "starling console %q %s", key, payload)
	return h.Sum(nil)
}

func (c *Console) fingerprint(key directory.Key) uint32 {
	return binary.BigEndian.Uint32(c.mac("key", key.Secret))
}

// keyOf returns the key that signs a session: the secrets of its operator keys. So the initial
// secret, which does not rotate, is not enough to forge one. Any operator key can have created
// the link, so ok is false once any of them is deleted.
func (c *Console) keyOf(s session) (key string, ok bool) {
	system, _ := c.cfg.Cluster.State().App(directory.SystemApp)
	secrets := map[uint32][]byte{}
	for _, k := range system.Keys {
		secrets[c.fingerprint(k)] = k.Secret
	}
	key = "session"
	for _, fingerprint := range s.OperatorKeys {
		if secrets[fingerprint] == nil {
			return "", false
		}
		key += string(secrets[fingerprint])
	}
	return key, len(s.OperatorKeys) > 0
}

// keysOf returns fingerprints of an app's keys.
func (c *Console) keysOf(name string) []uint32 {
	app, _ := c.cfg.Cluster.State().App(name)
	var fingerprints []uint32
	for _, key := range app.Keys {
		fingerprints = append(fingerprints, c.fingerprint(key))
	}
	return fingerprints
}

// valid reports whether a session has neither expired nor been revoked.
func (c *Console) valid(s session) bool {
	now, created := c.cfg.Cluster.Clock.Latest(), time.UnixMilli(s.Created)
	if now.Sub(created) > lifetimeOf(s) || now.Sub(time.UnixMilli(s.Renewed)) > c.cfg.IdleTimeout {
		return false
	}
	if !c.cfg.Revoked(directory.SystemApp, userOf(s.Name)).Before(created) || !c.cfg.Revoked(directory.SystemApp, sessionUser(s)).IsZero() {
		return false
	}
	if _, ok := c.keyOf(s); !ok || s.Login != "" && s.Login != c.cfg.SSO.SettingsID(directory.SystemApp) {
		return false
	}
	if app, _ := c.cfg.Cluster.State().App(s.App); app.ID != s.AppID {
		return false
	}
	// Below feature level 3, a later app of the same name differs only in its keys.
	return s.App == "" || slices.ContainsFunc(c.keysOf(s.App), func(key uint32) bool { return slices.Contains(s.AppKeys, key) })
}

// decode returns the session of a cookie's value.
func (c *Console) decode(cookie string) (s session, err error) {
	if c.cfg.Cluster.State().Version() == 0 {
		return s, wire.Errorf(wire.CodeUnavailable, "this node is still starting")
	}
	if json.Unmarshal(payloadOf(cookie), &s) != nil || len(s.OperatorKeys) > maxKeys {
		return session{}, errNoSession
	}
	if key, ok := c.keyOf(s); !ok || !c.verify(key, cookie) || !c.valid(s) {
		return session{}, errNoSession
	}
	return s, nil
}

func (c *Console) encode(s session) string {
	payload, _ := json.Marshal(s) // only strings and numbers
	key, _ := c.keyOf(s)          // decode refuses a session whose keys are gone
	return c.sign(key, payload)
}

func setCookie(w http.ResponseWriter, value string, maxAge int) {
	http.SetCookie(w, &http.Cookie{Name: cookieName, Value: value, MaxAge: maxAge, Path: Path, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

// authenticate returns the session of a request, and renews its cookie.
func (c *Console) authenticate(w http.ResponseWriter, r *http.Request) (session, error) {
	cookie, err := r.Cookie(cookieName)
	if err != nil {
		return session{}, errNoSession
	}
	s, err := c.decode(cookie.Value)
	if now := c.cfg.Cluster.Clock.Latest(); err == nil && now.Sub(time.UnixMilli(s.Renewed)) > renewInterval {
		s.Renewed = now.UnixMilli()
		setCookie(w, c.encode(s), 0)
	}
	return s, err
}

func (c *Console) signIn(w http.ResponseWriter, r *http.Request) error {
	var request struct{ Code string }
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInBytes)).Decode(&request); err != nil {
		return readError(err)
	}
	s, err := c.redeem(r.Context(), request.Code)
	if err != nil {
		return err
	}
	if !c.begin(w, r, s) {
		return errInvalidLink
	}
	describe(w, s)
	return nil
}

// begin gives the browser the cookie of a new session, and reports whether that is valid.
func (c *Console) begin(w http.ResponseWriter, r *http.Request, s session) bool {
	s.OperatorKeys, s.AppKeys = s.OperatorKeys[:min(len(s.OperatorKeys), maxKeys)], s.AppKeys[:min(len(s.AppKeys), maxKeys)]
	if s.Renewed = c.cfg.Cluster.Clock.Latest().UnixMilli(); !c.valid(s) {
		return false
	}
	c.cfg.Registry.Audit(userOf(s.Name), "console sign-in", nil, r.RemoteAddr, s.App, s.Role)
	setCookie(w, c.encode(s), 0)
	return true
}

func (c *Console) showSession(w http.ResponseWriter, r *http.Request) error {
	s, err := c.authenticate(w, r)
	if err == nil {
		describe(w, s)
	}
	return err
}

// describe writes a session for the page. The key role holds its reach, and access its role.
func describe(w http.ResponseWriter, s session) {
	role := "app"
	if s.App == "" {
		role = "operator"
	}
	expires := time.UnixMilli(s.Created).Add(lifetimeOf(s)).UTC().Format(time.RFC3339)
	writeJSON(w, http.StatusOK, map[string]any{"name": s.Name, "role": role, "app": s.App, "expires": expires, "access": roleOf(s), "methods": roleMethods[s.Role]})
}

// signOut removes the cookie and revokes its session, so that a copy is useless too.
func (c *Console) signOut(w http.ResponseWriter, r *http.Request) error {
	s, err := c.authenticate(w, r)
	w.Header().Del("Set-Cookie")
	setCookie(w, "", -1)
	if err == nil {
		if err := c.revoke(r.Context(), userOf(s.Name), sessionUser(s)); err != nil {
			return err
		}
	}
	writeJSON(w, http.StatusOK, struct{}{})
	return nil
}

// revokeName handles admin.ConsoleRevoke.
func (c *Console) revokeName(ctx context.Context, p relay.Peer, a admin.ConsoleRevokeArgs) (struct{}, error) {
	if err := checkName(a.Name); err != nil {
		return struct{}{}, err
	}
	return struct{}{}, c.revoke(ctx, p.User, userOf(a.Name))
}

// revoke records a revocation in the system app, which tenants cannot change.
func (c *Console) revoke(ctx context.Context, by, user string) error {
	operator := c.cfg.Registry.As(relay.Peer{App: directory.SystemApp, User: by, Operator: true})
	_, err := admin.DisconnectUser.Call(ctx, operator, admin.ConnectionsArgs{User: user})
	return err
}

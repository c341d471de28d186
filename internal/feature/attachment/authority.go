package attachment

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sendCheckTimeout limits the wait for a room's leader when the right to use a URL is checked.
const sendCheckTimeout = 900 * time.Millisecond

// uplinkRecheckInterval is how often a running transfer checks that right across an uplink. The context
// of its request has the time of the last check under roomCheckKey.
const uplinkRecheckInterval = 30 * time.Second

type roomCheckKey struct{}

// urlGrant is the authority under which a URL was issued. The URL carries it encrypted, because
// users pass download links on.
type urlGrant struct {
	User    string `json:"u"`
	Backend bool   `json:"b,omitzero"`
	Guest   bool   `json:"g,omitzero"`
	// Revoked is the user's latest revocation before the URL, in Unix milliseconds.
	Revoked int64 `json:"r,omitzero"`
	// Signer identifies the key of the user's token. Without one, Issuers identifies all of the
	// app's identity providers, since a session does not say which of them admitted it.
	Signer  string   `json:"s,omitzero"`
	Issuers []string `json:"i,omitempty"`
	// IssuerKey identifies the provider's key that signed the user's token.
	IssuerKey string `json:"k,omitzero"`
	// SignIn identifies the device that had the user's token.
	SignIn string `json:"d,omitzero"`
	// Exempt means that the upload passes whatever the quotas say; see Service.mayExceedQuota.
	Exempt bool `json:"x,omitzero"`
}

// grantCipher encrypts a urlGrant. Its steps fail only for other key sizes.
func grantCipher(secret []byte) cipher.AEAD {
	key, _ := hkdf.Key(sha256.New, secret, nil, "starling file grants", 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// appID is files.Config.AppID.
func (s *Service) appID(name string) string {
	app, _ := s.cfg.Cluster.State().App(name)
	return app.ID
}

// grantOf returns the files.Signed.Grant for a peer's URLs.
func (s *Service) grantOf(p relay.Peer, exempt bool) string {
	c := s.cfg.Access.TokenOf(p)
	g := urlGrant{
		Exempt: exempt, User: c.User, SignIn: c.SignIn, Revoked: c.Seen,
		Backend: c.Token.Backend, Guest: c.Token.Guest, Signer: c.Token.Signer, IssuerKey: c.Token.IssuerKey,
	}
	if app, _ := s.cfg.Cluster.State().App(p.App); g.Signer == "" && !g.Guest {
		g.Issuers = access.IssuerFingerprints(app)
	}
	text, _ := json.Marshal(g) // strings and numbers cannot fail
	return base64.RawURLEncoding.EncodeToString(grantCipher(s.cfg.Keyring.FileURLs(p.App)[0]).Seal(nil, nil, text, nil))
}

// errURLRevoked is retryable because the SDKs request a new URL after repeated retryable failures.
// An upload thus resumes after a key rotation.
var errURLRevoked = &wire.Error{Code: wire.CodeTokenExpired, Retryable: true, Message: "the token that requested this URL is no longer valid: request a new URL"}

var errLeftRoom = wire.Errorf(wire.CodeForbidden, "the user who requested this link can no longer read its room")

// authorizeURL is files.Config.Authorize.
func (s *Service) authorizeURL(ctx context.Context, l files.Signed, upload bool) error {
	state := s.cfg.Cluster.State()
	_, exists := state.App(l.App)
	switch {
	case state.Version() == 0:
		return wire.Errorf(wire.CodeUnavailable, "the node is starting; retry later").After(time.Second)
	case !exists:
		return wire.Errorf(wire.CodeForbidden, "the file's app was deleted")
	case l.Grant == "": // issued by an earlier release
		return nil
	}
	g, ok := s.openGrant(l)
	if !ok {
		return errURLRevoked
	}
	token := g.credential(l.App, upload)
	if err := s.cfg.Access.Check(token); access.Ended(err) || err == access.ErrSuspended {
		return errURLRevoked
	} else if err != nil {
		return err
	}
	if !g.Backend && !s.cfg.Access.MaySeeRoom(l.App, g.User, l.Room) {
		return errLeftRoom
	}
	id := room.ID{App: l.App, Room: l.Room}
	if last, ok := ctx.Value(roomCheckKey{}).(*time.Time); ok && s.beyondUplink(id) && !s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(id)) {
		if time.Since(*last) < uplinkRecheckInterval {
			return nil
		}
		*last = time.Now()
	}
	if g.SignIn == "" {
		return s.checkRoomRight(ctx, id, g, upload)
	}
	// The sign-in is in the user's inbox, which may be as distant as the room.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	checkRoom := inBackground(s.cfg.Tasks, func() error { return s.checkRoomRight(ctx, id, g, upload) })
	if access.Ended(s.cfg.Access.Confirm(token)) { // as in checkMayRead, a failed read refuses nobody
		return errURLRevoked
	}
	return checkRoom()
}

// checkRoomRight refuses a URL whose user may no longer use its room.
func (s *Service) checkRoomRight(ctx context.Context, id room.ID, g urlGrant, upload bool) error {
	switch {
	case g.Backend:
		return nil
	case upload:
		return s.checkMaySend(ctx, id, g.User)
	}
	return s.checkMayRead(ctx, id, g.User)
}

// checkMayRead refuses a user who can no longer read a room. If the room is unreachable, the check
// that was made when the link was issued stands.
func (s *Service) checkMayRead(ctx context.Context, id room.ID, user string) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeoutFor(id, sendCheckTimeout))
	defer cancel()
	_, err := s.readableHead(ctx, relay.Peer{App: id.App, User: user}, id)
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
		return errLeftRoom
	}
	return nil
}

// openGrant decrypts the grant of a URL.
func (s *Service) openGrant(l files.Signed) (g urlGrant, ok bool) {
	encrypted, _ := base64.RawURLEncoding.DecodeString(l.Grant) // the cipher reveals damage
	ok = slices.ContainsFunc(s.cfg.Keyring.FileURLs(l.App), func(secret []byte) bool {
		text, err := grantCipher(secret).Open(nil, nil, encrypted, nil)
		return err == nil && json.Unmarshal(text, &g) == nil
	})
	return g, ok
}

// admitPart is files.Config.AdmitPart. The URL of an earlier release has no grant, and is not counted.
func (s *Service) admitPart(l files.Signed, n int64) error {
	if g, ok := s.openGrant(l); ok && !g.Backend {
		return s.cfg.Usage.Users().Take(usage.UploadBytes, l.App, g.User, n)
	}
	return nil
}

// isExempt is files.Config.Exempt.
func (s *Service) isExempt(l files.Signed) bool {
	g, ok := s.openGrant(l)
	return ok && g.Exempt
}

// credential describes the token under which a URL was issued.
func (g urlGrant) credential(app string, upload bool) access.Credential {
	token := access.Token{
		Backend: g.Backend, Guest: g.Guest, Signer: g.Signer, Needs: grant.Read,
		IssuerKey: g.IssuerKey, Issuers: g.Issuers,
	}
	if upload {
		token.Needs = grant.Send
	}
	return access.Credential{
		Kind: accessend.Sessions, App: app, User: g.User, SignIn: g.SignIn,
		Stamp: access.Stamp{Seen: g.Revoked}, Token: token,
	}
}

// checkMaySend refuses a user who may not send to a room; "" is a backend. A local replica may lag,
// so the leader can overrule its refusal. If neither responds the user passes, so that uploads work
// at a site that is cut off.
func (s *Service) checkMaySend(ctx context.Context, id room.ID, user string) error {
	if user == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeoutFor(id, sendCheckTimeout))
	defer cancel()
	allowed, err := router.AtRoom(ctx, s.cfg.Router, id, func(group uint32) (bool, error) {
		args := peerop.MayUploadArgs{App: id.App, Room: id.Room, User: user, Group: group}
		allowed, err := s.mayUpload(ctx, relay.Peer{}, args)
		if !allowed {
			if verdict, failed := query.CallLeader(ctx, s.cfg.Registry, group, peerop.MayUpload, args); failed == nil {
				return verdict, nil
			}
		}
		return allowed, err
	})
	if allowed || err != nil {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "%s may not send to room %s, and so may not upload to it", user, id.Room)
}

// mayUpload handles peerop.MayUpload. A room that is created on first use need not exist yet.
func (s *Service) mayUpload(_ context.Context, _ relay.Peer, a peerop.MayUploadArgs) (allowed bool, _ error) {
	if !s.cfg.Replicas.Has(a.Group) {
		return false, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", a.Group, s.cfg.Cluster.Node)
	}
	id := room.ID{App: a.App, Room: a.Room}
	var moved error
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		state, exists := room.Load(r, id)
		if !exists {
			moved = s.cfg.Router.Elsewhere(r, id)
			allowed = moved == nil
			return
		}
		// A muted member's commit needs a file.
		mayCommit := state.Encrypted && state.Access == room.Group && state.StandingOf(r, id, a.User).Role >= room.Member
		forEncryption := mayCommit || s.storesBackup(id, a.User)
		allowed = !state.Deleted && (forEncryption || room.MayConverse(r, id, a.User, s.cfg.Cluster.Now().UnixMilli()))
	})
	return allowed, cmp.Or(err, moved)
}

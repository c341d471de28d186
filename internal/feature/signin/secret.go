package signin

import (
	"crypto/hmac"
	"encoding/base64"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/keyring/recordcrypt"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// codeVersion begins every invitation and device secret.
	codeVersion = "s1"
	idLength    = 16
	tagBytes    = 12
)

var base64URL = base64.RawURLEncoding

// ref identifies a sign-in or, without an id, all of a user's.
type ref struct{ app, user, id string }

func (r ref) inbox() room.ID { return room.ID{App: r.app, Room: room.InboxID(r.user)} }

// code is an invitation or a device secret.
type code struct {
	ref
	secret string
	// unverified means that another cluster may have issued it, so only its record shows whether it is genuine.
	unverified bool
}

// hash is what the record keeps of the secret.
func (c code) hash() []byte { return derive([]byte(c.secret), "hash") }

// providerKey encrypts the Provider, so that a backup does not reveal it; see record.ProviderKey.
func (c code) providerKey() []byte { return derive([]byte(c.secret), "provider") }

// sponsorKey encrypts the sponsor, so that an erased inviter's ID cannot be read from the invitation.
func (c code) sponsorKey() []byte { return derive([]byte(c.secret), "sponsor") }

// key returns a sign-in's key for one purpose. All nodes and sites have its source, which no rotation
// changes. It admits nobody: that takes a secret whose hash is in the inbox.
func (s *Service) key(r ref, purpose string) []byte {
	app, _ := s.cfg.Cluster.State().App(r.app)
	return derive(s.cfg.Keyring.ObjectNames(), "starling sign-in", purpose, r.app, app.ID, r.user, r.id)
}

// salt changes when a site of the app is stolen, and with it the key of every record.
func (s *Service) salt(app string) string { return s.cfg.Cluster.State().SignInSalt(app) }

func (s *Service) recordKey(r ref, salt string) []byte { return s.key(r, "record"+salt) }

// checkReady returns an error until the results of key are right.
func (s *Service) checkReady() error {
	if c := s.cfg.Cluster; c.State().Version() == 0 || c.AtSite() && !s.cfg.Keyring.HasShare() {
		return wire.Errorf(wire.CodeUnavailable, "node %s is starting", c.Node).After(time.Second)
	}
	return nil
}

// format ends the text with a tag, so that a made-up code is refused without reading an inbox.
func (s *Service) format(c code) string {
	encode, tag := base64URL.EncodeToString, derive(s.key(c.ref, "tag"), c.secret)[:tagBytes]
	return strings.Join([]string{codeVersion, encode([]byte(c.app)), encode([]byte(c.user)), c.id, c.secret, encode(tag)}, ".")
}

func (s *Service) parse(text string) (c code, ok bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 6 {
		return c, false
	}
	app, _ := base64URL.DecodeString(parts[1]) // the comparison finds any error
	user, _ := base64URL.DecodeString(parts[2])
	c = code{ref: ref{string(app), string(user), parts[3]}, secret: parts[4]}
	_, exists := s.cfg.Cluster.State().App(c.app)
	return c, hmac.Equal([]byte(s.format(c)), []byte(text)) && exists && c.id != "" && c.app != directory.SystemApp
}

var derive, encrypt, decrypt = recordcrypt.Derive, recordcrypt.Encrypt, recordcrypt.Decrypt

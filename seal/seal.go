// Package seal encrypts message content at rest, with separate keys for each app.
//
// A node encrypts a command once, with [Ring.Seal], before it reaches any disk, including the queue
// of pending sends. [Ring.Open] decrypts for subscribers, history, webhooks and inboxes. Each key
// has an activation time, and an app's current key is the newest active one. After a key rotation,
// "edge-node apps seal" re-encrypts stored events with [Ring.Renew]. The cipher is
// XChaCha20-Poly1305.
//
// # Guarantees
//
//   - An encrypted text can be decrypted only with its app's key, and only for its own room.
//   - Without the key, it reveals only its length. The exception is a text that was stored before
//     the app had a key: it keeps an unkeyed hash, from which a short text can be guessed.
//   - Two encryptions of one command share a content digest if they use the same or consecutive
//     keys, so retries are recognized during a rotation. Rooms hash these digests instead of the
//     ciphertext; see [room.Unmarked].
//   - The error for a missing key names that key.
//
// # Names in the API
//
//   - Seal, Open: encrypt, decrypt.
//   - Renew: re-encrypt with the current key.
//   - Ring: key ring.
//   - Print, as in [room.PrintBytes]: content digest.
package seal

import (
	"bufio"
	"cmp"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// IDBytes is the maximum length of a key ID, in bytes.
const IDBytes = 64

// Ring is an immutable set of content encryption keys, by app. A nil *Ring is valid and has no
// keys.
type Ring struct {
	apps    map[string][]key       // sorted by activation time
	cluster []key                  // see WithClusterSecret
	store   func(app string) []key // see WithStoreKeys
}

type key struct {
	id     string
	from   time.Time
	text   cipher.AEAD
	digest *sync.Pool // of hash.Hash; creating an HMAC costs as much as using it
}

// NewKey generates a random key for app that becomes active at from. It returns the key as a line
// for a key file: app, key ID, activation time and base64 secret.
func NewKey(app string, from time.Time) string {
	secret := make([]byte, chacha20poly1305.KeySize)
	_, _ = rand.Read(secret)
	from = from.UTC().Truncate(time.Second)
	return fmt.Sprintf("%s %s %s %s", app, strings.ToLower(rand.Text()[:8]), from.Format(time.RFC3339), base64.StdEncoding.EncodeToString(secret))
}

// Parse parses a key file, with one key per line in the format of NewKey. It ignores blank lines
// and lines that start with #. An error gives the line number and does not quote the secret field.
func Parse(text string) (*Ring, error) {
	r := &Ring{apps: map[string][]key{}}
	lines := bufio.NewScanner(strings.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		app, k, err := parse(strings.Fields(line))
		if err == nil && slices.ContainsFunc(r.apps[app], func(x key) bool { return x.id == k.id }) {
			err = fmt.Errorf("app %s already has a key with the ID %s", app, k.id)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		r.apps[app] = append(r.apps[app], k)
	}
	for _, keys := range r.apps { // with equal times, the later line is the newer key
		slices.SortStableFunc(keys, func(a, b key) int { return a.from.Compare(b.from) })
	}
	return r, lines.Err()
}

func parse(fields []string) (app string, k key, err error) {
	if len(fields) != 4 {
		return "", k, fmt.Errorf("found %d fields, expected 4: app, ID, time and secret", len(fields))
	}
	app, k.id = fields[0], fields[1]
	if len(k.id) > IDBytes {
		return "", k, fmt.Errorf("the key ID has %d bytes, the limit is %d", len(k.id), IDBytes)
	}
	if k.from, err = time.Parse(time.RFC3339, fields[2]); err != nil {
		// The field is not quoted: with swapped fields, it would be the secret.
		return "", k, errors.New("invalid time in field 3: must have the form 2026-01-31T12:00:00Z")
	}
	secret, err := base64.StdEncoding.DecodeString(fields[3])
	if err != nil || len(secret) != chacha20poly1305.KeySize {
		return "", k, fmt.Errorf("invalid secret: must be %d bytes in base64", chacha20poly1305.KeySize)
	}
	err = k.derive(secret)
	return app, k, err
}

// derive sets the cipher and the hash of k from its secret.
func (k *key) derive(secret []byte) (err error) {
	subkey := func(what string) []byte {
		b, err := hkdf.Key(sha256.New, secret, nil, "starling "+what, chacha20poly1305.KeySize)
		if err != nil {
			panic("seal: " + err.Error()) // the sizes are constant
		}
		return b
	}
	digestKey := subkey("print")
	k.digest = &sync.Pool{New: func() any { return hmac.New(sha256.New, digestKey) }}
	k.text, err = chacha20poly1305.NewX(subkey("text"))
	return err
}

// Apps returns the sorted names of the apps that have keys.
func (r *Ring) Apps() []string {
	if r == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(r.apps))
}

// Has reports whether app has a key whose activation time is not after now.
func (r *Ring) Has(app string, now time.Time) bool { return r != nil && newest(r.apps[app], now) >= 0 }

// Current returns the ID of an app's current key, or "", and whether a newer one is not yet active.
func (r *Ring) Current(app string, now time.Time) (id string, newer bool) {
	if r == nil {
		return "", false
	}
	at := newest(r.apps[app], now)
	if at >= 0 {
		id = r.apps[app][at].id
	}
	return id, at < len(r.apps[app])-1
}

// newest returns the index of the current key at now, or -1 if no key is active yet.
func newest(keys []key, now time.Time) int {
	at := len(keys) - 1
	for at >= 0 && keys[at].from.After(now) {
		at--
	}
	return at
}

// Seal encrypts the text fields of c in place with its app's current key. It does nothing if no key
// is active at now.
func (r *Ring) Seal(c *room.Command, now time.Time) {
	if r = r.forRoom(c.ID); !r.Has(c.ID.App, now) {
		return
	}
	payload, x := c.Payload(), scratches.Get().(*scratch)
	defer scratches.Put(x)
	x.digestInput = append(append(x.digestInput[:0], payload[:]...), c.ID.Room...)
	x.digestInput = append(append(x.digestInput, 0), c.User...) // names contain no zero byte
	x.digestInput = append(append(x.digestInput, 0), c.ClientMsgID...)
	c.Reword(func(text string) string { return r.seal(c.ID, x.digestInput, text, now) })
}

// SealEvent encrypts the text fields of an imported or already stored event in place, without
// changing its room's digest. It does nothing if no key is active at now.
func (r *Ring) SealEvent(id room.ID, e *room.Event, now time.Time) {
	if r = r.forRoom(id); r.Has(id.App, now) {
		e.Keep(id)
		e.Reword(func(text string) string { return r.seal(id, nil, text, now) })
	}
}

// Renew re-encrypts a stored event in place with its app's current key, and reports whether the
// event needed it. If a required key is missing, it returns an error and leaves the event
// unchanged.
func (r *Ring) Renew(id room.ID, e *room.Event, now time.Time) (renewed bool, err error) {
	if r = r.forRoom(id); !r.Has(id.App, now) {
		return false, Missing(id, "")
	}
	keys := r.apps[id.App]
	newest, updated := keys[newest(keys, now)].id, *e
	updated.Reword(func(text string) string {
		mark, _, rest := room.Unmarked(text)
		if keyID, _, _ := KeyOf(text); rest == "" || mark == room.SealedMark && keyID == newest {
			return text
		}
		renewed = true
		text, missing := r.Export(id, text)
		err = cmp.Or(missing, err)
		return text
	})
	if !renewed || err != nil {
		return false, err
	}
	r.SealEvent(id, &updated, now)
	*e = updated
	return true, nil
}

func (r *Ring) seal(id room.ID, digestInput []byte, text string, now time.Time) string {
	mark, digests, plain := room.Unmarked(text)
	if mark == room.SealedMark || plain == "" {
		return text
	}
	keys := r.apps[id.App]
	at := newest(keys, now)
	if mark == 0 && digestInput == nil { // an event is never retried, so its digest can be random
		digestInput = []byte(rand.Text())
	}
	x := scratches.Get().(*scratch)
	defer scratches.Put(x)
	b := append(append(x.text[:0], room.SealedMark, 0), digests...) // the format of room.Marked
	for _, i := range [room.PrintsMost]int{at, at - 1, at + 1} {    // nodes' clocks and key files may differ slightly
		if mark == 0 && i >= 0 && i < len(keys) {
			b = keys[i].appendDigest(b, digestInput)
		}
	}
	b[1] = byte(len(b[2:]) / room.PrintBytes)
	k := &keys[at]
	_, _ = rand.Read(x.nonce[:])
	b = append(append(append(b, byte(len(k.id))), k.id...), x.nonce[:]...)
	head := len(b)
	b = append(b, plain...)
	x.text = k.text.Seal(b[:head], x.nonce[:], b[head:], x.roomAAD(id))
	return string(x.text)
}

// scratch holds the buffers for one text. It is pooled, because allocating costs as much as
// encrypting.
type scratch struct {
	text, digestInput, room []byte
	nonce                   [chacha20poly1305.NonceSizeX]byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// roomAAD returns the associated data that binds a text to its room.
func (x *scratch) roomAAD(id room.ID) []byte {
	x.room = append(append(append(x.room[:0], id.App...), '/'), id.Room...)
	return x.room
}

func (k *key) appendDigest(dst, input []byte) []byte {
	h := k.digest.Get().(hash.Hash)
	defer k.digest.Put(h)
	h.Reset()
	_, _ = h.Write(input)
	return h.Sum(dst)[:len(dst)+room.PrintBytes]
}

// Open returns the plaintext of a text stored in room id, decrypting it if necessary. The error is
// a *wire.Error: key_missing if the ring lacks the key, or internal if decryption fails.
func (r *Ring) Open(id room.ID, text string) (string, error) {
	mark, _, rest := room.Unmarked(text)
	if mark != room.SealedMark {
		return rest, nil
	}
	keyID, sealed, ok := KeyOf(text)
	if !ok {
		return "", decryptError(id, keyID)
	}
	x := scratches.Get().(*scratch)
	defer scratches.Put(x)
	if r = r.forRoom(id); r != nil {
		for _, k := range r.apps[id.App] {
			if k.id != keyID {
				continue
			}
			x.text = append(x.text[:0], sealed...)
			nonce, text := x.text[:chacha20poly1305.NonceSizeX], x.text[chacha20poly1305.NonceSizeX:]
			plain, err := k.text.Open(text[:0], nonce, text, x.roomAAD(id))
			if err != nil {
				return "", decryptError(id, keyID)
			}
			return string(plain), nil
		}
	}
	return "", Missing(id, keyID)
}

// KeyOf splits an encrypted text into the ID of its key and the remainder, which is the nonce and
// ciphertext. ok is false if the text is too short.
func KeyOf(text string) (keyID, sealed string, ok bool) {
	_, _, rest := room.Unmarked(text)
	if rest == "" || len(rest) < 1+int(rest[0])+chacha20poly1305.NonceSizeX {
		return "", "", false
	}
	n := 1 + int(rest[0])
	return rest[1:n], rest[n:], true
}

// Export decrypts a text for use with other keys, for example in a backup. Unlike Open, it keeps
// the content digests that the room's hashes depend on. If decryption fails, it returns the text
// unchanged with the error of Open.
func (r *Ring) Export(id room.ID, text string) (string, error) {
	mark, digests, _ := room.Unmarked(text)
	if mark == 0 {
		return text, nil
	}
	plain, err := r.Open(id, text)
	if err != nil {
		return text, err
	}
	return room.Marked(room.OpenedMark, digests, plain), nil
}

// Missing returns the key_missing error for a node that lacks the key keyID of the room's app. An
// empty keyID means that the node has no key for the app.
func Missing(id room.ID, keyID string) error {
	if keyID == "" {
		return wire.Errorf(wire.CodeKeyMissing, "app %s requires encryption at rest, but this node has no content key for it", id.App)
	}
	return wire.Errorf(wire.CodeKeyMissing, "messages in room %q are encrypted with content key %s of app %s, which this node does not have", id.Room, keyID, id.App)
}

func decryptError(id room.ID, keyID string) error {
	return wire.Errorf(wire.CodeInternal, "cannot decrypt a message in room %q with content key %s of app %s: the key or the data has changed", id.Room, keyID, id.App)
}

// Package seal encrypts what people say before it comes to any disk, under keys that each app
// has of its own.
//
// It promises that a text which it has sealed can be read with the key of its app and in its room
// only, and that nothing but its length can be told of it without, save for what was said before
// there was a key: that keeps a hash in clear, from which short texts can be guessed; that the same
// words of one command have a print in common whatever keys nodes have used, as long as these are neighbours
// in time; and that a key that is missing is named.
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

// IDBytes bounds the id of a key.
const IDBytes = 64

// Ring has the keys of apps. It does not change; nil has none.
type Ring struct {
	apps    map[string][]key // by the time from which they are used
	cluster []key            // see WithClusterSecret
}

type key struct {
	id    string
	from  time.Time
	text  cipher.AEAD
	print *sync.Pool // of hash.Hash: to make one takes as long as to use it
}

// NewKey returns a line for a file of keys: one for an app, which is used from a time on.
func NewKey(app string, from time.Time) string {
	secret := make([]byte, chacha20poly1305.KeySize)
	_, _ = rand.Read(secret)
	from = from.UTC().Truncate(time.Second)
	return fmt.Sprintf("%s %s %s %s", app, strings.ToLower(rand.Text()[:8]), from.Format(time.RFC3339), base64.StdEncoding.EncodeToString(secret))
}

// Parse reads keys as NewKey writes them, one a line; lines that begin with # are comments. An
// error names the line, and nothing that is secret.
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
	for _, keys := range r.apps { // of two with one time the later line counts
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
		return "", k, fmt.Errorf("invalid time %q: must have the form 2026-01-31T12:00:00Z", fields[2])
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
	of := func(what string) []byte {
		b, err := hkdf.Key(sha256.New, secret, nil, "starling "+what, chacha20poly1305.KeySize)
		if err != nil {
			panic("seal: " + err.Error()) // only for sizes that cannot be
		}
		return b
	}
	print := of("print")
	k.print = &sync.Pool{New: func() any { return hmac.New(sha256.New, print) }}
	k.text, err = chacha20poly1305.NewX(of("text"))
	return err
}

// Apps returns the apps that have keys, in order.
func (r *Ring) Apps() []string {
	if r == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(r.apps))
}

// Has reports whether an app has a key that seals at now.
func (r *Ring) Has(app string, now time.Time) bool { return r != nil && newest(r.apps[app], now) >= 0 }

// newest returns the key that seals at now, -1 if none does yet.
func newest(keys []key, now time.Time) int {
	at := len(keys) - 1
	for at >= 0 && keys[at].from.After(now) {
		at--
	}
	return at
}

// Seal seals what c says, if its app has a key.
func (r *Ring) Seal(c *room.Command, now time.Time) {
	if r = r.forRoom(c.ID); !r.Has(c.ID.App, now) {
		return
	}
	payload, x := c.Payload(), scratches.Get().(*scratch)
	defer scratches.Put(x)
	x.of = append(append(x.of[:0], payload[:]...), c.ID.Room...)
	x.of = append(append(x.of, 0), c.User...) // names have no 0
	x.of = append(append(x.of, 0), c.ClientMsgID...)
	c.Reword(func(text string) string { return r.seal(c.ID, x.of, text, now) })
}

// SealEvent seals an event that is brought to a room as it is, or is there.
func (r *Ring) SealEvent(id room.ID, e *room.Event, now time.Time) {
	if r = r.forRoom(id); r.Has(id.App, now) {
		e.Keep(id)
		e.Reword(func(text string) string { return r.seal(id, nil, text, now) })
	}
}

// Renew has an event that a room has be under the newest key of its app, and reports whether it
// was not. If a key is missing the event stays as it is.
func (r *Ring) Renew(id room.ID, e *room.Event, now time.Time) (renewed bool, err error) {
	if r = r.forRoom(id); !r.Has(id.App, now) {
		return false, Missing(id, "")
	}
	keys := r.apps[id.App]
	newest, is := keys[newest(keys, now)].id, *e
	is.Reword(func(text string) string {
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
	r.SealEvent(id, &is, now)
	*e = is
	return true, nil
}

func (r *Ring) seal(id room.ID, of []byte, text string, now time.Time) string {
	mark, prints, plain := room.Unmarked(text)
	if mark == room.SealedMark || plain == "" {
		return text
	}
	keys := r.apps[id.App]
	at := newest(keys, now)
	if mark == 0 && of == nil { // nobody sends it again
		of = []byte(rand.Text())
	}
	x := scratches.Get().(*scratch)
	defer scratches.Put(x)
	b := append(append(x.text[:0], room.SealedMark, 0), prints...) // as room.Marked has it
	for _, i := range [room.PrintsMost]int{at, at - 1, at + 1} {   // nodes' clocks and files differ a little
		if mark == 0 && i >= 0 && i < len(keys) {
			b = keys[i].appendPrint(b, of)
		}
	}
	b[1] = byte(len(b[2:]) / room.PrintBytes)
	k := &keys[at]
	_, _ = rand.Read(x.nonce[:])
	b = append(append(append(b, byte(len(k.id))), k.id...), x.nonce[:]...)
	head := len(b)
	b = append(b, plain...)
	x.text = k.text.Seal(b[:head], x.nonce[:], b[head:], x.bound(id))
	return string(x.text)
}

// scratch is memory for one text. It is kept: to get it anew would take as long as the cipher.
type scratch struct {
	text, of, room []byte
	nonce          [chacha20poly1305.NonceSizeX]byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// bound returns what binds a text to its room.
func (x *scratch) bound(id room.ID) []byte {
	x.room = append(append(append(x.room[:0], id.App...), '/'), id.Room...)
	return x.room
}

func (k *key) appendPrint(dst, of []byte) []byte {
	h := k.print.Get().(hash.Hash)
	defer k.print.Put(h)
	h.Reset()
	_, _ = h.Write(of)
	return h.Sum(dst)[:len(dst)+room.PrintBytes]
}

// Open returns a text as people have said it. The error is a *wire.Error of the code key_missing
// if there is no key for it.
func (r *Ring) Open(id room.ID, text string) (string, error) {
	mark, _, rest := room.Unmarked(text)
	if mark != room.SealedMark {
		return rest, nil
	}
	keyID, sealed, ok := KeyOf(text)
	if !ok {
		return "", damaged(id, keyID)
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
			plain, err := k.text.Open(text[:0], nonce, text, x.bound(id))
			if err != nil {
				return "", damaged(id, keyID)
			}
			return string(plain), nil
		}
	}
	return "", Missing(id, keyID)
}

// KeyOf returns the id of the key under which a text is sealed, and what is behind it.
func KeyOf(text string) (keyID, sealed string, ok bool) {
	_, _, rest := room.Unmarked(text)
	if rest == "" || len(rest) < 1+int(rest[0])+chacha20poly1305.NonceSizeX {
		return "", "", false
	}
	n := 1 + int(rest[0])
	return rest[1:n], rest[n:], true
}

// Export returns a text for where other keys are: readable, and with the prints that the room
// goes by. One that cannot be read stays as it is, and the error is that of Open.
func (r *Ring) Export(id room.ID, text string) (string, error) {
	mark, prints, _ := room.Unmarked(text)
	if mark == 0 {
		return text, nil
	}
	plain, err := r.Open(id, text)
	if err != nil {
		return text, err
	}
	return room.Marked(room.OpenedMark, prints, plain), nil
}

// Missing is the error of who needs a key that is not there; "" = any.
func Missing(id room.ID, keyID string) error {
	if keyID == "" {
		return wire.Errorf(wire.CodeKeyMissing, "app %s requires encryption at rest, but this node has no content key for it", id.App)
	}
	return wire.Errorf(wire.CodeKeyMissing, "messages in room %q are encrypted with content key %s of app %s, which this node does not have", id.Room, keyID, id.App)
}

func damaged(id room.ID, keyID string) error {
	return wire.Errorf(wire.CodeInternal, "cannot decrypt a message in room %q with content key %s of app %s: the key or the data has changed", id.Room, keyID, id.App)
}

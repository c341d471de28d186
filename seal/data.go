package seal

import (
	"crypto/rand"
	"slices"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/starling-im/starling/room"
)

// The first byte of stored data marks it as plain or encrypted. Encrypted data continues with the
// length of the key ID, the ID, the nonce and the ciphertext.
const (
	plainData  = 0
	sealedData = 1
)

// SealData encrypts a blob with the app's current key, and binds it to app and name. If the app has
// no active key, it returns the data unencrypted behind a marker byte. OpenData reverses both
// forms.
func (r *Ring) SealData(app, name string, data []byte, now time.Time) []byte {
	if !r.Has(app, now) {
		return append([]byte{plainData}, data...)
	}
	k := r.apps[app][newest(r.apps[app], now)]
	sealed := make([]byte, 0, 2+len(k.id)+chacha20poly1305.NonceSizeX+len(data)+chacha20poly1305.Overhead)
	sealed = append(append(sealed, sealedData, byte(len(k.id))), k.id...)
	nonce := sealed[len(sealed) : len(sealed)+chacha20poly1305.NonceSizeX]
	_, _ = rand.Read(nonce)
	return k.text.Seal(sealed[:len(sealed)+len(nonce)], nonce, data, dataAAD(app, name))
}

// OpenData returns the original of a blob that SealData produced for the same app and name. The
// error is a *wire.Error: key_missing if the ring lacks the key, or internal if decryption fails.
func (r *Ring) OpenData(app, name string, data []byte) ([]byte, error) {
	id := room.ID{App: app, Room: name}
	if len(data) > 0 && data[0] == plainData {
		return data[1:], nil
	}
	if len(data) < 2 || data[0] != sealedData || len(data) < 2+int(data[1])+chacha20poly1305.NonceSizeX {
		return nil, decryptError(id, "")
	}
	keyID, rest := string(data[2:2+int(data[1])]), data[2+int(data[1]):]
	if r != nil {
		at := slices.IndexFunc(r.apps[app], func(k key) bool { return k.id == keyID })
		if at >= 0 {
			plain, err := r.apps[app][at].text.Open(nil, rest[:chacha20poly1305.NonceSizeX], rest[chacha20poly1305.NonceSizeX:], dataAAD(app, name))
			if err != nil {
				return nil, decryptError(id, keyID)
			}
			return plain, nil
		}
	}
	return nil, Missing(id, keyID)
}

// dataAAD returns the associated data that binds a blob to its name. It cannot collide with that of
// a room's text, because no app name starts with a zero byte.
func dataAAD(app, name string) []byte { return []byte("\x00data\x00" + app + "\x00" + name) }

// Older reports whether a blob from SealData should be re-encrypted: the app has an active key, and
// the blob is unencrypted or uses a key other than the current one.
func (r *Ring) Older(app string, data []byte, now time.Time) bool {
	if !r.Has(app, now) || len(data) < 2 {
		return false
	}
	id := r.apps[app][newest(r.apps[app], now)].id
	return data[0] != sealedData || len(data) < 2+int(data[1]) || string(data[2:2+int(data[1])]) != id
}

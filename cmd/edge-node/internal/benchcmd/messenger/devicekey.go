package messenger

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
)

// deviceKey has the keys of a Web Push subscription. All mock devices share one.
type deviceKey struct {
	private *ecdh.PrivateKey
	auth    []byte
}

type notification struct {
	Room string
	Seq  uint64
}

func newDeviceKey() (deviceKey, error) {
	private, err := ecdh.P256().GenerateKey(rand.Reader)
	return deviceKey{private, []byte(rand.Text()[:16])}, err
}

// decrypt reads a Web Push message (RFC 8291).
func (k deviceKey) decrypt(body []byte) (n notification, err error) {
	const saltEnd, keyStart, keyEnd = 16, 21, 86
	if len(body) < keyEnd {
		return n, fmt.Errorf("its %d bytes are shorter than a header", len(body))
	}
	sender, err := ecdh.P256().NewPublicKey(body[keyStart:keyEnd])
	if err != nil {
		return n, err
	}
	shared, err := k.private.ECDH(sender)
	derive := func(secret, salt []byte, info string, length int) []byte {
		key, failure := hkdf.Key(sha256.New, secret, salt, info, length)
		err = errors.Join(err, failure)
		return key
	}
	secret := derive(shared, k.auth, "WebPush: info\x00"+string(k.private.PublicKey().Bytes())+string(sender.Bytes()), 32)
	key := derive(secret, body[:saltEnd], "Content-Encoding: aes128gcm\x00", 16)
	nonce := derive(secret, body[:saltEnd], "Content-Encoding: nonce\x00", 12)
	if err != nil {
		return n, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return n, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return n, err
	}
	padded, err := gcm.Open(nil, nonce, body[keyEnd:], nil)
	if err != nil {
		return n, err
	}
	err = json.Unmarshal(bytes.TrimRight(padded, "\x00\x02"), &n)
	return n, err
}

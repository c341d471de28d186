// Package recordcrypt encrypts the values of inbox records that their user and the app's backend must not read.
// Its results are stored formats.
package recordcrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
)

// Derive returns a keyed hash, which can serve as a key. No part but the last may contain a zero byte.
func Derive(key []byte, parts ...string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(strings.Join(parts, "\x00")))
	return h.Sum(nil)
}

// newCipher cannot fail for a result of Derive.
func newCipher(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// Encrypt returns a value of strings and numbers as encrypted text. key must come from Derive.
func Encrypt(key []byte, value any) string {
	plain, _ := json.Marshal(value)
	return base64.RawURLEncoding.EncodeToString(newCipher(key).Seal(nil, nil, plain, nil))
}

// Decrypt is the inverse of Encrypt, and reports whether the text was encrypted with the key.
func Decrypt(key []byte, text string, value any) bool {
	encrypted, _ := base64.RawURLEncoding.DecodeString(text)
	plain, err := newCipher(key).Open(nil, nil, encrypted, nil)
	return err == nil && json.Unmarshal(plain, value) == nil
}

package provider

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

const (
	saltBytes = 16
	// maxWebPushPlaintext is what remains of the body after the header (86 bytes),
	// the padding delimiter and the authentication tag.
	maxWebPushPlaintext = maxPayloadBytes - 86 - 1 - 16
)

// encrypt returns the body of a Web Push request: one aes128gcm record (RFC 8188) under
// the key that RFC 8291 derives. ephemeral and salt must be new for each message.
func encrypt(plaintext []byte, receiver *ecdh.PublicKey, auth []byte, ephemeral *ecdh.PrivateKey, salt []byte) ([]byte, error) {
	if len(plaintext) > maxWebPushPlaintext { // some servers would truncate it and report success
		return nil, fmt.Errorf("the payload has %d bytes, and the limit is %d", len(plaintext), maxWebPushPlaintext)
	}
	shared, err := ephemeral.ECDH(receiver)
	if err != nil {
		return nil, err
	}
	sender := ephemeral.PublicKey().Bytes()
	secret, err := hkdf.Key(sha256.New, shared, auth, "WebPush: info\x00"+string(receiver.Bytes())+string(sender), 32)
	if err != nil {
		return nil, err
	}
	key, err := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16)
	if err != nil {
		return nil, err
	}
	nonce, err := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	const lastRecord = 2
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, maxPayloadBytes), []byte{byte(len(sender))}, sender)
	return gcm.Seal(header, nonce, append(slices.Clip(plaintext), lastRecord), nil), nil
}

package provider

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// VAPID identifies an app to Web Push services (RFC 8292).
type VAPID struct {
	admin.WebPushInfo
	id  keyID
	key *ecdsa.PrivateKey
}

// GenerateVAPIDKey returns a private key for NewVAPID.
func GenerateVAPIDKey() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return key.Bytes()
}

// ParseVAPIDKey returns a private key for NewVAPID from base64, as Web Push libraries store it, or from PEM.
func ParseVAPIDKey(text string) ([]byte, error) {
	if strings.Contains(text, "-----BEGIN ") {
		parsed, err := parsePrivateKey(text)
		if err != nil {
			return nil, fmt.Errorf("the VAPID key %w", err)
		}
		if key, ok := parsed.(*ecdsa.PrivateKey); ok && key.Curve == elliptic.P256() {
			return key.Bytes()
		}
		return nil, errors.New("the VAPID key is not a P-256 key")
	}
	raw, err := decodeBase64(strings.TrimSpace(text))
	if err == nil {
		_, err = ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	}
	if err != nil {
		return nil, errors.New("the VAPID key must be the private key alone, as 43 characters of base64url or in PEM")
	}
	return raw, nil
}

// NewVAPID checks a subject and combines it with a private key.
func NewVAPID(subject string, privateKey []byte) (*VAPID, error) {
	if err := checkSubject(subject); err != nil {
		return nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), privateKey)
	if err != nil {
		return nil, errors.New("invalid VAPID key")
	}
	public, err := key.PublicKey.Bytes()
	info := admin.WebPushInfo{Subject: subject, PublicKey: base64.RawURLEncoding.EncodeToString(public)}
	return &VAPID{info, newKeyID(subject, privateKey), key}, err
}

// privateDomains are top-level domains that nobody can contact from the internet.
var privateDomains = []string{"localhost", "local", "localdomain", "internal", "invalid", "test", "example", "lan", "arpa"}

func checkSubject(subject string) error {
	var host string
	if address, ok := strings.CutPrefix(subject, "mailto:"); ok {
		if parsed, err := mail.ParseAddress(address); err == nil && parsed.Address == address {
			host = address[strings.LastIndex(address, "@")+1:]
		}
	} else if u, err := parseURL(subject); err == nil && u.Scheme == "https" {
		host = u.Hostname()
	}
	if host == "" || len(subject) > maxSettingBytes || strings.Contains(subject, " ") {
		return fmt.Errorf("invalid subject %.80q: give a contact for push services, as mailto:NAME@DOMAIN or https://DOMAIN, of at most %d bytes", subject, maxSettingBytes)
	}
	labels := strings.Split(strings.ToLower(strings.TrimSuffix(host, ".")), ".")
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil || len(labels) < 2 || slices.Contains(privateDomains, labels[len(labels)-1]) {
		return fmt.Errorf("invalid subject %q: use a public domain, because Apple's push service refuses contacts such as localhost", subject)
	}
	return nil
}

package pushtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/push/provider"
)

// The accounts that the providers know.
const (
	Subject     = "mailto:push@example.com"
	TeamID      = "TEAM123456"
	KeyID       = "KEY1234567"
	Topic       = "com.example.chat"
	ProjectID   = "example-chat"
	ClientEmail = "push@example-chat.iam.gserviceaccount.com"
)

// The keys are generated once for all tests, because an RSA key takes long.
var (
	appleKey  = sync.OnceValue(func() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) })
	googleKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
	vapidKey  = sync.OnceValue(func() []byte { return must(provider.GenerateVAPIDKey()) })
)

// PEM returns a private key in the form of a .p8 file.
func PEM(key any) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}))
}

// Setup returns the change that sets up an app for all three providers.
func (p *Providers) Setup() admin.PushChange {
	account := must(json.Marshal(map[string]string{
		"type": "service_account", "project_id": ProjectID, "private_key_id": "1", "private_key": PEM(googleKey()),
		"client_email": ClientEmail, "token_uri": p.tokenURL(),
	}))
	return admin.PushChange{
		WebPush: &admin.WebPushSetup{Subject: Subject},
		APNs:    &admin.APNsSetup{Key: PEM(appleKey()), KeyID: KeyID, TeamID: TeamID, Topic: Topic, URL: p.url("apns.test")},
		FCM:     &admin.FCMSetup{ServiceAccount: string(account), URL: p.url("fcm.test")},
	}
}

// Credentials returns keys that all three providers accept.
func (p *Providers) Credentials() provider.Credentials {
	setup := p.Setup()
	return provider.Credentials{
		WebPush: must(provider.NewVAPID(Subject, vapidKey())), APNs: must(provider.NewAPNsKey(*setup.APNs)), FCM: must(provider.NewServiceAccount(*setup.FCM)),
	}
}

// claims are the header fields and claims of a JWT that the providers read.
type claims struct {
	Alg, Kid, Iss, Sub, Aud, Scope string
	Iat, Exp                       int64
}

// verify returns the claims of a JWT, and whether key has signed it.
func verify(token string, key crypto.PublicKey) (c claims, ok bool) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return c, false
	}
	var decoded [3][]byte
	for i, part := range parts {
		var err error
		if decoded[i], err = base64.RawURLEncoding.DecodeString(part); err != nil || i < 2 && json.Unmarshal(decoded[i], &c) != nil {
			return c, false
		}
	}
	digest, signature := sha256.Sum256([]byte(parts[0]+"."+parts[1])), decoded[2]
	switch key := key.(type) {
	case *ecdsa.PublicKey:
		return c, c.Alg == "ES256" && len(signature) == 64 && ecdsa.Verify(key, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:]))
	case *rsa.PublicKey:
		return c, c.Alg == "RS256" && rsa.VerifyPKCS1v15(key, crypto.SHA256, digest[:], signature) == nil
	}
	return c, false
}

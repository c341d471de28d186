package e2e

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// pushService stands in for a browser vendor's push service, on loopback. It also holds the
// subscription's keys, because Chromium's test interface takes only decrypted pushes.
type pushService struct {
	t        *testing.T
	url      string
	key      *ecdh.PrivateKey
	auth     []byte
	received chan receivedPush
}

// receivedPush has the VAPID key that signed a push, in base64url, and the decrypted payload.
type receivedPush struct{ vapidKey, payload string }

func startPushService(t *testing.T) *pushService {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s := &pushService{t: t, key: key, auth: []byte(rand.Text()[:16]), received: make(chan receivedPush, 100)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a short body fails to decrypt
		payload, err := s.decrypt(body)
		if err != nil {
			t.Errorf("cannot decrypt a push: %v", err)
		}
		_, vapidKey, _ := strings.Cut(r.Header.Get("Authorization"), "k=")
		s.received <- receivedPush{vapidKey, payload}
		w.WriteHeader(http.StatusCreated)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// next waits for a push whose payload contains text.
func (s *pushService) next(text string) receivedPush {
	s.t.Helper()
	// If a node has not yet noticed that the user's page is closed, it holds a push back for 30 s.
	for timeout := time.After(2 * within); ; {
		select {
		case p := <-s.received:
			if strings.Contains(p.payload, text) {
				return p
			}
		case <-timeout:
			s.t.Fatalf("no push with %q arrived", text)
		}
	}
}

// decrypt opens a message of RFC 8291: a salt, the record size, the sender's key and one record.
func (s *pushService) decrypt(body []byte) (string, error) {
	const saltEnd, keyStart, keyEnd = 16, 21, 86
	if len(body) < keyEnd {
		return "", fmt.Errorf("it has only %d bytes", len(body))
	}
	sender, err := ecdh.P256().NewPublicKey(body[keyStart:keyEnd])
	if err != nil {
		return "", err
	}
	shared, errShared := s.key.ECDH(sender)
	secret, errSecret := hkdf.Key(sha256.New, shared, s.auth, "WebPush: info\x00"+string(s.key.PublicKey().Bytes())+string(sender.Bytes()), 32)
	key, errKey := hkdf.Key(sha256.New, secret, body[:saltEnd], "Content-Encoding: aes128gcm\x00", 16)
	nonce, errNonce := hkdf.Key(sha256.New, secret, body[:saltEnd], "Content-Encoding: nonce\x00", 12)
	block, errBlock := aes.NewCipher(key)
	if err := errors.Join(errShared, errSecret, errKey, errNonce, errBlock); err != nil {
		return "", err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return "", err
	}
	padded, err := gcm.Open(nil, nonce, body[keyEnd:], nil)
	return strings.TrimSuffix(strings.TrimRight(string(padded), "\x00"), "\x02"), err
}

// pushManager returns a script that makes a page subscribe to this service, and never to a real one.
// localStorage has the bytes of the subscription's VAPID key.
func (s *pushService) pushManager() string {
	encode := base64.RawURLEncoding.EncodeToString
	return fmt.Sprintf(`if (globalThis.PushManager) {
		const subscription = () => localStorage.vapidKey ? {
			options: {applicationServerKey: Uint8Array.from(localStorage.vapidKey.split(',')).buffer},
			toJSON: () => ({endpoint: %q, keys: {p256dh: %q, auth: %q}}),
			unsubscribe: async () => delete localStorage.vapidKey,
		} : null
		PushManager.prototype.getSubscription = async () => subscription()
		PushManager.prototype.subscribe = async ({applicationServerKey}) => {
			localStorage.vapidKey = applicationServerKey.join(',')
			return subscription()
		}
	}`, s.url+"/subscription", encode(s.key.PublicKey().Bytes()), encode(s.auth))
}

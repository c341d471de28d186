// Package pushtest imitates a Web Push service, APNs and FCM for tests.
//
// The mocks check what the providers document: signatures, token ages, headers, sizes and
// field names. They answer with the documented errors, and decrypt what they accept. They
// share no code with package push.
package pushtest

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/push/provider"
)

// Providers is all three providers. It is an http.Handler, and an http.RoundTripper that uses
// no network and so works under synctest. It is safe for concurrent use.
type Providers struct {
	// URL is where the handler is served. If it is "", devices and settings have names under
	// .test, which only RoundTrip reaches. Set it before calling any method.
	URL string

	mu           sync.Mutex
	devices      map[string]*device // by address
	received     []Push
	changed      chan struct{} // closed and replaced when received grows
	accessTokens map[string]time.Time
	exchanges    int
	connections  map[string]*apnsConnection // by remote address
}

// Push is a notification that a provider has accepted.
type Push struct {
	// Notification is what the device would read. For APNs, a hidden text is "New message".
	provider.Notification
	Provider, Address string
	Header            http.Header
	Payload           []byte // decrypted
	At                time.Time
}

// Failure is an answer that replaces the acceptance of a valid request.
type Failure struct {
	Status int
	// Reason is the reason of APNs, the error code of FCM, or the text of a Web Push error.
	Reason     string
	RetryAfter string // the header
	// Hang sends no answer until the request is canceled.
	Hang bool
	// Times is how many requests fail; 0 = all until the next Fail.
	Times int
}

type device struct {
	provider.Device
	key      *ecdh.PrivateKey
	auth     []byte
	vapidKey string // the first one that was used
	expired  time.Time
	failure  Failure
	requests int
}

// New returns providers that know no device.
func New() *Providers {
	return &Providers{devices: map[string]*device{}, changed: make(chan struct{}), accessTokens: map[string]time.Time{}, connections: map[string]*apnsConnection{}}
}

func (p *Providers) url(host string) string {
	if p.URL != "" {
		return p.URL
	}
	return "https://" + host
}

// NewDevice returns a device that a provider knows.
func (p *Providers) NewDevice(providerName string) provider.Device {
	return p.Add(provider.Device{Provider: providerName})
}

// Add is like NewDevice, but keeps the Environment, Topic and FID of d. The Address of a Web Push or
// UnifiedPush device may be the origin of its push server, such as "https://slow.test".
func (p *Providers) Add(d provider.Device) provider.Device {
	secret := make([]byte, 32)
	rand.Read(secret)
	known := &device{auth: secret[16:]}
	switch {
	case !d.HasURL():
		d.Address = hex.EncodeToString(secret)
	case d.Address == "":
		d.Address = p.url("webpush.test")
		fallthrough
	default:
		d.Address += webPushPath + hex.EncodeToString(secret[:16])
		known.key = must(ecdh.P256().GenerateKey(rand.Reader))
		d.P256dh, d.Auth = base64.RawURLEncoding.EncodeToString(known.key.PublicKey().Bytes()), base64.RawURLEncoding.EncodeToString(known.auth)
	}
	if d.Provider == provider.APNs && d.Environment == "" {
		d.Environment = provider.Production
	}
	d.Registered = time.Now()
	known.Device = d
	p.mu.Lock()
	defer p.mu.Unlock()
	p.devices[d.Address] = known
	return d
}

// Registration returns what a client sends to register d.
func Registration(d provider.Device) admin.PushRegistration {
	return admin.PushRegistration{Provider: d.Provider, Address: d.Address, P256dh: d.P256dh, Auth: d.Auth, Environment: d.Environment, FID: d.FID, ThreadBadge: d.ThreadBadge, Topic: d.Topic}
}

// Expire makes the provider report that d is gone, as after the app is uninstalled.
func (p *Providers) Expire(d provider.Device) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.devices[d.Address].expired = time.Now()
}

// Fail makes requests for d fail. The zero Failure ends that.
func (p *Providers) Fail(d provider.Device, f Failure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.devices[d.Address].failure = f
}

// Requests returns how many valid requests were made for d, accepted or not.
func (p *Providers) Requests(d provider.Device) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.devices[d.Address].requests
}

// All returns the accepted notifications of all devices, oldest first.
func (p *Providers) All() []Push {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.received)
}

// Received returns the accepted notifications of d, oldest first.
func (p *Providers) Received(d provider.Device) []Push {
	return slices.DeleteFunc(p.All(), func(got Push) bool { return got.Address != d.Address })
}

// Wait returns the notifications of d once there are at least count, or when ctx ends.
func (p *Providers) Wait(ctx context.Context, d provider.Device, count int) ([]Push, error) {
	for {
		p.mu.Lock()
		changed := p.changed
		p.mu.Unlock()
		got := p.Received(d)
		if len(got) >= count {
			return got, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return got, fmt.Errorf("the %s device has %d of %d notifications: %w", d.Provider, len(got), count, ctx.Err())
		}
	}
}

// RoundTrip implements http.RoundTripper.
func (p *Providers) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	served := r.Clone(r.Context())
	served.Host, served.ProtoMajor = r.URL.Host, 2
	recorder := httptest.NewRecorder()
	if r.Context().Err() == nil {
		p.ServeHTTP(recorder, served)
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return recorder.Result(), nil
}

// ServeHTTP implements http.Handler.
func (p *Providers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost || r.Body == nil {
		http.Error(w, "use POST", http.StatusMethodNotAllowed)
		return
	}
	body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, webPushPath):
		p.serveWebPush(w, r, body)
	case strings.HasPrefix(path, apnsPath):
		p.serveAPNs(w, r, body)
	case strings.HasPrefix(path, "/v1/projects/"):
		p.serveFCM(w, r, body)
	case path == tokenPath:
		p.serveToken(w, body)
	default:
		http.NotFound(w, r)
	}
}

// find returns a copy of the device with an address, if it belongs to one of the providers.
func (p *Providers) find(address string, providers ...string) (device, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d := p.devices[address]; d != nil && slices.Contains(providers, d.Provider) {
		return *d, true
	}
	return device{}, false
}

// accept records a valid request, unless the device is gone or set to fail. It returns the
// failure to answer with, whose status is 0 if there is none.
func (p *Providers) accept(w http.ResponseWriter, r *http.Request, got Push, gone Failure) (f Failure) {
	p.mu.Lock()
	d := p.devices[got.Address]
	d.requests++
	switch f = d.failure; {
	case f.Times == 1:
		d.failure = Failure{}
	case f.Times > 1:
		d.failure.Times--
	case f == Failure{} && !d.expired.IsZero():
		f = gone
	case f == Failure{}:
		got.Provider, got.Header, got.At = d.Provider, r.Header.Clone(), time.Now()
		p.received = append(p.received, got)
		close(p.changed)
		p.changed = make(chan struct{})
	}
	p.mu.Unlock()
	if f.Hang {
		<-r.Context().Done()
		f.Status = http.StatusGatewayTimeout
	}
	if f.RetryAfter != "" {
		w.Header().Set("Retry-After", f.RetryAfter)
	}
	return f
}

func writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

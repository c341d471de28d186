package hook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"code.dny.dev/ssrf"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// answerBytes bounds the answer of an endpoint that is read, and headerBytes its headers.
const (
	answerBytes = 64 << 10
	headerBytes = 16 << 10
	// idleFor is how long a connection to an endpoint is kept for the next request, and idleConns
	// how many are to one host. How many there are is bounded for each hook: those of several apps
	// may be at one host.
	idleFor   = 30 * time.Second
	idleConns = 64
)

// The types of bodies: an event, or a list of some.
const (
	contentType      = "application/cloudevents+json"
	contentTypeBatch = "application/cloudevents-batch+json"
)

// Caller makes signed requests to endpoints of apps. It is safe for concurrent use.
type Caller struct {
	secure, plain    http.RoundTripper
	rules            *addressRules // nil if a test replaces the transport
	now              func() time.Time
	answered, failed atomic.Uint64
	called           func(app string)
	observe          func(app, hook, failure string) // nil = none
}

// errAnswered is among the errors of calls to which the endpoint has said something.
var errAnswered = errors.New("the endpoint responded")

// NewCaller returns a Caller that reaches public addresses over https, and those in the given
// networks over http too. It looks at the address that is dialled, whatever a name or an
// endpoint says. transport replaces all that, for tests; nil = none. now tells the time of
// signatures, and called hears of each call that is made for an app.
func NewCaller(networks []netip.Prefix, transport http.RoundTripper, now func() time.Time, called func(app string)) *Caller {
	if transport != nil {
		return &Caller{secure: transport, plain: transport, now: now, called: called}
	}
	rules := newAddressRules(networks)
	return &Caller{secure: newTransport(rules.secure), plain: newTransport(rules.plain), rules: rules, now: now, called: called}
}

func newTransport(guard *ssrf.Guardian) *http.Transport {
	dialer := net.Dialer{Control: guard.Safe}
	return &http.Transport{
		DialContext: dialer.DialContext, ForceAttemptHTTP2: true, MaxResponseHeaderBytes: headerBytes,
		MaxIdleConnsPerHost: idleConns, IdleConnTimeout: idleFor,
	}
}

// Close gives up the connections that are kept for later.
func (c *Caller) Close() {
	for _, t := range []http.RoundTripper{c.secure, c.plain} {
		if t, ok := t.(*http.Transport); ok {
			t.CloseIdleConnections()
		}
	}
}

// Call posts a body to a hook of an app and returns its answer. id names the body: it is the same
// when that comes again. Whatever is no 2xx is an error, a redirect too: it would lead the
// body to where nobody has signed for it.
func (c *Caller) Call(ctx context.Context, app string, h directory.Hook, id string, body []byte) (answer []byte, err error) {
	c.called(app)
	if answer, err = c.call(ctx, h, id, body); err != nil {
		c.failed.Add(1)
	} else {
		c.answered.Add(1)
	}
	if c.observe != nil && !errors.Is(ctx.Err(), context.Canceled) {
		c.observe(app, h.Name, classify(err))
	}
	return answer, err
}

// Calls returns how many calls were answered as they should be, and how many failed.
func (c *Caller) Calls() (answered, failed uint64) { return c.answered.Load(), c.failed.Load() }

func (c *Caller) call(ctx context.Context, h directory.Hook, id string, body []byte) (answer []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", contentType)
	if body[0] == '[' {
		r.Header.Set("Content-Type", contentTypeBatch)
	}
	r.Header.Set("User-Agent", "Starling")
	now := strconv.FormatInt(c.now().Unix(), 10)
	r.Header.Set("Webhook-Id", id)
	r.Header.Set("Webhook-Timestamp", now)
	r.Header.Set("Webhook-Signature", sign(h.Secrets, id, now, body))
	transport := c.secure
	if r.URL.Scheme == "http" {
		transport = c.plain
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, reason(err)
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, answerBytes+1))
	switch {
	case response.StatusCode/100 == 3:
		return nil, fmt.Errorf("%w with a redirect to %.200q, and redirects are not followed", errAnswered, response.Header.Get("Location"))
	case response.StatusCode/100 != 2:
		return nil, &statusError{response.StatusCode, retryAfter(response.Header, c.now())}
	case err != nil:
		return nil, err
	case len(answer) > answerBytes:
		return nil, fmt.Errorf("%w with more than %d bytes", errAnswered, answerBytes)
	}
	return answer, nil
}

// Test calls a hook with an event that says nothing, as it is called otherwise.
func (c *Caller) Test(ctx context.Context, h directory.Hook, app string) error {
	ctx, cancel := context.WithTimeout(ctx, CallWithin)
	defer cancel()
	now := c.now()
	id := "test-" + strconv.FormatInt(now.UnixMilli(), 10)
	_, err := c.Call(ctx, app, h, id, encode(TypeTest, id, room.ID{App: app, Room: "test"}, 0, room.Event{TS: now.UnixMilli()}))
	return err
}

// reason says what an operator can do about an address that is not allowed.
func reason(err error) error {
	var dial *net.OpError
	if errors.Is(err, ssrf.ErrProhibitedIP) && errors.As(err, &dial) {
		return errNotAllowed(dial.Addr)
	}
	return err
}

// sign returns the signatures of a body by each secret, as Standard Webhooks has them.
func sign(secrets [][]byte, id, now string, body []byte) string {
	var all []string
	for _, secret := range secrets {
		h := hmac.New(sha256.New, secret)
		h.Write([]byte(id + "." + now + "."))
		h.Write(body)
		all = append(all, "v1,"+base64.StdEncoding.EncodeToString(h.Sum(nil)))
	}
	return strings.Join(all, " ")
}

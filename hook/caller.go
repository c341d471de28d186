package hook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"code.dny.dev/ssrf"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/webhooksig"
	"github.com/starling-im/starling/room"
)

// maxResponseBytes limits the body of an endpoint's response, and maxHeaderBytes its headers.
const (
	maxResponseBytes = 64 << 10
	maxHeaderBytes   = 16 << 10
	// idleTimeout is how long an idle connection is kept, and idleConns limits them per host.
	// Active connections are limited per hook instead, because hooks of several apps may share a
	// host.
	idleTimeout = 30 * time.Second
	idleConns   = maxRoomsAtOnce
)

// Content types of a single event and of a batch.
const (
	contentType      = "application/cloudevents+json"
	contentTypeBatch = "application/cloudevents-batch+json"
)

// Caller sends signed HTTP requests to apps' hook endpoints. It is safe for concurrent use.
type Caller struct {
	secure, plain    http.RoundTripper
	rules            *addressRules  // nil if a test replaces the transport
	gate             *outgoing.Gate // that of rules; a test's transport includes its own
	now              func() time.Time
	answered, failed atomic.Uint64
	called           func(app string)
	observe          func(app, hook, failure string) // nil = none
}

// errResponded is wrapped by the error of a call that got an unacceptable HTTP response.
var errResponded = errors.New("the endpoint responded")

// NewCaller returns a Caller that may connect to public addresses over HTTPS, and to the given
// networks over HTTP or HTTPS. It checks the IP address that it dials, so DNS cannot bypass the
// rule.
//
// A non-nil transport replaces the network and these checks, for tests. now supplies the timestamps
// of signatures, and called is invoked with the app's name after each request that was sent.
func NewCaller(networks []netip.Prefix, transport http.RoundTripper, now func() time.Time, called func(app string)) *Caller {
	rules := rulesFor(networks, transport)
	if rules == nil {
		return &Caller{secure: transport, plain: transport, now: now, called: called}
	}
	return &Caller{
		secure: rules.newTransport(rules.secure), plain: rules.newTransport(rules.plain),
		rules: rules, gate: rules.gate, now: now, called: called,
	}
}

// refusesAll reports whether the cluster rehearses a restore. Calls would fail then, and leave a healthy
// endpoint with a long backoff.
func (c *Caller) refusesAll() bool {
	ofTransport, _ := outgoing.Unwrap(c.secure)
	return cmp.Or(c.gate, ofTransport).Check() != nil
}

func (r *addressRules) newTransport(guard *ssrf.Guardian) *http.Transport {
	dialer := net.Dialer{Control: guard.Safe}
	return &http.Transport{
		DialContext: r.only.Guard(dialer.DialContext), ForceAttemptHTTP2: true, MaxResponseHeaderBytes: maxHeaderBytes,
		MaxIdleConnsPerHost: idleConns, IdleConnTimeout: idleTimeout,
	}
}

// Close closes the Caller's idle connections.
func (c *Caller) Close() {
	for _, t := range []http.RoundTripper{c.secure, c.plain} {
		if t, ok := t.(*http.Transport); ok {
			t.CloseIdleConnections()
		}
	}
}

// Call posts body to an app's hook and returns the response body. id is sent as Webhook-Id, and
// must be the same on a retry. Any status other than 2xx is an error. Redirects are not followed,
// because they would send the signed body to a URL that the app did not configure.
func (c *Caller) Call(ctx context.Context, app string, h directory.Hook, id string, body []byte) (answer []byte, err error) {
	return c.callAndParse(ctx, app, h, id, body, func([]byte) error { return nil })
}

// errInvalidResponse marks a response that has a status of success and an unusable body.
var errInvalidResponse = errors.New("invalid response")

// callAndParse is Call, but also counts a response that parse refuses as a failure of the hook.
func (c *Caller) callAndParse(
	ctx context.Context, app string, h directory.Hook, id string, body []byte, parse func([]byte) error,
) (answer []byte, err error) {
	answer, err = c.call(ctx, h, id, body)
	if wasSent(err) {
		c.called(app)
	}
	if err == nil {
		if err = parse(answer); err != nil {
			err = fmt.Errorf("%w: %w", errInvalidResponse, err)
		}
	}
	if err != nil {
		c.failed.Add(1)
	} else {
		c.answered.Add(1)
	}
	reflectsHook := !errors.Is(ctx.Err(), context.Canceled) && !errors.Is(err, outgoing.ErrRehearsal)
	if c.observe != nil && reflectsHook {
		c.observe(app, h.Name, classify(err))
	}
	return answer, err
}

// wasSent reports whether a call with this outcome got as far as a connection to the endpoint.
func wasSent(err error) bool {
	op, _ := errors.AsType[*net.OpError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return (op == nil || op.Op != "dial") && !isUntrusted && !errors.Is(err, ErrNotAllowed) &&
		!errors.Is(err, outgoing.ErrRehearsal)
}

// Calls returns the numbers of successful and failed calls so far.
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
	webhooksig.Sign(r.Header, id, c.now(), body, h.Secrets...)
	transport := c.secure
	if r.URL.Scheme == "http" {
		transport = c.plain
	}
	response, err := c.gate.Send(transport, r)
	if err != nil {
		return nil, explainDialError(err)
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	switch {
	case response.StatusCode/100 == 3:
		return nil, fmt.Errorf("%w with a redirect to %.200q, and redirects are not followed", errResponded, response.Header.Get("Location"))
	case response.StatusCode/100 != 2:
		return nil, &statusError{response.StatusCode, retryAfter(response.Header, c.now())}
	case err != nil:
		return nil, err
	case len(answer) > maxResponseBytes:
		return nil, fmt.Errorf("%w with more than %d bytes", errResponded, maxResponseBytes)
	}
	return answer, nil
}

// Test sends an empty event of type TypeTest to a hook, signed like any other request.
func (c *Caller) Test(ctx context.Context, h directory.Hook, app string) error {
	ctx, cancel := context.WithTimeout(ctx, CallWithin)
	defer cancel()
	now := c.now()
	id := "test-" + strconv.FormatInt(now.UnixMilli(), 10)
	_, err := c.Call(ctx, app, h, id, encode(TypeTest, id, room.ID{App: app, Room: "test"}, 0, room.Event{TS: now.UnixMilli()}))
	return err
}

// explainDialError replaces the error for a forbidden address with one that tells the operator how
// to allow it.
func explainDialError(err error) error {
	var dial *net.OpError
	if errors.Is(err, ssrf.ErrProhibitedIP) && errors.As(err, &dial) {
		return errNotAllowed(dial.Addr)
	}
	return err
}

package client

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/gobwas/ws"
	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/wire"
)

// tokenError is the failure of Config.Token.
type tokenError struct{ err error }

func (e *tokenError) Error() string { return fmt.Sprintf("client: cannot get a token: %v", e.err) }
func (e *tokenError) Unwrap() error { return e.err }

// authenticate opens a session with the resume token, or with a new access token if there is none
// or the node rejects it. Clients can therefore reconnect while the app's backend is down.
func (c *Client) authenticate(addr string, timeout time.Duration) (*link, error) {
	if resume := c.resumeToken(); resume != "" {
		l, err := c.open(addr, timeout, &wire.Hello{Resume: resume})
		if !tokenRefused(err) {
			return l, err
		}
		c.cfg.Log.Info("cannot resume the session", "addr", addr, "err", err)
	}
	if c.cfg.Token == nil {
		return c.open(addr, timeout, &wire.Hello{App: c.cfg.GuestOf})
	}
	token, err := c.cfg.Token(c.active)
	if err != nil {
		return nil, &tokenError{err}
	}
	l, err := c.open(addr, timeout, &wire.Hello{Token: token})
	if final(err) && c.started() && !jwtShape.MatchString(token) { // such as the error page of a proxy
		return nil, &tokenError{errors.New("the result is not a JWT")}
	}
	return l, err
}

// tokenRefused reports whether a node refused a Hello for its token. On a lossy link, the close of
// the connection can arrive without the Error frame before it.
func tokenRefused(err error) bool {
	if e := peerErrorOf(err); e != nil {
		return e.Code == wire.CodeUnauthenticated || e.Code == wire.CodeTokenExpired
	}
	code, _ := closedWith(err)
	return code == wire.CloseCode(ErrUnauthenticated) || code == wire.CloseCode(&wire.Error{Code: wire.CodeTokenExpired})
}

// jwtShape matches the three parts of a JWT.
var jwtShape = regexp.MustCompile(`^\s*[\w=-]+\.[\w=-]+\.[\w=-]+\s*$`)

// checkUser refuses a session of another user than the first one's, in whose name the outbox would
// be sent. A guest gets a new name whenever its session cannot be resumed.
func (c *Client) checkUser(w *wire.Welcome) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.welcome == nil || c.cfg.Token == nil || w.App == c.welcome.App && w.User == c.welcome.User {
		return nil
	}
	return &peerError{wire.Errorf(wire.CodeForbidden, "the token is for user %q of app %q, not user %q of app %q: dial a new client for another user",
		w.User, w.App, c.welcome.User, c.welcome.App)}
}

func (c *Client) resumeToken() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resume
}

// addrs returns the addresses to try, starting with those of the last Goaway, which are used once.
// A recently unresponsive node comes last and is also returned separately, so that the caller can
// skip it if another node responds.
func (c *Client) addrs() (addrs []string, unresponsive string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	addrs = slices.Concat(c.preferred, c.known.order())
	c.preferred = nil
	if c.cfg.Nearest && slices.Equal(c.cfg.Addrs, []string{c.avoid}) { // a firewall may allow no other
		return addrs, ""
	}
	if c.avoid == "" || !slices.Contains(addrs, c.avoid) || time.Now().After(c.avoidUntil) {
		return addrs, ""
	}
	addrs = slices.DeleteFunc(addrs, func(a string) bool { return a == c.avoid })
	return append(addrs, c.avoid), c.avoid
}

// responded reports whether a failed connection attempt shows that the node is running.
func responded(err error) bool { return nodeAlive(err) || handshakeRefused(err) }

// turnedAway reports whether a failed connection attempt was refused, rather than left unanswered.
func turnedAway(err error) bool {
	return nodeAlive(err) || busy(err) || errors.Is(err, syscall.ECONNREFUSED)
}

// busy reports whether a node may have too many handshakes. Over TCP, it then closes the connection,
// but so does a proxy whose node is down.
func busy(err error) bool {
	var status ws.StatusError
	if errors.As(err, &status) {
		return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
	}
	return handshakeRefused(err) || errors.Is(err, errHandshakeClosed)
}

// handshakeRefused reports whether a node refused the QUIC handshake.
func handshakeRefused(err error) bool {
	var refused *quic.TransportError
	return errors.As(err, &refused) && refused.Remote && refused.ErrorCode == quic.ConnectionRefused
}

// full reports whether a node refused the client because of a connection limit, either in response
// to Hello or, earlier, with a close code.
func full(err error) bool {
	if e := peerErrorOf(err); e != nil {
		return e.Code == wire.CodeTooMany
	}
	code, ok := closedWith(err)
	return ok && code == wire.CloseOverloaded
}

// nodeAlive reports whether the error that ended a link came from a running node, which may be
// dialed again at once. A restarted node responds with a stateless reset.
func nodeAlive(err error) bool {
	var reset *quic.StatelessResetError
	if peerErrorOf(err) != nil || errors.As(err, &reset) {
		return true
	}
	_, ok := closedWith(err)
	return ok
}

package edge

import (
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/starling-im/starling/wire"
)

// Identify finds out whose a token is, for those who come with one in each request instead of
// a session. It lets in whom the door would.
func (d *Door) Identify(token string) (Identity, error) {
	c, err := d.verify(token)
	if err != nil {
		d.audit("the API", token, err)
		return Identity{}, err
	}
	if !c.Operator && d.cfg.Closed != nil {
		if err := d.cfg.Closed(); err != nil {
			return Identity{}, err
		}
	}
	return c.Identity, nil
}

// errDisconnected has the client ask for a new token, which the app need not give.
var errDisconnected = wire.Errorf(wire.CodeTokenExpired, "the app ended the session; reconnect with a new token")

// expelled refuses a token from before its app has ended the sessions of the user. Tokens tell
// whole seconds, and clocks differ: as long as a new one may look old, who comes is only told to
// come again.
func (d *Door) expelled(app, user string, issued *jwt.NumericDate, expires time.Time) error {
	if d.cfg.Expelled == nil {
		return nil
	}
	switch at := d.cfg.Expelled(app, user); {
	case at.IsZero(), issued != nil && issued.After(at):
		return nil
	case issued == nil && d.cfg.Now().Sub(at) > d.cfg.TokenLife+2*wire.ClockSkew && !d.outlives(expires, d.cfg.TokenLife):
		return nil // the revocation is kept this long only for the long-lived tokens of issuers
	case d.cfg.Now().Sub(at) < wire.ClockSkew:
		return wire.Errorf(wire.CodeUnavailable, "the app has just ended the user's sessions; reconnect with a new token").After(time.Second)
	}
	return errDisconnected
}

// Disconnect ends the sessions of some users of an app, and returns how many there were.
func (d *Door) Disconnect(app string, are func(user string) bool) (ended int) {
	p := &d.places
	p.mu.Lock()
	defer p.mu.Unlock()
	for s, pl := range p.sessions {
		if s.App == app && are(s.User) {
			pl.end(errDisconnected)
			ended++
		}
	}
	return ended
}

// audit notes that somebody came with a token that proves nothing, not each time: who tries tokens
// out tries many.
func (d *Door) audit(from, token string, err error) {
	if token != "" && wire.Code(err) == wire.CodeUnauthenticated {
		d.audits.Do(func() { d.cfg.Log.Warn("audit: refused a token", "from", from, "reason", wire.AsError(err).Message) })
	}
}

// SessionsOf returns how many connections a user has.
func (d *Door) SessionsOf(app, name string) int {
	p := &d.places
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.users[user{app, name}]
}

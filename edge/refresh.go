package edge

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// refresher returns Client.Refresh for a session.
func (d *Door) refresher(w *sessionWatch) func(token string) (Identity, time.Time, string, error) {
	return func(token string) (Identity, time.Time, string, error) {
		c := w.caller.Load()
		fresh, err := d.renew(c, token)
		if err != nil {
			d.audit("a session", token, err)
			return Identity{}, time.Time{}, "", err
		}
		if fresh.External != c.External && d.checkChannels(c.Identity) != nil {
			w.revoke(errChannelsChanged) // before the Recheck that is on its way
			return Identity{}, time.Time{}, "", errChannelsChanged
		}
		was := c.Identity
		was.Lacks, was.Rooms, was.Signer, was.IssuerKey, was.SignIn = fresh.Lacks, fresh.Rooms, fresh.Signer, fresh.IssuerKey, fresh.SignIn
		if fresh.Identity != was {
			return Identity{}, time.Time{}, "", wire.Errorf(wire.CodeForbidden, "the new token must be for the session's user %q and app %q, with the same role", c.User, c.App)
		}
		fresh.device, fresh.session, fresh.origin, fresh.app = c.device, c.session, c.origin, c.app
		fresh.failover = c.failover
		w.caller.Store(fresh)
		if err := w.check(); err != nil { // a Recheck may have seen only the previous token
			w.revoke(err)
			return Identity{}, time.Time{}, "", err
		}
		d.watchKeyUser(w)
		if fresh.claims.SignIn != c.claims.SignIn {
			d.watchSignIn(&w.watch, fresh.Identity, fresh.claims.SignIn)
		}
		d.reportProfile(fresh)
		return fresh.Identity, d.until(fresh), d.resumeToken(fresh), nil
	}
}

// renew verifies the token of a Refresh. A guest needs none. It keeps its issue time, so that a
// revocation covers the new resume token even on a node that learns of it late.
func (d *Door) renew(c *caller, token string) (*caller, error) {
	if !c.Guest || token != "" {
		return d.verify(token)
	}
	fresh := *c
	fresh.claims.Expires = d.cfg.Now().Add(d.cfg.TokenLife)
	return &fresh, nil
}

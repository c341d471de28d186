package edge

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// refresher returns Client.Refresh for a client.
func (d *Door) refresher(c *caller) func(token string) (Identity, time.Time, string, error) {
	return func(token string) (Identity, time.Time, string, error) {
		fresh, err := d.verify(token)
		if err != nil {
			d.audit("a session", token, err)
			return Identity{}, time.Time{}, "", err
		}
		was := c.Identity
		was.Lacks, was.Rooms = fresh.Lacks, fresh.Rooms
		if fresh.Identity != was {
			return Identity{}, time.Time{}, "", wire.Errorf(wire.CodeForbidden, "the new token must be for the session's user %q and app %q, with the same role", c.User, c.App)
		}
		fresh.device, fresh.session = c.device, c.session
		d.reportProfile(fresh)
		return fresh.Identity, d.until(fresh), d.resumeToken(fresh), nil
	}
}

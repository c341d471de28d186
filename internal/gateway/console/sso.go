package console

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// loginLifetime ends a session from single sign-on, so that the provider decides again.
const loginLifetime = time.Hour

func lifetimeOf(s session) time.Duration {
	if s.Login != "" {
		return loginLifetime
	}
	return sessionLifetime
}

// serveLogin serves the steps of a single sign-on.
func (c *Console) serveLogin(w http.ResponseWriter, r *http.Request) {
	c.cfg.SSO.ServeConsole(w, r, r.PathValue("step"), func(s session) error {
		if err := cmp.Or(checkName(s.Name), c.checkRole(s)); err != nil {
			return err
		}
		s.ID, s.Created = rand.Text(), c.cfg.Cluster.Clock.Latest().UnixMilli()
		s.OperatorKeys, s.AppKeys = c.keysOf(directory.SystemApp), c.keysOf(s.App)
		if !c.begin(w, r, s) {
			return wire.Errorf(wire.CodeForbidden, "the session was just revoked, or its app has no key")
		}
		return nil
	})
}

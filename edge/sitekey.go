package edge

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// siteKeyRecheckInterval is how often Config.CheckKeyUser is repeated for an open session.
const siteKeyRecheckInterval = 10 * time.Second

// checkKeyUser refuses a user for whom a site's key is not valid. It may block.
func (d *Door) checkKeyUser(k Key, user string) error {
	switch {
	case k.Site == "":
		return nil
	case d.cfg.CheckKeyUser == nil:
		return wire.Errorf(wire.CodeUnauthenticated, "this node does not accept the keys of sites")
	}
	return d.cfg.CheckKeyUser(k, user)
}

// watchKeyUser ends a session whose token has a site's key once its user no longer belongs to the site.
func (d *Door) watchKeyUser(w *sessionWatch) {
	if w.caller.Load().key.Site == "" || w.rechecking.Swap(true) {
		return
	}
	time.AfterFunc(siteKeyRecheckInterval, func() {
		w.rechecking.Store(false)
		c := w.caller.Load()
		if !d.watches.has(&w.watch) {
			return
		}
		if wire.Code(d.checkKeyUser(c.key, c.User)) == wire.CodeUnauthenticated {
			w.revoke(errRevoked("the token's key is no longer valid for its user"))
		} else {
			d.watchKeyUser(w)
		}
	})
}

package edge

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/wire"
)

// A watch is a credential in use: that of a session, or of a call in progress.
type watch struct {
	apps  []string
	user  string // set only for a session
	check func() error
	end   func(error)
	ended atomic.Bool

	unwatchSignIn func() // see watchSignIn
}

// revoke ends w if err is not nil, and reports whether this call did.
func (w *watch) revoke(err error) bool {
	if err == nil || w.ended.Swap(true) {
		return false
	}
	w.end(err)
	return true
}

// A watchTable indexes watches by app. The zero value is empty.
type watchTable struct {
	mu    sync.Mutex
	byApp map[string]map[*watch]struct{}
}

// add adds w, unless its check fails. The check runs after w is listed, so a concurrent change is
// seen either here or by the Recheck that follows the change.
func (t *watchTable) add(w *watch) error {
	t.mu.Lock()
	if t.byApp == nil {
		t.byApp = make(map[string]map[*watch]struct{})
	}
	for _, app := range w.apps {
		if t.byApp[app] == nil {
			t.byApp[app] = make(map[*watch]struct{})
		}
		t.byApp[app][w] = struct{}{}
	}
	t.mu.Unlock()
	err := w.check()
	if err != nil {
		t.remove(w)
	}
	return err
}

func (t *watchTable) remove(w *watch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.stopSignIn()
	for _, app := range w.apps {
		if delete(t.byApp[app], w); len(t.byApp[app]) == 0 {
			delete(t.byApp, app)
		}
	}
}

func (t *watchTable) has(w *watch) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, ok := t.byApp[w.apps[0]][w]
	return ok
}

// of returns a copy of an app's watches, so that checking them delays nobody else.
func (t *watchTable) of(app string) []*watch {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.AppendSeq(make([]*watch, 0, len(t.byApp[app])), maps.Keys(t.byApp[app]))
}

// Recheck ends the sessions and calls of an app that would be refused if they began now, and
// returns their number. Call it once the lookups in Config reflect a change to the app. Its cost
// does not depend on other apps.
func (d *Door) Recheck(app string) (ended int) {
	for _, w := range d.watches.of(app) {
		if w.revoke(w.check()) {
			ended++
		}
	}
	return ended
}

// Disconnect ends this node's sessions of the app's users for whom match returns true, and the
// app's calls whose credentials are revoked. It returns the number of sessions ended.
func (d *Door) Disconnect(app string, match func(user string) bool) (ended int) {
	for _, w := range d.watches.of(app) {
		if w.user == "" {
			w.revoke(w.check())
		} else if match(w.user) && w.revoke(errDisconnected) {
			ended++
		}
	}
	return ended
}

// A sessionWatch watches the newest token of a session.
type sessionWatch struct {
	watch
	caller     atomic.Pointer[caller]
	rechecking atomic.Bool // see watchKeyUser
}

func (d *Door) newSessionWatch(c *caller, end func(error)) *sessionWatch {
	w := &sessionWatch{watch: watch{apps: []string{c.App}, user: c.User, end: end}}
	w.caller.Store(c)
	w.check = func() error { return d.checkSession(w.caller.Load()) }
	return w
}

// errChangedMeanwhile is retryable, because clients give up when a new token gets token_expired.
var errChangedMeanwhile = wire.Errorf(wire.CodeOverloaded, "the app changed while the session was being opened; retry").After(100 * time.Millisecond)

// watchSession watches the credential of the slot's session until the slot is released.
func (pl *connSlot) watchSession(c *caller) error {
	pl.watch = pl.door.newSessionWatch(c, pl.end)
	if pl.door.watches.add(&pl.watch.watch) != nil {
		return errChangedMeanwhile
	}
	pl.door.watchKeyUser(pl.watch)
	pl.door.watchSignIn(&pl.watch.watch, c.Identity, c.claims.SignIn)
	return nil
}

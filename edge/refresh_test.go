package edge

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func mustAuthenticate(t *testing.T, d *Door, h *wire.Hello) *caller {
	t.Helper()
	c, err := d.authenticate(h, network(nil))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// refreshWith refreshes a session of c, and returns its new resume token.
func refreshWith(d *Door, c *caller, token string) (string, error) {
	_, _, resume, err := d.refresher(d.newSessionWatch(c, func(error) {}))(token)
	return resume, err
}

func TestGuestRenewsItsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, allowed, revoked := newTestDoor("c", key), true, time.Time{}
		d.cfg.Guests = func(string) (bool, bool) { return allowed, true }
		d.cfg.Expelled = func(_, _ string) time.Time { return revoked }
		first := mustAuthenticate(t, d, &wire.Hello{App: "demo"})
		guest := first
		for range 3 {
			time.Sleep(wire.TokenLife - time.Minute)
			resume, err := refreshWith(d, guest, "")
			if err != nil {
				t.Fatal(err)
			}
			if guest = mustAuthenticate(t, d, &wire.Hello{Resume: resume}); guest.Identity != first.Identity {
				t.Fatalf("%+v became %+v", first.Identity, guest.Identity)
			}
		}
		refused := func(what string, c *caller, token, code string) {
			if _, err := refreshWith(d, c, token); wire.Code(err) != code {
				t.Errorf("%s: got %v, want %s", what, err, code)
			}
		}
		token := mint(t, key, Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
		refused("a user without a token", mustAuthenticate(t, d, &wire.Hello{Token: token}), "", wire.CodeUnauthenticated)
		refused("a guest with a token", guest, token, wire.CodeForbidden)
		allowed = false
		refused("guests are turned off", guest, "", wire.CodeTokenExpired)
		allowed, revoked = true, time.Now().Add(-time.Minute)
		refused("a disconnected guest", guest, "", wire.CodeTokenExpired)
	})
}

func TestResumeTokenNamesTheRegionToReturnTo(t *testing.T) {
	hello := &wire.Hello{Token: mint(t, key, Claims{User: "alice", Expires: time.Now().Add(time.Hour)})}
	for _, step := range []struct {
		node, from string
		forget     bool
	}{
		{node: "fra-1"}, {node: "fra-2"}, {node: "iad-1", from: "fra-2"}, {node: "sin-1", from: "fra-2", forget: true},
		{node: "fra-1", from: "sin-1"}, {node: "ship-1"}, {node: "iad-1"},
	} {
		d := newTestDoor("c", key)
		d.cfg.Node, d.cfg.Region, d.cfg.AtSite = step.node, step.node[:3], func() bool { return step.node == "ship-1" }
		c := mustAuthenticate(t, d, hello)
		if (c.failover == nil) != (step.from == "") || c.failover != nil && c.failover.Node != step.from {
			t.Fatalf("%+v: got %+v", step, c.failover)
		}
		if step.forget {
			c.failover.Forget()
		}
		hello = &wire.Hello{Resume: d.resumeToken(c)}
	}
}

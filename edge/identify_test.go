package edge

import (
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// Identify applies a session's token checks. A draining node accepts only operators.
func TestIdentify(t *testing.T) {
	system := Key{ID: "system-1", App: "system", Secret: key.Secret}
	d := newTestDoor("c", key, system)
	d.cfg.SystemApp = system.App
	for _, c := range []struct {
		name   string
		key    Key
		claims Claims
		closed string
		want   string
	}{
		{"a server", key, Claims{User: "shop", ActAs: "*"}, "", ""},
		{"too late", key, Claims{User: "shop", Expires: time.Now().Add(-time.Hour)}, "", wire.CodeTokenExpired},
		{"a node that goes away", key, Claims{User: "shop"}, wire.CodeShuttingDown, wire.CodeShuttingDown},
		{"an operator there", system, Claims{User: "op", Role: Operator}, wire.CodeShuttingDown, ""},
	} {
		d.cfg.Closed = func() error {
			if c.closed == "" {
				return nil
			}
			return wire.Errorf(c.closed, "")
		}
		if c.claims.Expires.IsZero() {
			c.claims.Expires = time.Now().Add(time.Minute)
		}
		token, err := Mint(c.key, c.claims)
		if err != nil {
			t.Fatal(err)
		}
		id, err := d.Identify(token)
		if wire.Code(err) != c.want {
			t.Errorf("%s: %v, not %q", c.name, err, c.want)
		}
		if want := (Identity{App: c.key.App, User: c.claims.User, ActAs: c.claims.ActAs != "", Operator: c.claims.Role != ""}); err == nil && id != want {
			t.Errorf("%s is %+v", c.name, id)
		}
	}
}

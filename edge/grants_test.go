package edge

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/wire"
)

// A session has only the permissions of both its key and its token, also after resuming elsewhere.
func TestGrantsNarrow(t *testing.T) {
	limited := key
	limited.Lacks = grant.ActAs | grant.Manage
	here, there := newTestDoor("c", limited), newTestDoor("c", limited)
	token := mint(t, limited, Claims{User: "alice", ActAs: "*", Rooms: map[string][]string{"news": {"read", "manage"}}, Expires: time.Now().Add(time.Minute)})
	first, err := here.authenticate(&wire.Hello{Token: token}, network(nil))
	if err != nil {
		t.Fatal(err)
	}
	rooms, err := grant.RoomsOf(map[string][]string{"news": {"manage", "read"}})
	if want := (Identity{App: "demo", User: "alice", Lacks: limited.Lacks, Rooms: rooms}); err != nil || first.Identity != want {
		t.Errorf("authenticated as %+v, want %+v", first.Identity, want)
	}
	resume := here.resumeToken(first)
	if again, err := there.authenticate(&wire.Hello{Resume: resume}, network(nil)); err != nil || again.Identity != first.Identity {
		t.Errorf("resumed as %+v, %v", again, err)
	}
	// A token for no room at all is not one for all rooms.
	none, err := here.authenticate(&wire.Hello{Token: mint(t, limited, Claims{User: "alice", Rooms: map[string][]string{}, Expires: time.Now().Add(time.Minute)})}, network(nil))
	if err != nil || none.Rooms == "" {
		t.Fatalf("authenticated as %+v, %v", none, err)
	}
	if again, err := there.authenticate(&wire.Hello{Resume: here.resumeToken(none)}, network(nil)); err != nil || again.Identity != none.Identity {
		t.Errorf("resumed as %+v, %v", again, err)
	}
}

// A refresh may change a session's permissions, but not its user or role.
func TestRefresh(t *testing.T) {
	here := newTestDoor("c", key)
	token := func(c Claims) string {
		c.Expires = time.Now().Add(time.Hour)
		return mint(t, key, c)
	}
	first, err := here.authenticate(&wire.Hello{Device: "phone", Token: token(Claims{User: "alice"})}, network(nil))
	if err != nil {
		t.Fatal(err)
	}
	refresh := here.refresher(here.newSessionWatch(first, func(err error) { t.Error(err) }))
	is, until, resume, err := refresh(token(Claims{User: "alice", Rooms: map[string][]string{"news": {"read"}}}))
	if err != nil || is.User != "alice" || is.Rooms == "" || time.Until(until) < time.Hour {
		t.Fatalf("refreshed as %+v until %v, %v", is, until, err)
	}
	again, err := here.authenticate(&wire.Hello{Device: "phone", Resume: resume}, network(nil))
	if err != nil || again.Identity != is || again.session != first.session {
		t.Errorf("it is resumed as %+v, %v", again, err)
	}
	for name, c := range map[string]struct{ token, code string }{
		"another user": {token(Claims{User: "bob"}), wire.CodeForbidden},
		"a server":     {token(Claims{User: "alice", ActAs: "*"}), wire.CodeForbidden},
		"stale":        {mint(t, key, Claims{User: "alice", Expires: time.Now().Add(-time.Hour)}), wire.CodeTokenExpired},
		"endless":      {mint(t, key, Claims{User: "alice", Expires: time.Now().Add(3 * time.Hour)}), wire.CodeUnauthenticated},
		"none":         {"", wire.CodeUnauthenticated},
	} {
		if _, _, _, err := refresh(c.token); wire.Code(err) != c.code {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
}

// Each guest gets a new user ID and keeps it on resuming. An app without guests responds like an
// unknown app.
func TestGuests(t *testing.T) {
	takes, ready := true, true
	d := newTestDoor("c", key)
	d.cfg.Guests = func(app string) (bool, bool) { return takes && app == "demo", ready }
	enter := func(h *wire.Hello, code string) *caller {
		t.Helper()
		c, err := d.authenticate(h, network(nil))
		if wire.Code(err) != code {
			t.Fatalf("%v: %v, want %q", h, err, code)
		}
		return c
	}
	a, b := enter(&wire.Hello{App: "demo"}, ""), enter(&wire.Hello{App: "demo"}, "")
	if !a.Guest || a.ActAs || a.Operator || a.App != "demo" || !strings.HasPrefix(a.User, "guest-") || a.User == b.User {
		t.Errorf("guests are %+v and %+v", a.Identity, b.Identity)
	}
	resume := d.resumeToken(a)
	if again := enter(&wire.Hello{Resume: resume}, ""); again.Identity != a.Identity || again.session != a.session {
		t.Errorf("%+v resumed as %+v", a, again)
	}
	enter(&wire.Hello{App: "other"}, wire.CodeUnauthenticated)
	enter(&wire.Hello{App: "demo", Token: "x"}, wire.CodeUnauthenticated)
	takes = false
	enter(&wire.Hello{App: "demo"}, wire.CodeUnauthenticated)
	enter(&wire.Hello{Resume: resume}, wire.CodeUnauthenticated)
	ready = false
	enter(&wire.Hello{App: "demo"}, wire.CodeOverloaded)
	d.cfg.Guests = nil
	enter(&wire.Hello{App: "demo"}, wire.CodeUnauthenticated)
}

// An address has a limited number of guests, who do not keep its users out.
func TestGuestsAreLimitedPerAddress(t *testing.T) {
	d := New(Config{PerAddress: 2, GuestsPerAddress: 2, Connections: 100})
	var asked [3]int
	d.cfg.GuestQuota = func(_ string, open, ofAddress, capacity int) error {
		asked = [3]int{open, ofAddress, capacity}
		return nil
	}
	var slots []*connSlot
	join := func(name string, guest bool) error {
		p, err := d.acquireSlot(addr("10.0.0.1"), overQUIC, func(error) {})
		if err != nil {
			t.Fatal(err)
		}
		slots = append(slots, p)
		return p.bindSession(session{Identity{App: "demo", User: name, Guest: guest}, name})
	}
	for _, name := range []string{"a", "b", "b"} { // the last one resumes
		if err := join(name, true); err != nil {
			t.Fatal(err)
		}
	}
	if err := join("c", true); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("a third guest: %v", err)
	}
	if err := join("alice", false); err != nil {
		t.Errorf("a user beside the guests: %v", err)
	}
	if err := d.Check(); err != nil {
		t.Error(err)
	}
	for _, p := range slots {
		p.release()
	}
	if asked != [3]int{1, 1, 93} || len(d.conns.appGuests) > 0 {
		t.Errorf("GuestQuota was last called with %v, and %v are still counted", asked, d.conns.appGuests)
	}
	if err := join("d", true); err != nil {
		t.Errorf("after they have left: %v", err)
	}
}

// After a revocation, older tokens and resume tokens are rejected. The error is retryable at first,
// because a new token may look old, and then becomes token_expired.
func TestSessionRevocation(t *testing.T) {
	d, at, later := newTestDoor("c", key), time.Time{}, time.Duration(0)
	d.cfg.Now = func() time.Time { return time.Now().Add(later) }
	d.cfg.Expelled = func(app, user string) time.Time {
		if app == "demo" && user == "eve" {
			return at
		}
		return time.Time{}
	}
	expires := time.Now().Add(30 * time.Minute)
	token, other := mint(t, key, Claims{User: "eve", Expires: expires}), mint(t, key, Claims{User: "alice", Expires: expires})
	c, err := d.authenticate(&wire.Hello{Token: token}, network(nil))
	if err != nil {
		t.Fatal(err)
	}
	resume := d.resumeToken(c)
	enters := func(h *wire.Hello, code string) {
		t.Helper()
		if _, err := d.authenticate(h, network(nil)); wire.Code(err) != code {
			t.Errorf("%v later: %v, want %q", later, err, code)
		}
	}
	enters(&wire.Hello{Resume: resume}, "")
	at = time.Now()
	enters(&wire.Hello{Token: token}, wire.CodeUnavailable)
	enters(&wire.Hello{Resume: resume}, wire.CodeUnauthenticated)
	enters(&wire.Hello{Token: other}, "")
	later = time.Minute
	enters(&wire.Hello{Token: token}, wire.CodeTokenExpired)
	enters(&wire.Hello{Resume: resume}, wire.CodeUnauthenticated)
	if _, err := d.Identify(token); wire.Code(err) != wire.CodeTokenExpired {
		t.Errorf("the API takes it: %v", err)
	}
	at = at.Add(-2 * time.Second) // so that the token is newer
	enters(&wire.Hello{Token: token}, "")
	enters(&wire.Hello{Resume: resume}, "")
}

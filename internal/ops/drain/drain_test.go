package drain

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

func TestSurplus(t *testing.T) {
	for _, c := range []struct{ own, neighbor, want int }{
		{0, 0, 0}, {19, 0, 0}, {20, 0, 10}, {100, 81, 0}, {120, 100, 0}, {125, 100, 12}, {100, 125, 0}, {5000, 0, 500},
	} {
		if got := surplus(c.own, c.neighbor); got != c.want {
			t.Errorf("surplus(%d, %d) = %d, want %d", c.own, c.neighbor, got, c.want)
		}
	}
}

func TestNeededForQuorum(t *testing.T) {
	available := func(node string) bool { return node != "down" }
	for _, c := range []struct {
		voters []string
		want   bool
	}{
		{[]string{"self"}, true},
		{[]string{"self", "a"}, true},
		{[]string{"self", "a", "b"}, false},
		{[]string{"self", "a", "down"}, true},
		{[]string{"self", "a", "b", "c", "down"}, false},
		{[]string{"a", "down"}, false},
		{nil, false},
	} {
		if got := neededForQuorum("self", c.voters, available); got != c.want {
			t.Errorf("voters %q: needed = %v, want %v", c.voters, got, c.want)
		}
	}
}

func TestRegionsWithoutSigner(t *testing.T) {
	nodes := []directory.Node{
		{Region: "fra"}, {Region: "iad"}, {Region: "fra", Signer: true}, {Region: "fra"}, {Region: "iad"}, {Region: "sin"},
	}
	for count, want := range [][]string{{"iad", "sin"}, {"fra"}} {
		if got := regionsWithSigners(nodes, count); !slices.Equal(got, want) {
			t.Errorf("with %d signers: got %q, want %q", count, got, want)
		}
	}
}

func TestParseWindow(t *testing.T) {
	for text, want := range map[string]time.Duration{"": 0, "5s": 5 * time.Second, "1m": time.Minute} {
		if got, err := parseWindow(text); err != nil || got != want {
			t.Errorf("parseWindow(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"0s", "-1s", "61s", "soon"} {
		if _, err := parseWindow(text); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("parseWindow(%q): %v, want bad_request", text, err)
		}
	}
}

func TestReconnectWindowDependsOnInitialClients(t *testing.T) {
	for clients, want := range map[int]time.Duration{0: time.Second, 5000: 10 * time.Second, 100_000: time.Minute} {
		connected := clients
		d := &Drainer{cfg: Config{Clients: func() int { return connected }}}
		first := d.reconnectWindow()
		connected = 0
		if later := d.reconnectWindow(); first != want || later != want {
			t.Errorf("%d clients: window %v, then %v; want %v", clients, first, later, want)
		}
	}
}

func TestClosedGivesTheReason(t *testing.T) {
	low := false
	d := &Drainer{cfg: Config{LowMemory: func() bool { return low }}, stage: admin.StageServing}
	if err := d.Closed(); err != nil {
		t.Errorf("serving: %v", err)
	}
	low = true
	if err := d.Closed(); wire.Code(err) != wire.CodeOverloaded || d.Draining() {
		t.Errorf("short of memory: %v, draining %v", err, d.Draining())
	}
	d.setStage(admin.StageLeads)
	if err := d.Closed(); wire.Code(err) != wire.CodeShuttingDown {
		t.Errorf("draining: %v", err)
	}
}

// fakeSession counts its redirects.
type fakeSession struct{ redirects int }

func (s *fakeSession) Redirect(Redirect) { s.redirects++ }

// Balancing spares operators. A drain redirects everyone, including late arrivals.
func TestWhichSessionsAreRedirected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		d := new(Drainer)
		serve := func(movable bool) *fakeSession {
			s := new(fakeSession)
			context.AfterFunc(ctx, d.Track(s, movable))
			return s
		}
		operator, a, b := serve(false), serve(true), serve(true)
		if n := d.sessions.redirectSome(Redirect{}, 1); n != 1 || a.redirects+b.redirects != 1 {
			t.Errorf("limit 1: reported %d, redirected %d", n, a.redirects+b.redirects)
		}
		if n := d.sessions.redirectSome(Redirect{}, 10); n != 2 || operator.redirects != 0 {
			t.Errorf("limit 10: reported %d, operator redirected %d times", n, operator.redirects)
		}
		d.sessions.redirectAll(func() Redirect { return Redirect{} })
		if late := serve(true); operator.redirects != 1 || late.redirects != 1 {
			t.Errorf("drain: operator redirected %d times, late arrival %d; want 1 each", operator.redirects, late.redirects)
		}
		cancel()
		synctest.Wait()
		if n := len(d.sessions.movable); n != 0 {
			t.Errorf("%d sessions are still tracked after they ended", n)
		}
	})
}

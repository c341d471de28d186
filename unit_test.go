package starling

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestSurplus(t *testing.T) {
	for _, c := range []struct{ here, there, want int }{
		{0, 0, 0}, {19, 0, 0}, {20, 0, 10}, {100, 81, 0}, {120, 100, 0}, {125, 100, 12}, {100, 125, 0}, {5000, 0, 500},
	} {
		if got := surplus(c.here, c.there); got != c.want {
			t.Errorf("%d of one with %d beside one with %d, want %d", got, c.here, c.there, c.want)
		}
	}
}

func TestWhoReadsMetrics(t *testing.T) {
	named := []netip.Prefix{netip.MustParsePrefix("203.0.113.0/24")}
	for _, c := range []struct {
		addr               string
		byDefault, ifNamed bool
	}{
		{"127.0.0.1:1", true, true},
		{"[::1]:1", true, true},
		{"10.2.3.4:1", true, false},
		{"[::ffff:192.168.0.1]:1", true, false},
		{"[fd00::1]:1", true, false},
		{"203.0.113.7:1", false, true},
		{"198.51.100.1:1", false, false},
		{"@", false, false},
	} {
		if d, n := nearby(c.addr, nil), nearby(c.addr, named); d != c.byDefault || n != c.ifNamed {
			t.Errorf("%s: %v, and %v if another network is named", c.addr, d, n)
		}
	}
}

// TestCallInTurn checks the limit on API sessions: an idle session makes room for a new
// caller, and one app cannot occupy all of them.
func TestCallInTurn(t *testing.T) {
	if err := callInTurn(t, 4, 2, "a", "b", "c", "d", "e", "f"); err != nil {
		t.Errorf("idle sessions are not evicted: %v", err)
	}
	if err := callInTurn(t, 4, 9, "a", "b", "c", "d"); wire.Code(err) != wire.CodeOverloaded {
		t.Errorf("one app has all sessions: %v", err)
	}
}

// callInTurn begins one API call for each user, with at most limit sessions. The first
// busy calls stay unanswered.
func callInTurn(t *testing.T, limit, busy int, users ...string) error {
	n := &Node{cfg: DefaultConfig(), log: slog.New(slog.DiscardHandler), hub: relay.NewHub(relay.HubConfig{})}
	n.usage, n.sessions.all = newUsage(n), map[*relay.Session]bool{}
	n.usage.accounts["demo"] = &account{}
	defer n.hub.Close()
	ctx, cancel := context.WithCancel(t.Context())
	c := newCallers(ctx, n)
	c.most = limit
	defer c.running.Wait()
	defer cancel()
	for i, user := range users {
		s, err := c.begin(edge.Identity{App: "demo", User: user})
		if err != nil {
			return err
		}
		if i >= busy {
			c.done(s)
		}
	}
	return nil
}

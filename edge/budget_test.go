package edge

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/starling-im/starling/wire"
)

// openBackend opens a session of an app's backend, to which Config.PerUser does not apply.
func openBackend(d *Door, app, id string, via transport) (*connSlot, error) {
	slot, err := d.acquireSlot(addr("192.0.2.1"), via, func(error) {})
	if err != nil {
		return nil, err
	}
	if err := slot.bindSession(session{Identity{App: app, User: "server", ActAs: true}, id}); err != nil {
		slot.release()
		return nil, err
	}
	return slot, nil
}

// fillWith opens sessions until one is refused.
func fillWith(d *Door, app string, via transport) (slots []*connSlot, refusal *wire.Error) {
	for {
		slot, err := openBackend(d, app, fmt.Sprint(via, "/", len(slots)), via)
		if err != nil {
			return slots, wire.AsError(err)
		}
		slots = append(slots, slot)
	}
}

func TestAppAloneGetsNearlyAll(t *testing.T) {
	for name, c := range map[string]struct {
		cfg           Config
		via           transport
		first, second int
		source        string
	}{
		"unknown memory":     {Config{}, overQUIC, 46_875, 2929, "session limit"},
		"QUIC in 512 MiB":    {Config{Memory: 512 << 20 / 10 * 9}, overQUIC, 3455, 216, "memory"},
		"TCP in 512 MiB":     {Config{Memory: 512 << 20 / 10 * 9}, overWebSocket, 11_059, 691, "memory"},
		"few files":          {Config{Memory: 1 << 30, Sockets: 160}, overWebSocket, 150, 9, "open file limit"},
		"QUIC needs no file": {Config{Connections: 320, Sockets: 16}, overQUIC, 300, 18, "session limit"},
		"raised by setting":  {Config{Connections: 320, Memory: 1 << 20}, overQUIC, 300, 18, "session limit"},
		"two connections":    {Config{Connections: 2}, overSSE, 1, 1, "session limit"},
	} {
		t.Run(name, func(t *testing.T) {
			d := New(c.cfg)
			first, refusal := fillWith(d, "first", c.via)
			if len(first) != c.first || refusal.Code != wire.CodeTooMany || refusal.Limit != uint64(c.first) {
				t.Errorf("the first app got %d sessions and then %v, want %d", len(first), refusal, c.first)
			}
			if !strings.Contains(refusal.Message, c.source) {
				t.Errorf("%v does not name the %s", refusal, c.source)
			}
			second, _ := fillWith(d, "second", c.via)
			if len(second) != c.second {
				t.Errorf("the second app got %d sessions, want %d", len(second), c.second)
			}
			if err := d.Check(); err != nil {
				t.Error(err)
			}
			for _, slot := range append(first, second...) {
				slot.release()
			}
			for _, b := range d.conns.budgets() {
				if b.open != 0 || b.sessions != 0 || len(b.apps) > 0 {
					t.Errorf("left over: %+v", *b)
				}
			}
		})
	}
}

func TestLimitsFollowMemoryAndFiles(t *testing.T) {
	want := map[string]int{"quic": 196_608, "webtransport": 131_072, "websocket": 400_000, "sse": 262_144}
	if got := New(Config{Memory: 24 << 30, Sockets: 400_000}).Stats().Limits; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// An app at its limit can resume its sessions, but cannot take the others' reserve by a change of transport.
func TestResumeAtTheLimit(t *testing.T) {
	d := New(Config{Sockets: 16})
	if _, err := openBackend(d, "demo", "over QUIC", overQUIC); err != nil {
		t.Fatal(err)
	}
	slots, _ := fillWith(d, "demo", overWebSocket)
	if _, err := openBackend(d, "demo", "over QUIC", overWebSocket); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("a move to TCP: %v", err)
	}
	for i, via := range []transport{overWebSocket, overQUIC} {
		if _, err := openBackend(d, "demo", slots[i].session.id, via); err != nil {
			t.Errorf("resuming over transport %d: %v", via, err)
		}
		slots[i].release()
	}
	if _, err := openBackend(d, "demo", "over QUIC", overWebSocket); err != nil {
		t.Errorf("a move to TCP, after another session has left it: %v", err)
	}
	if err := d.Check(); err != nil {
		t.Error(err)
	}
}

func TestResumeOverAnotherTransportAtTheShare(t *testing.T) {
	for name, cfg := range map[string]Config{
		"sessions": {Connections: 64}, "memory": {Memory: 8 << 20}, "files": {Sockets: 64},
	} {
		d := New(cfg)
		slots, _ := fillWith(d, "demo", overSSE)
		if _, err := openBackend(d, "other", "shrinks the share", overSSE); err != nil {
			t.Fatal(err)
		}
		if _, err := openBackend(d, "demo", slots[0].session.id, overWebSocket); err != nil {
			t.Errorf("at the share of %s: %v", name, err)
		}
		if err := d.Check(); err != nil {
			t.Error(err)
		}
	}

	d := New(Config{Memory: 8 << 20})
	slots, _ := fillWith(d, "demo", overSSE)
	id := slots[0].session.id
	if _, err := openBackend(d, "demo", id, overQUIC); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("a move that needs more than the share: %v", err)
	}
	slots[1].release()
	if _, err := openBackend(d, "demo", id, overWebTransport); err != nil {
		t.Errorf("a move for which the difference is free: %v", err)
	}
}

// bind opens a session. The connection stays open even if the session is refused.
func bind(t *testing.T, d *Door, id Identity, via transport) error {
	t.Helper()
	slot, err := d.acquireSlot(addr("192.0.2.2"), via, func(error) {})
	if err != nil {
		t.Fatal(err)
	}
	return slot.bindSession(session{id, id.User})
}

func TestGuestsLeaveSocketsToUsers(t *testing.T) {
	for _, overUDP := range []int{0, 1000} {
		d := New(Config{Memory: 4 << 30, Sockets: 160})
		d.cfg.GuestQuota = func(_ string, open, _, capacity int) error {
			if open >= capacity*80/100 {
				return tooMany(capacity, "too many guests")
			}
			return nil
		}
		for i := range overUDP {
			if _, err := openBackend(d, "demo", fmt.Sprint(i), overQUIC); err != nil {
				t.Fatal(err)
			}
		}
		guests := 0
		for bind(t, d, Identity{App: "demo", User: fmt.Sprint(guests), Guest: true}, overWebSocket) == nil {
			guests++
		}
		if users, _ := fillWith(d, "demo", overWebSocket); guests != 120 || len(users) != 30 {
			t.Errorf("beside %d QUIC sessions, guests got %d sockets and users %d", overUDP, guests, len(users))
		}
	}
}

func TestLastOfTheHeapIsForSmallerApps(t *testing.T) {
	short := false
	d := New(Config{NearlyShort: func() bool { return short }})
	open := func(app, user string) error { return bind(t, d, Identity{App: app, User: user}, overWebSocket) }
	for _, user := range []string{"a", "b", "c"} {
		if err := open("large", user); err != nil {
			t.Fatal(err)
		}
	}
	short = true
	if err := open("large", "d"); wire.Code(err) != wire.CodeOverloaded || d.Stats().Limited["app_share"] != 1 {
		t.Errorf("the app with most sessions: %v", err)
	}
	operator := bind(t, d, Identity{App: "large", User: "root", Operator: true}, overQUIC)
	if err := errors.Join(operator, open("large", "a"), open("small", "a"), open("small", "b")); err != nil {
		t.Errorf("an operator, a resumed session and another app: %v", err)
	}
}

func TestOneAddressCannotFillTheReserve(t *testing.T) {
	for name, cfg := range map[string]Config{
		"sessions": {Connections: 200}, "memory": {Memory: 512 << 20 / 10 * 9}, "files": {Sockets: 512},
	} {
		d := New(cfg)
		fillWith(d, "demo", overWebSocket)
		for _, via := range []transport{overWebTransport, overQUIC, overSSE, overWebSocket} {
			for {
				slot, err := d.acquireSlot(addr("192.0.2.9"), via, func(error) {})
				if err != nil {
					break
				}
				if via == overWebTransport {
					slot.authenticate()
				}
			}
		}
		if _, err := openBackend(d, "other", "1", overSSE); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	d := New(Config{Sockets: 512})
	fillWith(d, "demo", overWebSocket)
	for err := error(nil); err == nil; {
		_, err = d.acquireSlot(addr("192.0.2.9"), overWebSocket, func(error) {})
	}
	if _, err := openBackend(d, "other", "1", overWebSocket); err != nil {
		t.Errorf("after only WebSockets: %v", err)
	}
}

// The machine has 24 GiB and 20,000 files, of which sessions get 11,500.
func TestDefaultsOfLargeNode(t *testing.T) {
	d := New(Config{Memory: 24 << 30 / 10 * 9, Sockets: 11_500})
	for via, sessions := range map[transport]int{overQUIC: 60_000, overWebSocket: 10_000} {
		for i := range sessions {
			if _, err := openBackend(d, "demo", fmt.Sprint(via, "/", i), via); err != nil {
				t.Fatal(err)
			}
		}
		if got := d.conns.perAddress(via); got != maxPerAddress {
			t.Errorf("an address may have %d unauthenticated connections over transport %d", got, via)
		}
	}
}

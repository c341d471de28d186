package edge

import (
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

package edge

import (
	"net/netip"
	"testing"
)

// Check must detect the corruption of each connection counter.
func TestCheckDetectsCorruption(t *testing.T) {
	if err := newTestDoor("sim").Check(); err != nil {
		t.Errorf("an unused Door: %v", err)
	}
	alice := user{"demo", "alice"}
	for name, corrupt := range map[string]func(p *connTable){
		"a zero count for an address":                     func(p *connTable) { p.unauthenticated[netip.Prefix{}] = 0 },
		"more unauthenticated connections than open ones": func(p *connTable) { p.unauthenticated[netip.Prefix{}] = 1 },
		"a session of another connection":                 func(p *connTable) { p.sessions[session{}] = &connSlot{unauthenticated: true}; p.open = 1 },
		"an app count without sessions":                   func(p *connTable) { p.apps["demo"] = 1 },
		"a user count above the app count":                func(p *connTable) { p.users[alice] = 1 },
	} {
		d := newTestDoor("sim")
		corrupt(&d.conns)
		if d.Check() == nil {
			t.Errorf("%s is not noticed", name)
		}
	}
}

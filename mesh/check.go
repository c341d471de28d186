package mesh

import (
	"errors"
	"fmt"
)

// Check verifies the internal invariants of the member table, links, handshake counters and
// tunnels, and returns the violations.
func (m *Mesh) Check() error {
	return errors.Join(m.table.check(), m.handshakes.check(), m.tunnels.check())
}

// check verifies that members and links are stored under their own IDs and match the view.
func (t *table) check() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.batch != nil {
		t.publish()
	}
	view := t.view.Load()
	if len(view.Members) != len(t.all) || t.all[t.self] == nil {
		return fmt.Errorf("the cluster view has %d nodes and the node table has %d: the counts differ, or this node is missing", len(view.Members), len(t.all))
	}
	for id, e := range t.all {
		shown, ok := view.Member(id)
		if !ok || e.ID != id || shown.State != e.State || shown.Addr != e.Addr || shown.Linked != (t.link[id] != nil) {
			return fmt.Errorf("node %q is %v at %q in the node table, but the cluster view has %q, %v at %q", id, e.State, e.Addr, shown.ID, shown.State, shown.Addr)
		}
	}
	for id, l := range t.link {
		if l.node != id || id == t.self {
			return fmt.Errorf("the link stored for node %q connects to node %q", id, l.node)
		}
	}
	return nil
}

func (h *handshakes) check() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	sum := 0
	for from, n := range h.from {
		if sum += n; n <= 0 {
			return fmt.Errorf("invalid count %d of handshakes with %v: must be positive", n, from)
		}
	}
	if sum != h.all {
		return fmt.Errorf("%d handshakes are in progress, but the counter is %d", sum, h.all)
	}
	return nil
}

func (t *tunnels) check() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for node, all := range t.pipes {
		if len(all) == 0 {
			return fmt.Errorf("an unused tunnel route to %q is still stored", node)
		}
		for _, p := range all {
			if p.node != node {
				return fmt.Errorf("a tunnel route stored for node %q leads to node %q", node, p.node)
			}
		}
	}
	if len(t.routes) > routesKnown {
		return fmt.Errorf("%d packet routes are stored; the limit is %d", len(t.routes), routesKnown)
	}
	return nil
}

package mesh

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// Certificates are checked against Config.Now over TCP too.
func TestCustomClockOverTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimCluster(t, simnet.Options{})
		w.net.Cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		tcp := &overTCP{nodes: make(map[string]*node)}
		later := func() time.Time { return time.Now().Add(2 * identity.NodeLife) }
		var nodes []*node
		for i, addr := range []string{addrA, addrB} {
			cfg := tcp.config(w.config(string("ab"[i]), addr, addrA))
			cfg.Now, cfg.Credentials = later, credentialsAt(t, w.ca, cfg.Node, later())
			nodes = append(nodes, start(t, cfg))
			tcp.add(addr, nodes[i])
		}
		nodes[0].wait(20*time.Second, "linked over TCP", linked("b"))
	})
}

// A node restarts at a new address with its clock set back an hour. Peers must treat it as the
// newer process, not as a duplicate.
func TestClockSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimCluster(t, simnet.Options{})
		first := w.config("c", addrC, addrB)
		first.Now = func() time.Time { return time.Now().Add(time.Hour) }
		a, b := start(t, w.config("a", addrA)), start(t, w.config("b", addrB, addrA))
		c := start(t, first)
		for _, n := range []*node{a, b} {
			n.wait(20*time.Second, "links", linked("c"))
		}
		c.SetDraining(true)
		b.wait(20*time.Second, "draining", func(v *View) bool { m, _ := v.Member("c"); return m.State == Draining })
		c.kill()
		c = start(t, w.config("c", "10.0.0.9:7400", addrB))
		for _, n := range []*node{a, b} {
			n.wait(30*time.Second, "the node as it is now", func(v *View) bool {
				m, _ := v.Member("c")
				return m.Addr == "10.0.0.9:7400" && m.State == Alive && m.Linked
			})
		}
		if c.mu.Lock(); len(c.refused) > 0 {
			t.Errorf("it refuses %v", c.refused)
		}
		c.mu.Unlock()
	})
}

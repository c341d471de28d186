package mesh

import (
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// Check reports the violation of each invariant.
func TestCheckDetectsViolations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimCluster(t, simnet.Options{Latency: wan})
		a, _, _ := w.three()
		var b *entry
		var toB *link
		locked(&a.table.mu, func() { b, toB = a.table.all["b"], a.table.link["b"] })
		from := origin(&net.UDPAddr{IP: net.IPv4(192, 0, 2, 1)})
		for want, broken := range map[string]struct {
			mu           sync.Locker // the node is still running
			change, undo func()
		}{
			"the node table has 4":  {&a.table.mu, func() { a.table.all["d"] = b }, func() { delete(a.table.all, "d") }},
			`"b" is left`:           {&a.table.mu, func() { b.State = Left }, func() { b.State = Alive }},
			"connects to node":      {&a.table.mu, func() { a.table.link["b"] = &link{node: "c"} }, func() { a.table.link["b"] = toB }},
			"but the counter is 1":  {&a.handshakes.mu, func() { a.handshakes.all++ }, func() { a.handshakes.all-- }},
			"count 0 of handshakes": {&a.handshakes.mu, func() { a.handshakes.from[from] = 0 }, func() { delete(a.handshakes.from, from) }},
			"unused tunnel route":   {&a.tunnels.mu, func() { a.tunnels.pipes["b"] = nil }, func() { delete(a.tunnels.pipes, "b") }},
			`"b" leads to node "c"`: {&a.tunnels.mu, func() { a.tunnels.pipes["b"] = []*pipe{newPipe("c", nil)} }, func() { delete(a.tunnels.pipes, "b") }},
		} {
			locked(broken.mu, broken.change)
			if err := a.Check(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			locked(broken.mu, broken.undo)
			a.checkInvariants()
		}
	})
}

func locked(mu sync.Locker, do func()) {
	mu.Lock()
	defer mu.Unlock()
	do()
}

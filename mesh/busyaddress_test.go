package mesh

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A site's node shares its NAT address with clients whose handshakes keep that address busy. It
// therefore gets the short handshake timeout, and beside more of them also a Retry.
func TestSlowSiteBehindBusyAddress(t *testing.T) {
	for name, line := range map[string]siteLine{
		"thin":      thinLine,
		"satellite": {simnet.Line{Rate: 4000, Queue: 32 << 10, Loss: 0.05}, 2500 * time.Millisecond},
	} {
		for _, clients := range []int{handshakesFromRetry / 2, handshakesFrom - 8} {
			t.Run(fmt.Sprintf("%s beside %d clients", name, clients), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newFleet(t, 1)
					w.line.Store(&line)
					// The port is not the advertised one, which would be exempt from the address's limit.
					outside := &net.UDPAddr{IP: net.IPv4(10, 1, 0, 1), Port: 50_000}
					for _, n := range w.cloud {
						for i := range clients {
							n.handshakes.begin(&net.UDPAddr{IP: outside.IP, Port: 40_000 + i}, true, notExempt)
						}
						if n.handshakes.few(outside) {
							t.Fatalf("the address is not busy at %s", n.cfg.Node)
						}
					}
					box := w.startLeaf(0, func(c *Config) { c.Conn = w.net.Conn(outside.String()) })
					box.wait(2*time.Minute, "its links", linked("a", "b", "c"))
				})
			})
		}
	}
}

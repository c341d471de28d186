package mesh_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// access gives all clients the same last-mile link.
func access(a simnet.Access) act {
	return func(s *story) {
		for i := range s.peers {
			s.net.SetAccess(fmt.Sprintf("10.0.%d.%d", i, 11+i), a)
		}
	}
}

// Clients use realistic last-mile links, over both transports, while one node dies and another is
// cut off.
func TestFault07LastMiles(t *testing.T) {
	t.Parallel()
	for over, a := range map[string]simnet.Access{client.QUIC: simnet.Satellite, client.WebSocket: simnet.Cellular} {
		t.Run(over+" over "+a.Name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 20) {
				holds(t, scenario{seed: seed, over: over, acts: []act{
					access(a), untilAcked, chat(5 * time.Second), mark("dead", leader), kill(marked("dead"), 0), chat(9 * time.Second), restart,
					cut(follower), chat(5 * time.Second), heal(), access(simnet.Access{}), chat(time.Second),
				}})
			}
		})
	}
}

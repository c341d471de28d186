package faults_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// access gives all clients the same last-mile link.
func access(a simnet.Access) simcluster.Act {
	return func(s *simcluster.Story) {
		for i := range s.Peers {
			s.Net.SetAccess(fmt.Sprintf("10.0.%d.%d", i, 11+i), a)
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
			for seed := range simcluster.Rounds(1, 20) {
				simcluster.Holds(t, simcluster.Scenario{Seed: seed, Over: over, Acts: []simcluster.Act{
					access(a), simcluster.UntilAcked, simcluster.Chat(5 * time.Second), simcluster.Mark("dead", simcluster.Leader), simcluster.Kill(simcluster.Marked("dead"), 0), simcluster.Chat(9 * time.Second), simcluster.Restart,
					simcluster.Cut(simcluster.Follower), simcluster.Chat(5 * time.Second), simcluster.Heal(), access(simnet.Access{}), simcluster.Chat(time.Second),
				}})
			}
		})
	}
}

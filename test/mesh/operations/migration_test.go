package operations_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// inOneGroup waits until all nodes that have a room have it in the same group, with no data left in
// other groups.
func inOneGroup(room string) simcluster.Act {
	return func(s *simcluster.Story) {
		var is string
		for deadline := time.Now().Add(simcluster.OpenWithin); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
			homes := map[uint32]bool{}
			is = ""
			left := 0
			for id, r := range s.Nodes {
				groups, rest := r.Node.LivesIn("demo", room)
				for _, g := range groups {
					homes[g] = true
				}
				left += len(rest)
				is += fmt.Sprintf("%s: %v and a rest in %v; ", id, groups, rest)
			}
			if len(homes) == 1 && left == 0 {
				return
			}
		}
		s.T.Errorf("seed %d: %s is in %s", s.Seed, room, is)
	}
}

// TestRoomMoves migrates a room between regions while all users write and read.
func TestRoomMoves(t *testing.T) {
	t.Parallel()
	simcluster.Holds(t, simcluster.Scenario{Acts: []simcluster.Act{
		simcluster.UntilAcked, simcluster.Chat(2 * time.Second),
		simcluster.Move("lobby", simcluster.Nodes("sin-1")), simcluster.Chat(time.Second),
		simcluster.Move("lobby", simcluster.Nodes("iad-1")), simcluster.Chat(time.Second),
		simcluster.Move("lobby", simcluster.Nodes("fra-1")), simcluster.Chat(time.Second),
		simcluster.Move("lobby", simcluster.Nodes("sin-1")), inOneGroup("lobby"), simcluster.Chat(5 * time.Second),
	}})
}

// TestRoomMoveInterrupted kills a node at an arbitrary point of a migration.
func TestRoomMoveInterrupted(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(6, 200) {
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
			simcluster.UntilAcked, simcluster.Chat(2 * time.Second),
			func(s *simcluster.Story) {
				victim := []simcluster.Who{simcluster.Leader, simcluster.Others(simcluster.Leader), simcluster.All}[seed%3]
				for i, to := range []string{"sin", "fra", "iad"} {
					done := make(chan struct{})
					go func() {
						defer close(done)
						is, err := s.MoveTo("lobby", to)
						s.T.Logf("seed %d, %d: to %s: %+v, %v", seed, i, to, is, err)
					}()
					simcluster.Sometime(1500 * time.Millisecond)(s)
					if i == int(seed/3)%3 {
						simcluster.Kill(func(s *simcluster.Story) []string { return victim(s)[:1] }, 50)(s)
						simcluster.Sometime(3 * time.Second)(s)
						simcluster.Restart(s)
					}
					<-done
				}
			},
			simcluster.Move("lobby", simcluster.Nodes("iad-1")), inOneGroup("lobby"), simcluster.Chat(time.Second),
		}})
	}
}

// TestManyRoomsMove migrates many rooms back and forth concurrently, with packet loss and a
// temporarily partitioned region.
func TestManyRoomsMove(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range simcluster.Rounds(12, 100) {
		names = append(names, fmt.Sprint("room-", i))
	}
	simcluster.Holds(t, simcluster.Scenario{Rooms: names, Acts: []simcluster.Act{
		simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Noise(simnet.Noise{Loss: 0.01}),
		func(s *simcluster.Story) {
			var moves sync.WaitGroup
			for i, room := range names {
				moves.Go(func() {
					for k := range 3 {
						to := s.Peers[(i+k)%3].Region
						if is, err := s.MoveTo(room, to); err != nil || !is.Moved {
							s.T.Errorf("%s does not move to %s: %+v, %v", room, to, is, err)
						}
					}
				})
			}
			simcluster.Chat(time.Second)(s)
			simcluster.Cut(simcluster.Nodes("sin-1"))(s)
			simcluster.Chat(3 * time.Second)(s)
			s.Net.Heal()
			moves.Wait()
		},
		simcluster.Heal(), inOneGroup(names[0]), inOneGroup(names[len(names)-1]), simcluster.Chat(time.Second),
	}})
}

package mesh_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// moveTo retries a room move until it succeeds or fails permanently.
func (s *story) moveTo(room, region string) (is starling.RoomMove, err error) {
	args := []string{"demo", room, region}
	for deadline := time.Now().Add(openWithin); ; time.Sleep(50 * time.Millisecond) {
		if n := s.first(); n != nil {
			var answer []byte
			if answer, err = n.Operate(s.t.Context(), "rooms.move", args...); err == nil {
				ok(s.t, json.Unmarshal(answer, &is))
				if is.Moved {
					return is, nil
				}
				args = append(args[:3], fmt.Sprint(is.From))
			}
		}
		if time.Now().After(deadline) || err != nil && !wire.AsError(err).Retryable {
			return is, err
		}
	}
}

// move migrates a room to a node's region and waits for completion.
func move(room string, to who) act {
	return func(s *story) {
		region := s.regionOf(to(s)[0])
		is, err := s.moveTo(room, region)
		if err != nil || !is.Moved {
			s.t.Errorf("seed %d: %s does not move to %s: %+v, %v", s.seed, room, region, is, err)
		}
		s.t.Logf("%s moved to %s: %d events, senders waited %d ms", room, region, is.Of, is.PausedMs)
	}
}

func (s *story) regionOf(node string) string {
	return s.peers[slices.IndexFunc(s.peers, func(p starling.Peer) bool { return p.ID == node })].Region
}

// inOneGroup waits until all nodes that have a room have it in the same group, with no data left in
// other groups.
func inOneGroup(room string) act {
	return func(s *story) {
		var is string
		for deadline := time.Now().Add(openWithin); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
			homes := map[uint32]bool{}
			is = ""
			left := 0
			for id, r := range s.nodes {
				groups, rest := r.node.LivesIn("demo", room)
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
		s.t.Errorf("seed %d: %s is in %s", s.seed, room, is)
	}
}

// TestRoomMoves migrates a room between regions while all users write and read.
func TestRoomMoves(t *testing.T) {
	t.Parallel()
	holds(t, scenario{acts: []act{
		untilAcked, chat(2 * time.Second),
		move("lobby", nodes("sin-1")), chat(time.Second),
		move("lobby", nodes("iad-1")), chat(time.Second),
		move("lobby", nodes("fra-1")), chat(time.Second),
		move("lobby", nodes("sin-1")), inOneGroup("lobby"), chat(5 * time.Second),
	}})
}

// TestRoomMoveInterrupted kills a node at an arbitrary point of a migration.
func TestRoomMoveInterrupted(t *testing.T) {
	t.Parallel()
	for seed := range rounds(6, 200) {
		holds(t, scenario{seed: seed, acts: []act{
			untilAcked, chat(2 * time.Second),
			func(s *story) {
				victim := []who{leader, others(leader), all}[seed%3]
				for i, to := range []string{"sin", "fra", "iad"} {
					done := make(chan struct{})
					go func() {
						defer close(done)
						is, err := s.moveTo("lobby", to)
						s.t.Logf("seed %d, %d: to %s: %+v, %v", seed, i, to, is, err)
					}()
					sometime(1500 * time.Millisecond)(s)
					if i == int(seed/3)%3 {
						kill(func(s *story) []string { return victim(s)[:1] }, 50)(s)
						sometime(3 * time.Second)(s)
						restart(s)
					}
					<-done
				}
			},
			move("lobby", nodes("iad-1")), inOneGroup("lobby"), chat(time.Second),
		}})
	}
}

// TestManyRoomsMove migrates many rooms back and forth concurrently, with packet loss and a
// temporarily partitioned region.
func TestManyRoomsMove(t *testing.T) {
	t.Parallel()
	var names []string
	for i := range rounds(12, 100) {
		names = append(names, fmt.Sprint("room-", i))
	}
	holds(t, scenario{rooms: names, acts: []act{
		untilAcked, chat(2 * time.Second), noise(simnet.Noise{Loss: 0.01}),
		func(s *story) {
			var moves sync.WaitGroup
			for i, room := range names {
				moves.Go(func() {
					for k := range 3 {
						to := s.peers[(i+k)%3].Region
						if is, err := s.moveTo(room, to); err != nil || !is.Moved {
							s.t.Errorf("%s does not move to %s: %+v, %v", room, to, is, err)
						}
					}
				})
			}
			chat(time.Second)(s)
			cut(nodes("sin-1"))(s)
			chat(3 * time.Second)(s)
			s.net.Heal()
			moves.Wait()
		},
		heal(), inOneGroup(names[0]), inOneGroup(names[len(names)-1]), chat(time.Second),
	}})
}

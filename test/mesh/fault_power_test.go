package mesh_test

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// The TestFault tests cover the rows of the fault matrix, by number, as far as they can run in
// virtual time.

// heals is how long users may be affected by the loss of a leader: three election timeouts, each
// drawn between 1.5 s and 3 s for groups whose voters are far apart. Sends are ordered, so within
// this time a node must also notice that its forwarded proposals get no response.
const heals = 3 * 3 * time.Second

// Nodes are killed: acked messages survive, and a new leader is elected soon.
func TestFault01Kills(t *testing.T) {
	t.Parallel()
	for name, who := range map[string]who{"follower": follower, "leader": leader, "minority": nodes("sin-1", "gru-1"), "all": all} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 50) {
				var killed time.Time
				sc := scenario{seed: seed, acts: []act{
					untilAcked, sometime(2 * time.Second), mark("dead", who), now(&killed), kill(marked("dead"), 0),
					chat(9 * time.Second), restart, chat(time.Second),
				}}
				if name == "minority" {
					sc.regions = []string{"fra", "iad", "sin", "gru", "syd"}
				}
				if h := holds(t, sc); name != "all" {
					within(t, h, killed, heals)
				}
			}
		})
	}
}

// now records the current time.
func now(at *time.Time) act { return func(*story) { *at = time.Now() } }

// within checks that a send to the lobby that started after the given moment is acked soon after
// that moment.
func within(t *testing.T, h *oracle.History, moment time.Time, d time.Duration) {
	t.Helper()
	first := int64(0)
	for _, s := range h.Sends {
		if s.Room == "lobby" && s.Outcome == oracle.Acked && s.Call > moment.UnixNano() && (first == 0 || s.Return < first) {
			first = s.Return
		}
	}
	if took := time.Duration(first - moment.UnixNano()); first == 0 || took > d {
		t.Errorf("the first ack of a later send comes after %v, not within %v", took, d)
	} else {
		t.Logf("the first ack of a later send comes after %v", took)
	}
}

// One node repeatedly loses power in the middle of a write, each time a few writes later.
func TestFault02PowerGoesAtAnyWrite(t *testing.T) {
	t.Parallel()
	for seed := range rounds(2, 100) {
		var acts []act
		for round := range 4 {
			acts = append(acts, untilAcked, chat(time.Second), mark("victim", leader), func(s *story) {
				disk(marked("victim"), simdisk.PowerOff{After: s.rng.IntN(60) + 20*round})(s)
			}, dies("victim", syscall.EIO, 30*time.Second), losePower("victim"), restart, chat(2*time.Second))
		}
		holds(t, scenario{seed: seed, acts: acts})
	}
}

// dies waits for nodes to exit, each with an error.
func dies(name string, want error, within time.Duration) act {
	return func(s *story) {
		for _, id := range s.named[name] {
			if err := s.died(id, within); !errors.Is(err, want) {
				s.t.Errorf("seed %d: %s ended with %v, want %v, within %v", s.seed, id, err, want, within)
			} else if s.seed == 0 {
				s.t.Logf("%s ended with: %v", id, err)
			}
		}
	}
}

// losePower discards unsynced data from the disks of stopped nodes.
func losePower(name string) act {
	return func(s *story) {
		for _, id := range s.named[name] {
			s.disks[id] = s.disks[id].PowerLoss(0)
		}
	}
}

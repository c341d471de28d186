package faults_test

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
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
	for name, who := range map[string]simcluster.Who{"follower": simcluster.Follower, "leader": simcluster.Leader, "minority": simcluster.Nodes("sin-1", "gru-1"), "all": simcluster.All} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 50) {
				var killed time.Time
				sc := simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Sometime(2 * time.Second), simcluster.Mark("dead", who), now(&killed), simcluster.Kill(simcluster.Marked("dead"), 0),
					simcluster.Chat(9 * time.Second), simcluster.Restart, simcluster.Chat(time.Second),
				}}
				if name == "minority" {
					sc.Regions = []string{"fra", "iad", "sin", "gru", "syd"}
				}
				if h := simcluster.Holds(t, sc); name != "all" {
					within(t, h, killed, heals)
				}
			}
		})
	}
}

// now records the current time.
func now(at *time.Time) simcluster.Act { return func(*simcluster.Story) { *at = time.Now() } }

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
	for seed := range simcluster.Rounds(2, 100) {
		var acts []simcluster.Act
		for round := range 4 {
			acts = append(acts, simcluster.UntilAcked, simcluster.Chat(time.Second), simcluster.Mark("victim", simcluster.Leader), func(s *simcluster.Story) {
				disk(simcluster.Marked("victim"), simdisk.PowerOff{After: s.Rng.IntN(60) + 20*round})(s)
			}, dies("victim", syscall.EIO, 30*time.Second), losePower("victim"), simcluster.Restart, simcluster.Chat(2*time.Second))
		}
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: acts})
	}
}

// dies waits for nodes to exit, each with an error.
func dies(name string, want error, within time.Duration) simcluster.Act {
	return func(s *simcluster.Story) {
		for _, id := range s.Named[name] {
			if err := s.Died(id, within); !errors.Is(err, want) {
				s.T.Errorf("seed %d: %s ended with %v, want %v, within %v", s.Seed, id, err, want, within)
			} else if s.Seed == 0 {
				s.T.Logf("%s ended with: %v", id, err)
			}
		}
	}
}

// losePower discards unsynced data from the disks of stopped nodes.
func losePower(name string) simcluster.Act {
	return func(s *simcluster.Story) {
		for _, id := range s.Named[name] {
			s.Disks[id] = s.Disks[id].PowerLoss(0)
		}
	}
}

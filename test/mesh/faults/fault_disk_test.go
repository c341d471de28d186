package faults_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// The leader's disk fails. Its process exits with the cause and the other nodes continue. Once the
// disk is repaired, the node returns with all acked messages.
func TestFault03DiskFails(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		fault simdisk.Fault
		want  error
	}{
		"sync":        {simdisk.FailSync{}, syscall.EIO},
		"sync of log": {simdisk.FailSync{Files: "*.log"}, syscall.EIO},
		"full":        {simdisk.Full{}, syscall.ENOSPC},
		"short write": {simdisk.Full{After: 10_001}, syscall.ENOSPC},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 30) {
				var broken time.Time
				h := simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Mark("victim", simcluster.Leader), now(&broken), disk(simcluster.Marked("victim"), x.fault),
					dies("victim", x.want, 30*time.Second), simcluster.Chat(7 * time.Second), simcluster.Heal(), simcluster.Restart, simcluster.Chat(time.Second),
				}})
				within(t, h, broken, heals)
			}
		})
	}
}

// An unreadable disk stops its node at the first read.
func TestFault03DiskCannotBeRead(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(1, 30) {
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
			simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Mark("victim", simcluster.Follower), simcluster.Kill(simcluster.Marked("victim"), 0),
			disk(simcluster.Marked("victim"), simdisk.FailRead{}), simcluster.Chat(time.Second), simcluster.Restart,
			dies("victim", syscall.EIO, 30*time.Second), simcluster.Chat(2 * time.Second), simcluster.Heal(), simcluster.Restart, simcluster.Chat(2 * time.Second),
		}})
	}
}

// While a node is down, the tail of its log is corrupted, or its disk is replaced by an older copy
// or an empty one. The node has lost entries that it acknowledged, and must neither vote nor serve
// until it has caught up. Another node is cut off at the same time, so its vote would decide. The
// old copy is from an earlier incarnation: one from the same incarnation is detected only ten
// minutes later.
func TestFault04DiskForgets(t *testing.T) {
	t.Parallel()
	for name, forget := range map[string]simcluster.Act{
		"truncated":   damage(simdisk.Truncate{Files: "*.log", By: 3000}),
		"torn":        damage(simdisk.Tear{Files: "*.log"}),
		"bit flipped": damage(simdisk.Flip{Files: "*.log", At: -700, Bytes: 8}),
		"old copy":    putBack,
		"empty":       func(s *simcluster.Story) { s.Disks[s.Named["victim"][0]] = simdisk.New(99) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 30) {
				simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Mark("victim", simcluster.Follower), copyDisk, simcluster.Kill(simcluster.Marked("victim"), 0), simcluster.Restart, simcluster.Chat(3 * time.Second),
					// The following writes need the victim's ack.
					simcluster.Mark("away", simcluster.Others(either(simcluster.Leader, simcluster.Marked("victim")))), simcluster.Cut(simcluster.Marked("away")), simcluster.Chat(3 * time.Second),
					simcluster.Kill(either(simcluster.Leader, simcluster.Marked("victim")), 0), forget, mend,
					func(s *simcluster.Story) { s.Start(s.Named["victim"][0]) }, simcluster.Chat(5 * time.Second),
					simcluster.Restart, simcluster.Chat(2 * time.Second),
				}})
			}
		})
	}
}

// either selects the union of a and b.
func either(a, b simcluster.Who) simcluster.Who {
	return func(s *simcluster.Story) []string { return append(a(s), b(s)...) }
}

func damage(f simdisk.Fault) simcluster.Act {
	return func(s *simcluster.Story) { disk(simcluster.Marked("victim"), f)(s) }
}

// copyDisk saves a copy of the victim's disk, and putBack restores it.
func copyDisk(s *simcluster.Story) {
	for _, id := range s.Named["victim"] {
		s.Copies[id] = s.Disks[id].Copy()
	}
}

func putBack(s *simcluster.Story) {
	for _, id := range s.Named["victim"] {
		s.Disks[id] = s.Copies[id]
	}
}

// mend heals only the network.
func mend(s *simcluster.Story) { s.Net.Heal() }

// The leader's disk stalls, temporarily or permanently. The leader steps down, clients see latency
// and then a new leader, and nothing is lost.
func TestFault05DiskStalls(t *testing.T) {
	t.Parallel()
	for _, stall := range []time.Duration{time.Second, 10 * time.Second, 0} {
		t.Run(stall.String(), func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 30) {
				var stalled time.Time
				h := simcluster.Holds(t, simcluster.Scenario{Seed: seed, Calm: true, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Mark("victim", simcluster.Leader), now(&stalled),
					disk(simcluster.Marked("victim"), simdisk.Stall{For: stall}), simcluster.Chat(15 * time.Second), simcluster.Heal(), simcluster.Chat(2 * time.Second),
				}})
				// 2 s for detection, plus an election and the client's route to the new leader.
				within(t, h, stalled, 3*time.Second+heals)
			}
		})
	}
}

// Slow disks add latency and have no other effect.
func TestFault05DisksAreSlow(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(1, 30) {
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Calm: true, Acts: []simcluster.Act{
			simcluster.UntilAcked, disk(simcluster.Leader, simdisk.Slow{Sync: 300 * time.Millisecond}), simcluster.Chat(5 * time.Second),
			disk(simcluster.Follower, simdisk.Slow{Sync: 700 * time.Millisecond}), simcluster.Chat(5 * time.Second), simcluster.Heal(), simcluster.Chat(time.Second),
		}})
	}
}

// A table of the store is corrupted while its node is down. The node exits with an error as soon as
// it reads the table; with an empty disk it catches up.
func TestFault04TableIsDamaged(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(1, 30) {
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
			simcluster.UntilAcked, simcluster.Chat(2 * time.Second), simcluster.Mark("victim", simcluster.Follower), simcluster.Kill(simcluster.Marked("victim"), 0), simcluster.Restart, // flushes the log to a table
			simcluster.Chat(2 * time.Second), simcluster.Kill(simcluster.Marked("victim"), 0), damage(simdisk.Flip{Files: "*.sst", At: 100, Bytes: 200}), simcluster.Restart,
			func(s *simcluster.Story) {
				id := s.Named["victim"][0]
				if err := s.Died(id, 30*time.Second); err == nil || !strings.Contains(err.Error(), "corruption") {
					s.T.Errorf("seed %d: %s ended with %v, not because of its table", s.Seed, id, err)
				}
			}, simcluster.Chat(2 * time.Second),
			func(s *simcluster.Story) { s.Disks[s.Named["victim"][0]] = simdisk.New(99) }, simcluster.Restart, simcluster.Chat(3 * time.Second),
		}})
	}
}

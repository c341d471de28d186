package mesh_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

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
			for seed := range rounds(1, 30) {
				var broken time.Time
				h := holds(t, scenario{seed: seed, acts: []act{
					untilAcked, chat(2 * time.Second), mark("victim", leader), now(&broken), disk(marked("victim"), x.fault),
					dies("victim", x.want, 30*time.Second), chat(7 * time.Second), heal(), restart, chat(time.Second),
				}})
				within(t, h, broken, heals)
			}
		})
	}
}

// An unreadable disk stops its node at the first read.
func TestFault03DiskCannotBeRead(t *testing.T) {
	t.Parallel()
	for seed := range rounds(1, 30) {
		holds(t, scenario{seed: seed, acts: []act{
			untilAcked, chat(2 * time.Second), mark("victim", follower), kill(marked("victim"), 0),
			disk(marked("victim"), simdisk.FailRead{}), chat(time.Second), restart,
			dies("victim", syscall.EIO, 30*time.Second), chat(2 * time.Second), heal(), restart, chat(2 * time.Second),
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
	for name, forget := range map[string]act{
		"truncated":   damage(simdisk.Truncate{Files: "*.log", By: 3000}),
		"torn":        damage(simdisk.Tear{Files: "*.log"}),
		"bit flipped": damage(simdisk.Flip{Files: "*.log", At: -700, Bytes: 8}),
		"old copy":    putBack,
		"empty":       func(s *story) { s.disks[s.named["victim"][0]] = simdisk.New(99) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 30) {
				holds(t, scenario{seed: seed, acts: []act{
					untilAcked, chat(2 * time.Second), mark("victim", follower), copyDisk, kill(marked("victim"), 0), restart, chat(3 * time.Second),
					// The following writes need the victim's ack.
					mark("away", others(either(leader, marked("victim")))), cut(marked("away")), chat(3 * time.Second),
					kill(either(leader, marked("victim")), 0), forget, mend,
					func(s *story) { s.start(s.named["victim"][0]) }, chat(5 * time.Second),
					restart, chat(2 * time.Second),
				}})
			}
		})
	}
}

// either selects the union of a and b.
func either(a, b who) who { return func(s *story) []string { return append(a(s), b(s)...) } }

func damage(f simdisk.Fault) act { return func(s *story) { disk(marked("victim"), f)(s) } }

// copyDisk saves a copy of the victim's disk, and putBack restores it.
func copyDisk(s *story) {
	for _, id := range s.named["victim"] {
		s.copies[id] = s.disks[id].Copy()
	}
}

func putBack(s *story) {
	for _, id := range s.named["victim"] {
		s.disks[id] = s.copies[id]
	}
}

// mend heals only the network.
func mend(s *story) { s.net.Heal() }

// The leader's disk stalls, temporarily or permanently. The leader steps down, clients see latency
// and then a new leader, and nothing is lost.
func TestFault05DiskStalls(t *testing.T) {
	t.Parallel()
	for _, stall := range []time.Duration{time.Second, 10 * time.Second, 0} {
		t.Run(stall.String(), func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 30) {
				var stalled time.Time
				h := holds(t, scenario{seed: seed, calm: true, acts: []act{
					untilAcked, chat(2 * time.Second), mark("victim", leader), now(&stalled),
					disk(marked("victim"), simdisk.Stall{For: stall}), chat(15 * time.Second), heal(), chat(2 * time.Second),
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
	for seed := range rounds(1, 30) {
		holds(t, scenario{seed: seed, calm: true, acts: []act{
			untilAcked, disk(leader, simdisk.Slow{Sync: 300 * time.Millisecond}), chat(5 * time.Second),
			disk(follower, simdisk.Slow{Sync: 700 * time.Millisecond}), chat(5 * time.Second), heal(), chat(time.Second),
		}})
	}
}

// A table of the store is corrupted while its node is down. The node exits with an error as soon as
// it reads the table; with an empty disk it catches up.
func TestFault04TableIsDamaged(t *testing.T) {
	t.Parallel()
	for seed := range rounds(1, 30) {
		holds(t, scenario{seed: seed, acts: []act{
			untilAcked, chat(2 * time.Second), mark("victim", follower), kill(marked("victim"), 0), restart, // flushes the log to a table
			chat(2 * time.Second), kill(marked("victim"), 0), damage(simdisk.Flip{Files: "*.sst", At: 100, Bytes: 200}), restart,
			func(s *story) {
				id := s.named["victim"][0]
				if err := s.died(id, 30*time.Second); err == nil || !strings.Contains(err.Error(), "corruption") {
					s.t.Errorf("seed %d: %s ended with %v, not because of its table", s.seed, id, err)
				}
			}, chat(2 * time.Second),
			func(s *story) { s.disks[s.named["victim"][0]] = simdisk.New(99) }, restart, chat(3 * time.Second),
		}})
	}
}

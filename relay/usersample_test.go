package relay

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// star is one room's state on some nodes, which all send to the first. That one has no users.
type star struct {
	nodes []*presenceState
	sent  []uint64
	now   time.Time
	// hashes counts those that were sent. With old, the last node sends none, like one of release 0.7.0.
	hashes int
	old    bool
}

// newStar gives each further node the users with the numbers in a half-open range.
func newStar(ranges ...[2]int) *star {
	s := &star{now: time.UnixMilli(1_000_000), sent: make([]uint64, 1+len(ranges))}
	for i, users := range slices.Insert(ranges, 0, [2]int{}) {
		s.nodes = append(s.nodes, newPresenceState(fmt.Sprint("node", i), roomLease, rotatingTieBreaker))
		for n := users[0]; n < users[1]; n++ {
			s.nodes[i].join(fmt.Sprint("user", n))
		}
	}
	return s
}

// users passes one update, and returns the first node's count.
func (s *star) users() int {
	s.now = s.now.Add(wire.AggregateEvery)
	root := s.nodes[0]
	for i := 1; i < len(s.nodes); i++ {
		node := s.nodes[i]
		node.tick(s.now)
		var shares []*wire.Share
		shares, s.sent[i], _ = node.changesSince(root.self, true, s.sent[i], s.now)
		for _, share := range shares {
			if s.old && i == len(s.nodes)-1 {
				share.UserSample = nil
			}
			s.hashes += len(share.UserSample)
		}
		root.merge(node.self, false, shares, s.now)
	}
	return root.view().users
}

func TestUsersCountOnce(t *testing.T) {
	for name, c := range map[string]struct {
		ranges    [][2]int
		old       bool
		want      int
		tolerance float64
	}{
		"one user":          {ranges: [][2]int{{0, 1}, {0, 1}, {0, 1}}, want: 1},
		"full samples":      {ranges: [][2]int{{0, 256}, {100, 356}, {300, 400}}, want: 400},
		"large, no overlap": {ranges: [][2]int{{0, 20_000}, {20_000, 25_000}}, want: 25_000},
		"large, the same":   {ranges: [][2]int{{0, 20_000}, {0, 20_000}}, want: 20_000},
		"large, half":       {ranges: [][2]int{{0, 20_000}, {10_000, 30_000}}, want: 30_000, tolerance: 0.05},
		"large, a tenth": {
			ranges: [][2]int{{0, 9000}, {8000, 17_000}, {16_000, 25_000}}, want: 25_000, tolerance: 0.05,
		},
		"small inside a large": {ranges: [][2]int{{0, 20_000}, {0, 200}}, want: 20_000, tolerance: 0.01},
		"an older node adds":   {ranges: [][2]int{{0, 10}, {5, 15}, {0, 3}}, old: true, want: 18},
	} {
		s := newStar(c.ranges...)
		s.old = c.old
		got := s.users()
		t.Logf("%s: %d of %d", name, got, c.want)
		if math.Abs(float64(got-c.want)) > c.tolerance*float64(c.want) || s.hashes > len(c.ranges)*maxUserSample {
			t.Errorf("%s: got %d users from %d hashes, want %d", name, got, s.hashes, c.want)
		}
	}
}

func TestUserSampleFollowsChanges(t *testing.T) {
	s := newStar([2]int{0, 1000}, [2]int{0, 10})
	s.users()
	for n := 5; n < 1000; n++ {
		s.nodes[1].leave(fmt.Sprint("user", n))
	}
	if got := s.users(); got != 10 {
		t.Errorf("after a large room has emptied: got %d users, want 10", got)
	}
	s.nodes[1].leave("user0")
	s.nodes[1].join("newcomer")
	if got := s.users(); got != 11 {
		t.Errorf("after a change that keeps the node's counts: got %d users, want 11", got)
	}
}

// Typing repeats no sample. A sample that is not renewed, as over an older node, expires.
func TestUserSampleIsSentOncePerLease(t *testing.T) {
	s := newStar([2]int{0, 10}, [2]int{0, 10})
	const updates = 64
	typeAndCount := func() (users []int) {
		for i := range updates {
			for _, node := range s.nodes[1:] {
				node.typing("user0", i%2 == 0, s.now)
			}
			users = append(users, s.users())
		}
		return slices.Compact(users)
	}
	renewals := int(updates * wire.AggregateEvery / roomLease.renew)
	if got := typeAndCount(); !slices.Equal(got, []int{10}) || s.hashes != 20*renewals {
		t.Errorf("got %v users from %d hashes", got, s.hashes)
	}
	s.old = true
	if got := typeAndCount(); !slices.Equal(got, []int{10, 20}) {
		t.Errorf("without samples: got %v users", got)
	}
}

func TestUserSampleIsLimited(t *testing.T) {
	for hashes, want := range map[int]bool{maxUserSample: true, maxUserSample + 1: false} {
		a := &wire.Aggregate{Shares: []*wire.Share{{Node: "iad", UserSample: make([]uint32, hashes)}}}
		if validAggregate(a) != want {
			t.Errorf("%d hashes: valid is %v", hashes, !want)
		}
	}
}

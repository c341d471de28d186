package faults_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// signIn connects a new user who is nearest to the given node.
func signIn(w simcluster.Who) simcluster.Act {
	return func(s *simcluster.Story) {
		nearest := w(s)[0]
		var order []int
		for i, p := range s.Peers {
			if p.ID == nearest {
				order = append([]int{i}, order...)
			} else {
				order = append(order, i)
			}
		}
		c := s.Dial("new", order...)
		_, err := c.History(s.T.Context(), s.Rooms[0], 0, 1)
		ok(s.T, err)
		ok(s.T, c.Close())
	}
}

// inTime checks that timestamps never decrease within a room.
func inTime(s *simcluster.Story) {
	for _, room := range s.Rooms {
		last := client.Event{}
		for more := true; more; {
			page, err := s.Clients[0].History(s.T.Context(), room, last.Seq, 0, client.Linearizable())
			ok(s.T, err)
			for _, e := range page.Events {
				if e.Time.Before(last.Time) {
					s.T.Errorf("seed %d: %s has %v at %v, and %d before it at %v", s.Seed, room, e.Seq, e.Time, last.Seq, last.Time)
				}
				last = e
			}
			more = page.More
		}
	}
}

// Node clocks are set an hour ahead or back during a chat, and drift by 1%. Leaders then change and
// nodes restart. Every user who signs in finds a node that accepts the token.
func TestFault06Clocks(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]simcluster.Act{
		"an hour ahead": simcluster.Set(simcluster.Leader, time.Hour, 0),
		"an hour back":  simcluster.Set(simcluster.Leader, -time.Hour, 0),
		"all drift": func(s *simcluster.Story) {
			simcluster.Set(simcluster.Leader, 0, 0.01)(s)
			simcluster.Set(simcluster.Follower, 0, -0.01)(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 20) {
				var killed time.Time
				h := simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Chat(time.Second), simcluster.Mark("wrong", simcluster.Leader), change, simcluster.Chat(2 * time.Second), signIn(simcluster.Marked("wrong")),
					now(&killed), simcluster.Kill(simcluster.Marked("wrong"), 0), simcluster.Chat(9 * time.Second), // new leaders, with other clocks
					simcluster.Restart, simcluster.Chat(3 * time.Second), signIn(simcluster.Marked("wrong")), simcluster.Set(simcluster.All, 0, 0), simcluster.Chat(2 * time.Second), inTime,
				}})
				within(t, h, killed, heals)
			}
		})
	}
}

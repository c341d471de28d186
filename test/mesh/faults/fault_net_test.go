package faults_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A bad network costs throughput, not correctness.
func TestFault07BadNetwork(t *testing.T) {
	t.Parallel()
	for _, n := range []simnet.Noise{
		{Loss: 0.01}, {Loss: 0.05}, {Loss: 0.2},
		{Bursts: simnet.Bursts{For: 300 * time.Millisecond, Every: 3 * time.Second}},
		{Replay: 0.2}, {Jitter: 50 * time.Millisecond}, {Corrupt: 0.05},
		{Loss: 0.02, Replay: 0.05, Corrupt: 0.02, Jitter: 20 * time.Millisecond},
	} {
		t.Run(n.String(), func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 20) {
				simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: []simcluster.Act{simcluster.UntilAcked, simcluster.Noise(n), simcluster.BusyChat(5 * time.Second), simcluster.Heal(), simcluster.Chat(time.Second)}})
			}
		})
	}
}

// Nodes are partitioned in many ways; clients can reach all of them.
func TestFault08Partitions(t *testing.T) {
	t.Parallel()
	five := []string{"fra", "iad", "sin", "gru", "syd"}
	for name, x := range map[string]struct {
		regions []string
		cut     simcluster.Act
	}{
		"a follower": {nil, simcluster.Cut(simcluster.Follower)},
		"the leader": {nil, simcluster.Cut(simcluster.Leader)},
		"everybody": {nil, func(s *simcluster.Story) {
			simcluster.Cut(simcluster.Follower)(s)
			simcluster.Cut(simcluster.Leader)(s)
		}},
		"the leader hears nobody":        {nil, simcluster.Deafen(simcluster.Leader)},
		"a follower hears nobody":        {nil, simcluster.Deafen(simcluster.Follower)},
		"nobody hears the leader":        {nil, simcluster.Deafen(simcluster.Others(simcluster.Leader))},
		"the leader comes and goes":      {nil, simcluster.Flap(simcluster.Leader)},
		"a follower comes and goes":      {nil, simcluster.Flap(simcluster.Follower)},
		"two of five":                    {five, simcluster.Cut(simcluster.Nodes("fra-1", "syd-1"))},
		"the leader's link to one other": {nil, func(s *simcluster.Story) { s.Net.Cut(s.Hosts(simcluster.Leader(s)), s.Hosts(simcluster.Follower(s))) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 20) {
				simcluster.Holds(t, simcluster.Scenario{Seed: seed, Regions: x.regions, Acts: []simcluster.Act{
					simcluster.UntilAcked, simcluster.Sometime(2 * time.Second), x.cut, simcluster.Chat(9 * time.Second), simcluster.Heal(), simcluster.Chat(3 * time.Second),
				}})
			}
		})
	}
}

// The negative control: the disk of a partitioned leader lacks what was acked meanwhile. Its local
// read is rejected when it is checked as a linearizable read.
func TestLocalReadOfAnOldLeaderIsRefused(t *testing.T) {
	t.Parallel()
	stale := func(s *simcluster.Story) {
		id := s.Named["old"][0]
		for i, p := range s.Peers {
			if p.ID != id {
				continue
			}
			c := s.Dial("stale", i)
			defer c.Close()
			read := oracle.Read{Observer: "stale", App: "demo", Room: "lobby", Linearizable: true, Call: time.Now().UnixNano()}
			ctx, cancel := context.WithTimeout(s.T.Context(), simcluster.OpenWithin)
			defer cancel()
			page, err := c.History(ctx, "lobby", 0, 1) // without Linearizable
			ok(s.T, err)
			read.Head, read.Return = page.Head, time.Now().UnixNano()
			s.Rec.Add(read)
		}
	}
	found, _ := simcluster.Play(t, simcluster.Scenario{Acts: []simcluster.Act{
		simcluster.UntilAcked, simcluster.Chat(time.Second), simcluster.Mark("old", simcluster.Leader), simcluster.Cut(simcluster.Marked("old")), simcluster.Chat(10 * time.Second), stale, simcluster.Heal(), simcluster.Chat(time.Second),
	}})
	refused := slices.IndexFunc(found, func(f oracle.Finding) bool { return f.Rule == oracle.RealTime && !f.Undecided })
	if refused < 0 {
		t.Errorf("found %v; a stale read is not among it", found)
	} else {
		t.Logf("as it should: %v", found[refused])
	}
	for _, f := range found {
		if f.Rule != oracle.RealTime {
			t.Errorf("found %v", f)
		}
	}
}

// The directory group has no quorum. Groups that have one keep serving their rooms and creating new
// ones.
func TestFault16DirectoryWithoutQuorum(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(1, 20) {
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Regions: []string{"fra", "iad", "sin", "gru", "syd"}, Acts: []simcluster.Act{
			simcluster.UntilAcked, simcluster.Chat(2 * time.Second), killDirectory, makeRooms, simcluster.Chat(3 * time.Second), simcluster.Restart, simcluster.Chat(2 * time.Second),
		}})
	}
}

// killDirectory kills two directory voters, chosen so that a room group keeps its quorum.
func killDirectory(s *simcluster.Story) {
	n := s.Nodes[s.Peers[0].ID].Node
	dir := n.VotersOf(0)
	for _, pair := range [][]string{{dir[0], dir[1]}, {dir[0], dir[2]}, {dir[1], dir[2]}} {
		for group := range uint32(len(s.Peers)) {
			if g := n.VotersOf(group + 1); len(g) == 3 && !hasAll(g, pair) {
				simcluster.Kill(simcluster.Nodes(pair...), 0)(s)
				return
			}
		}
	}
	s.T.Fatal("every group has the voters of the directory: the test needs other regions")
}

func hasAll(list, of []string) bool {
	return !slices.ContainsFunc(of, func(x string) bool { return !slices.Contains(list, x) })
}

// makeRooms sends to rooms that do not exist yet. Those whose group has a quorum must be created.
func makeRooms(s *simcluster.Story) {
	at := slices.IndexFunc(s.Peers, func(p starling.Peer) bool { return s.Nodes[p.ID] != nil })
	n := s.Nodes[s.Peers[at].ID].Node
	made := 0
	for i := range 30 {
		room := fmt.Sprint("new-", i)
		group, err := n.GroupOf("demo", room)
		ok(s.T, err)
		alive := 0
		for _, v := range n.VotersOf(group) {
			if s.Nodes[v] != nil {
				alive++
			}
		}
		if alive < 2 || made == 3 {
			continue
		}
		ctx, cancel := context.WithTimeout(s.T.Context(), 2*heals)
		x := oracle.Send{App: "demo", Room: room, User: "user-" + s.Peers[at].Region, ID: room, Hash: oracle.Sum("x"), Call: time.Now().UnixNano(), Outcome: oracle.Acked}
		ack, err := s.Clients[at].Publish(ctx, client.Message{Room: room, ID: x.ID, Content: "x"})
		cancel()
		if err != nil {
			s.T.Errorf("seed %d: %s of group %d, which has a quorum, was not made: %v", s.Seed, room, group, err)
			continue
		}
		x.Seq, x.Return = ack.Seq, time.Now().UnixNano()
		s.Rec.Add(x)
		made++
		s.Rooms = append(s.Rooms, room) // read at the end
		for i, p := range s.Peers {
			s.Follow(s.Clients[i], "follower-"+p.Region, room)
		}
	}
	if made == 0 {
		s.T.Errorf("seed %d: no room was made", s.Seed)
	}
}

package simcluster

import (
	"os"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// Who selects nodes at the time a step runs.
type Who func(s *Story) []string

// Nodes selects nodes by ID.
func Nodes(ids ...string) Who { return func(*Story) []string { return ids } }

// All selects every node.
func All(s *Story) (ids []string) {
	for _, p := range s.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// Leader selects the lobby's leader, waiting until there is one.
func Leader(s *Story) []string {
	for deadline := time.Now().Add(OpenWithin); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if id := s.Leads(); id != "" {
			return []string{id}
		}
	}
	s.T.Fatalf("seed %d: nobody leads %s", s.Seed, s.Rooms[0])
	return nil
}

// Leads returns the lobby's current leader, or "" if there is none.
func (s *Story) Leads() string {
	for id, r := range s.Nodes {
		for _, lead := range r.Node.Holds("demo", s.Rooms[0]) {
			if lead == id {
				return id
			}
		}
	}
	return ""
}

// Follower selects a node that does not lead the lobby.
func Follower(s *Story) []string {
	rest := Others(Leader)(s)
	return rest[:1]
}

// Others selects the nodes that w does not.
func Others(w Who) Who {
	return func(s *Story) []string {
		not := w(s)
		return slices.DeleteFunc(All(s), func(id string) bool { return slices.Contains(not, id) })
	}
}

func (s *Story) Hosts(ids []string) (hosts []string) {
	for _, id := range ids {
		hosts = append(hosts, s.Host(id))
	}
	return hosts
}

const (
	// busyMargin is how long senders keep their full rate before and after a step.
	busyMargin = 500 * time.Millisecond
	// lullSlowdown divides their rate in between.
	lullSlowdown = 6
)

// Chat lets time pass. Faults must find sends in flight, but most of a long wait only lets a
// timeout expire, so senders slow down in the middle of it unless STARLING_LONG is set.
func Chat(d time.Duration) Act {
	if d <= 2*busyMargin || os.Getenv("STARLING_LONG") != "" {
		return BusyChat(d)
	}
	return func(s *Story) {
		time.Sleep(busyMargin)
		s.lull.Store(!s.Calm)
		time.Sleep(d - 2*busyMargin)
		s.lull.Store(false)
		time.Sleep(busyMargin)
	}
}

// BusyChat lets time pass with the senders at their full rate.
func BusyChat(d time.Duration) Act { return func(*Story) { time.Sleep(d) } }

// Sometime lets up to d pass.
func Sometime(d time.Duration) Act {
	return func(s *Story) { time.Sleep(time.Duration(s.Rng.Int64N(int64(d)))) }
}

// UntilAcked waits for the first ack.
func UntilAcked(s *Story) {
	for deadline := time.Now().Add(OpenWithin); len(s.Rec.History().Sends) == 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.T.Fatalf("seed %d: nothing is acked after %v", s.Seed, OpenWithin)
		}
	}
}

// Kill cuts power to nodes simultaneously. Their disks retain synced data and keep percent of the
// unsynced data.
func Kill(w Who, keep int) Act {
	return func(s *Story) {
		ids := w(s)
		for _, id := range ids {
			s.Net.PowerOff(s.Host(id))
		}
		for _, id := range ids {
			s.Disks[id] = s.Disks[id].PowerLoss(keep)
		}
		for _, id := range ids {
			s.Stop(id)
		}
	}
}

// Restart starts the stopped nodes.
func Restart(s *Story) {
	for _, p := range s.Peers {
		if s.Nodes[p.ID] == nil {
			s.Start(p.ID)
		}
	}
}

// Cut partitions nodes from the others; clients still reach them.
func Cut(w Who) Act {
	return func(s *Story) {
		ids := w(s)
		s.Net.Cut(s.Hosts(ids), s.Hosts(Others(Nodes(ids...))(s)))
	}
}

// Deafen drops traffic from the other nodes to these, but not the reverse.
func Deafen(w Who) Act {
	return func(s *Story) {
		ids := w(s)
		s.Net.CutOneWay(s.Hosts(Others(Nodes(ids...))(s)), s.Hosts(ids))
	}
}

// Flap partitions and reconnects nodes, for one second each.
func Flap(w Who) Act {
	return func(s *Story) {
		ids := w(s)
		s.Net.Flap(s.Hosts(ids), s.Hosts(Others(Nodes(ids...))(s)), time.Second)
	}
}

// Noise degrades the network.
func Noise(n simnet.Noise) Act { return func(s *Story) { s.Net.Make(n) } }

// Heal clears all network and disk faults.
func Heal() Act {
	return func(s *Story) {
		s.Net.Heal()
		s.Net.Make(simnet.Noise{})
		for _, d := range s.Disks {
			d.Heal()
		}
	}
}

// Mark names the nodes that w selects now, for use in later steps.
func Mark(name string, w Who) Act {
	return func(s *Story) { s.Named[name] = w(s) }
}

// Marked selects the nodes that Mark has saved under a name.
func Marked(name string) Who { return func(s *Story) []string { return s.Named[name] } }

package mesh_test

import (
	"os"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// who selects nodes at the time a step runs.
type who func(s *story) []string

func nodes(ids ...string) who { return func(*story) []string { return ids } }

func all(s *story) (ids []string) {
	for _, p := range s.peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// leader selects the lobby's leader, waiting until there is one.
func leader(s *story) []string {
	for deadline := time.Now().Add(openWithin); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if id := s.leads(); id != "" {
			return []string{id}
		}
	}
	s.t.Fatalf("seed %d: nobody leads %s", s.seed, s.rooms[0])
	return nil
}

// leads returns the lobby's current leader, or "" if there is none.
func (s *story) leads() string {
	for id, r := range s.nodes {
		for _, lead := range r.node.Holds("demo", s.rooms[0]) {
			if lead == id {
				return id
			}
		}
	}
	return ""
}

// follower selects a node that does not lead the lobby.
func follower(s *story) []string {
	rest := others(leader)(s)
	return rest[:1]
}

func others(w who) who {
	return func(s *story) []string {
		not := w(s)
		return slices.DeleteFunc(all(s), func(id string) bool { return slices.Contains(not, id) })
	}
}

func (s *story) hosts(ids []string) (hosts []string) {
	for _, id := range ids {
		hosts = append(hosts, s.host(id))
	}
	return hosts
}

const (
	// busyMargin is how long senders keep their full rate before and after a step.
	busyMargin = 500 * time.Millisecond
	// lullSlowdown divides their rate in between.
	lullSlowdown = 6
)

// chat lets time pass. Faults must find sends in flight, but most of a long wait only lets a
// timeout expire, so senders slow down in the middle of it unless STARLING_LONG is set.
func chat(d time.Duration) act {
	if d <= 2*busyMargin || os.Getenv("STARLING_LONG") != "" {
		return busyChat(d)
	}
	return func(s *story) {
		time.Sleep(busyMargin)
		s.lull.Store(!s.calm)
		time.Sleep(d - 2*busyMargin)
		s.lull.Store(false)
		time.Sleep(busyMargin)
	}
}

// busyChat lets time pass with the senders at their full rate.
func busyChat(d time.Duration) act { return func(*story) { time.Sleep(d) } }

// sometime lets up to d pass.
func sometime(d time.Duration) act {
	return func(s *story) { time.Sleep(time.Duration(s.rng.Int64N(int64(d)))) }
}

// untilAcked waits for the first ack.
func untilAcked(s *story) {
	for deadline := time.Now().Add(openWithin); len(s.rec.History().Sends) == 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatalf("seed %d: nothing is acked after %v", s.seed, openWithin)
		}
	}
}

// kill cuts power to nodes simultaneously. Their disks retain synced data and keep percent of the
// unsynced data.
func kill(w who, keep int) act {
	return func(s *story) {
		ids := w(s)
		for _, id := range ids {
			s.net.PowerOff(s.host(id))
		}
		for _, id := range ids {
			s.disks[id] = s.disks[id].PowerLoss(keep)
		}
		for _, id := range ids {
			s.stop(id)
		}
	}
}

// restart starts the stopped nodes.
func restart(s *story) {
	for _, p := range s.peers {
		if s.nodes[p.ID] == nil {
			s.start(p.ID)
		}
	}
}

// cut partitions nodes from the others; clients still reach them.
func cut(w who) act {
	return func(s *story) {
		ids := w(s)
		s.net.Cut(s.hosts(ids), s.hosts(others(nodes(ids...))(s)))
	}
}

// deafen drops traffic from the other nodes to these, but not the reverse.
func deafen(w who) act {
	return func(s *story) {
		ids := w(s)
		s.net.CutOneWay(s.hosts(others(nodes(ids...))(s)), s.hosts(ids))
	}
}

// flap partitions and reconnects nodes, for one second each.
func flap(w who) act {
	return func(s *story) {
		ids := w(s)
		s.net.Flap(s.hosts(ids), s.hosts(others(nodes(ids...))(s)), time.Second)
	}
}

// noise degrades the network.
func noise(n simnet.Noise) act { return func(s *story) { s.net.Make(n) } }

// disk injects a fault into the disks of nodes.
func disk(w who, f simdisk.Fault) act {
	return func(s *story) {
		for _, id := range w(s) {
			ok(s.t, s.disks[id].Inflict(f))
		}
	}
}

// heal clears all network and disk faults.
func heal() act {
	return func(s *story) {
		s.net.Heal()
		s.net.Make(simnet.Noise{})
		for _, d := range s.disks {
			d.Heal()
		}
	}
}

// mark names the nodes that w selects now, for use in later steps.
func mark(name string, w who) act {
	return func(s *story) { s.named[name] = w(s) }
}

func marked(name string) who { return func(s *story) []string { return s.named[name] } }

package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// People are those of a room's who are at one node: how much they say, and how much
// they hear. Only the proportions between nodes count.
type People struct {
	Site
	Said, Heard float64
}

// Took is how long something takes: half of it at most P50, 95 % of it at most P95.
type Took struct{ P50, P95 time.Duration }

// Home is what it would be like if a room were at home in a region.
type Home struct {
	Region string
	Voters []string // the first one leads
	// Sends are from the sender's node until the ack is back there, Deliveries from there to
	// each node where somebody follows, once for each who does. Ways to clients are no part
	// of them: they are as long wherever the room is.
	Sends, Deliveries Took
	// Refused says why the room cannot be there; all but Region is empty then.
	Refused string
	// UnderReplicated is that of Placement.
	UnderReplicated string
}

// Forecast says what sends and deliveries of a room will take, wherever it is at home.
type Forecast struct {
	Room      string // as in Hop
	People    []People
	Nodes     []NodeState
	Links     Links
	Distances Distances
}

// Home returns what it would be like in the home of a policy, in a group that is as it is
// now; an empty Config is one that has yet to be made.
//
// A send goes straight to the leader, which has it once a quorum does, and its ack straight back.
// An event then goes to each node as NextRelay chooses the way for those who have not
// followed anybody yet. Disks, processors and lost packets take no time.
func (f Forecast) Home(p Policy, now Config) Home {
	h := Home{Region: p.Home}
	if !p.Allows(p.Home) {
		h.Refused = "the room's residency policy does not allow this region"
		return h
	}
	placed := Place(p, f.Nodes, now, f.Distances)
	s := f.seat(placed)
	if len(s.voters) == 0 || s.voters[0].Region != p.Home {
		h.Refused = cmp.Or(placed.UnderReplicated, fmt.Sprintf("region %s has no node that can be the leader", p.Home))
		return h
	}
	h.Voters, h.UnderReplicated = placed.Voters, placed.UnderReplicated
	var said, acked, heard []weighed
	for _, x := range f.People {
		there := s.oneWay(x.Site, s.voters[0])
		said = append(said, weighed{there, x.Said})
		acked = append(acked, weighed{2 * there, x.Said})
		heard = append(heard, weighed{s.commit + s.arrival(x.Site, NoDuty), x.Heard})
	}
	h.Sends, h.Deliveries = took(acked, []weighed{{s.commit, 1}}), took(said, heard)
	return h
}

// seat is a group in its place.
type seat struct {
	room   string
	links  Links
	voters []Site // that answer; the first one leads
	holds  []Site // replicas that answer
	alive  []Site
	commit time.Duration // from the leader to the voter that completes a quorum, and back
	relays map[Site]time.Duration
}

func (f Forecast) seat(p Placement) *seat {
	s := &seat{room: f.Room, links: f.Links, relays: map[Site]time.Duration{}}
	at := map[string]Site{}
	for _, n := range f.Nodes {
		if n.State.Answers() {
			at[n.Node] = n.Site
			s.alive = append(s.alive, n.Site)
		}
	}
	for i, node := range slices.Concat(p.Voters, p.Learners) {
		site, answers := at[node]
		if !answers {
			continue
		}
		s.holds = append(s.holds, site)
		if i < len(p.Voters) {
			s.voters = append(s.voters, site)
		}
	}
	var trips []time.Duration
	for _, v := range s.voters {
		trips = append(trips, 2*s.oneWay(s.voters[0], v))
	}
	slices.Sort(trips)
	if len(trips) > 0 {
		s.commit = trips[min(len(trips), quorum(len(p.Voters)))-1]
	}
	return s
}

func (s *seat) oneWay(a, b Site) time.Duration {
	if a.Node == b.Node {
		return 0
	}
	return s.links(a, b).RTT / 2
}

// arrival is how long after the commit an event comes from the leader to a node.
func (s *seat) arrival(at Site, duty Duty) time.Duration {
	if took, ok := s.relays[at]; ok {
		return took
	}
	way := NextRelay(Hop{Self: at, Room: s.room, Replicas: s.holds, Leader: s.voters[0], Alive: s.alive, Duty: duty, Links: s.links}, Decision{}, time.Time{}).Way
	switch way.Role {
	case NoRole: // it holds a replica
		return s.oneWay(s.voters[0], at)
	case NearReplica:
		return s.oneWay(s.voters[0], way.To) + s.oneWay(way.To, at)
	case RegionRelay:
		return s.arrival(way.To, RelayDuty) + s.oneWay(way.To, at)
	}
	s.relays[at] = way.RTT / 2 // all of a region ask for that of their relay
	return way.RTT / 2
}

// weighed is a time, and how often it is taken.
type weighed struct {
	time   time.Duration
	weight float64
}

// took returns how long the sums take of each time of a and each of b.
func took(a, b []weighed) Took {
	byTime := func(x, y weighed) int { return cmp.Compare(x.time, y.time) }
	slices.SortFunc(a, byTime)
	slices.SortFunc(b, byTime)
	if len(a) == 0 || len(b) == 0 {
		return Took{}
	}
	return Took{quantile(0.5, a, b), quantile(0.95, a, b)}
}

// quantile returns the least time that this share of the sums takes at most. It counts
// them for one limit after the other, since there may be a million.
func quantile(share float64, a, b []weighed) time.Duration {
	least, most := a[0].time+b[0].time, a[len(a)-1].time+b[len(b)-1].time
	enough := share * within(most, a, b) * (1 - 1e-9) // sums of fractions are not exact
	for least < most {
		middle := least + (most-least)/2
		if within(middle, a, b) >= enough {
			most = middle
		} else {
			least = middle + 1
		}
	}
	return least
}

// within is the weight of the sums up to a limit.
func within(limit time.Duration, a, b []weighed) (weight float64) {
	below, next := 0.0, 0 // the weight of b up to next
	for _, x := range slices.Backward(a) {
		for next < len(b) && x.time+b[next].time <= limit {
			below += b[next].weight
			next++
		}
		weight += x.weight * below
	}
	return weight
}

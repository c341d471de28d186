package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// People is a room's traffic at one node. Said is the volume of messages that the node's clients
// send, and Heard the volume delivered to them. Only the ratios between nodes matter.
type People struct {
	Site
	Said, Heard float64
}

// Took holds the median and the 95th percentile of a latency.
type Took struct{ P50, P95 time.Duration }

// Home is the predicted placement and latency of a room if its leader were in Region.
type Home struct {
	Region string
	Voters []string // the first is the leader
	// Sends is the latency from the sender's node until the ack returns to it. Deliveries is the
	// latency from the sender's node to the subscribers' nodes, weighted by subscribers. Both
	// exclude the hop between client and node, which does not depend on the home region.
	Sends, Deliveries Took
	// Refused is the reason why Region cannot host the room, or "" if it can. If it is set, all
	// other fields except Region are zero.
	Refused string
	// UnderReplicated is the reason why the replication policy could not be met, or "".
	UnderReplicated string
}

// Forecast holds the inputs for predicting a room's send and delivery latency in any home region.
type Forecast struct {
	Room      string // hash key that selects relays; see Hop.Room
	People    []People
	Nodes     []NodeState
	Links     Links
	Distances Distances
}

// Home predicts the room's latencies with p.Home as its home region. now is the group's current
// configuration, or empty for a group that does not exist yet.
//
// In the model, a send goes directly to the leader, commits after a round trip to a quorum, and is
// acknowledged directly. A distant follower among three voters does not wait for that round trip.
// The event reaches each node over the route that NextRelay picks for a new subscription.
// Disk time, CPU time and packet loss are ignored.
func (f Forecast) Home(p Policy, now Config) Home {
	h := Home{Region: p.Home}
	if !p.Allows(p.Home) {
		h.Refused = "the room's residency policy does not allow this region"
		return h
	}
	placed := Place(p, f.Nodes, now, f.Distances)
	s := f.model(placed)
	if len(s.voters) == 0 || s.voters[0].Region != p.Home {
		h.Refused = cmp.Or(placed.UnderReplicated, fmt.Sprintf("region %s has no node that can be the leader", p.Home))
		return h
	}
	h.Voters, h.UnderReplicated = placed.Voters, placed.UnderReplicated
	var sent, acked, delivered []sample
	for _, x := range f.People {
		there := s.oneWay(x.Site, s.voters[0])
		sent = append(sent, sample{there, x.Said})
		acked = append(acked, sample{2 * there, x.Said})
		delivered = append(delivered, sample{s.arrival(x.Site, NoDuty), x.Heard})
	}
	h.Sends, h.Deliveries = percentiles(acked, []sample{{s.commit, 1}}), percentiles(sent, delivered)
	return h
}

// groupModel is the latency model of a group in one placement.
type groupModel struct {
	room     string
	links    Links
	voters   []Site // reachable voters, leader first
	replicas []Site // reachable replicas
	alive    []Site
	quorum   int
	commit   time.Duration // from the leader to the voter that completes a quorum, and back
	relays   map[Site]time.Duration
}

func (f Forecast) model(p Placement) *groupModel {
	s := &groupModel{room: f.Room, links: f.Links, quorum: quorum(len(p.Voters)), relays: map[Site]time.Duration{}}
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
		s.replicas = append(s.replicas, site)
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
		s.commit = trips[min(len(trips), s.quorum)-1]
	}
	return s
}

func (s *groupModel) oneWay(a, b Site) time.Duration {
	if a.Node == b.Node {
		return 0
	}
	return s.links(a, b).RTT / 2
}

// distantQuorum is the round trip to a quorum from which a follower among three voters commits what it stores.
const distantQuorum = 10 * time.Millisecond

// commitWait returns how much longer than the way from the leader it takes until a replica applies an entry.
func (s *groupModel) commitWait(replica Site) time.Duration {
	completesQuorum := s.quorum == 2 && slices.Contains(s.voters[1:], replica)
	if completesQuorum && s.commit >= distantQuorum {
		return 0
	}
	return s.commit
}

// arrival returns the time from a command's arrival at the leader until its event reaches a node.
func (s *groupModel) arrival(at Site, duty Duty) time.Duration {
	if took, ok := s.relays[at]; ok {
		return took
	}
	way := NextRelay(Hop{Self: at, Room: s.room, Replicas: s.replicas, Leader: s.voters[0], Alive: s.alive, Duty: duty, Links: s.links}, Decision{}, time.Time{}).Way
	switch way.Role {
	case NoRole: // it holds a replica
		return s.commitWait(at) + s.oneWay(s.voters[0], at)
	case NearReplica:
		return s.commitWait(way.To) + s.oneWay(s.voters[0], way.To) + s.oneWay(way.To, at)
	case RegionRelay:
		return s.arrival(way.To, RelayDuty) + s.oneWay(way.To, at)
	}
	source := cmp.Or(way.Then, way.To)
	s.relays[at] = s.commitWait(source) + way.RTT/2 // cached, because every node of a region needs its relay's value
	return s.relays[at]
}

// sample is a latency with a weight.
type sample struct {
	time   time.Duration
	weight float64
}

// percentiles returns the percentiles of the sum of two independent latency distributions.
func percentiles(a, b []sample) Took {
	byTime := func(x, y sample) int { return cmp.Compare(x.time, y.time) }
	slices.SortFunc(a, byTime)
	slices.SortFunc(b, byTime)
	if len(a) == 0 || len(b) == 0 {
		return Took{}
	}
	return Took{quantile(0.5, a, b), quantile(0.95, a, b)}
}

// quantile returns a weighted quantile of all pairwise sums of a and b, which must be sorted. It
// uses binary search on the result, because there may be a million pairs.
func quantile(share float64, a, b []sample) time.Duration {
	least, most := a[0].time+b[0].time, a[len(a)-1].time+b[len(b)-1].time
	enough := share * weightUpTo(most, a, b) * (1 - 1e-9) // sums of fractions are not exact
	for least < most {
		middle := least + (most-least)/2
		if weightUpTo(middle, a, b) >= enough {
			most = middle
		} else {
			least = middle + 1
		}
	}
	return least
}

// weightUpTo returns the total weight of the pairwise sums that do not exceed limit.
func weightUpTo(limit time.Duration, a, b []sample) (weight float64) {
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

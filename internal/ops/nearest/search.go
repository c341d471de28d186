package nearest

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
)

// Round-trip times are in milliseconds.
const (
	// minGain is how much nearer another region must be for a move.
	minGain = 8
	// nearEnough ends a search.
	nearEnough = 10
	// A region that is clearGain times nearer is used at once. The search goes on from there.
	clearGain = 4
	// A client has changed its network if its round-trip time has doubled and grown by routeChange more.
	routeChange = 100
	// probesAtOnce and maxProbes limit the nodes that a client measures at a time, and from one network.
	probesAtOnce, maxProbes = 3, 16
	// maxFallbacks limits the addresses that a client remembers.
	maxFallbacks = 8
	// searchInterval is how often a settled client asks again, and pinnedInterval one that waits to move.
	searchInterval, pinnedInterval = time.Hour, 3 * time.Second
)

// A search is one step of a client's search for its nearest node. It does no I/O.
type search struct {
	now             time.Time
	region, address string // of this node
	offers          []offer
	distances       geo.Distances
	// unfit is set if any offer is better than this node, however distant.
	unfit  bool
	pinned bool // see Session.Pin
	// shedTo is a node of this region that should take the client, or "".
	shedTo string
	report admin.NearestReport
	state  *state

	rtt float64 // to this node
}

// advise returns the client's next step, and whether the client is in its nearest region.
func (s *search) advise() (advice admin.NearestAdvice, settled bool) {
	s.rankOffers()
	s.record()
	advice, settled = s.nextStep()
	advice.Nodes, advice.State = s.fallbacks(), s.state.String()
	return advice, settled
}

// rankOffers sorts the offers by a hash that spreads clients over each region's nodes.
func (s *search) rankOffers() {
	nodes, byNode := make([]string, len(s.offers)), make(map[string]offer, len(s.offers))
	for i, o := range s.offers {
		nodes[i], byNode[o.node] = o.node, o
	}
	for i, node := range geo.Rank(s.state.Seed, nodes) {
		s.offers[i] = byNode[node]
	}
}

// record adds the client's report to its state.
func (s *search) record() {
	s.rtt = s.report.RTT
	if before, ok := s.state.RTT[s.region]; ok && s.rtt > 2*before+routeChange {
		s.state.forgetMeasurements(s.now)
	} else if ok {
		s.rtt = min(s.rtt, before)
	}
	switch t := s.state.Target; t {
	case target{}:
	case target{s.report.Address, s.region}:
		delete(s.state.Failed, t.Address)
	default:
		s.state.fail(t.Address, s.now, maxRetryDelay)
		delete(s.state.RTT, t.Region) // a region that takes only probes does not displace the client
	}
	s.state.Target = target{}
	for _, o := range s.offers {
		rtt, probed := s.report.Probes[o.probeURL()]
		switch {
		case !probed || s.avoids(o):
		case rtt >= 0:
			s.state.RTT[o.region] = rtt
		case s.measured(o.region):
			s.state.fail(o.address, s.now, returnInterval)
		default:
			s.state.fail(o.address, s.now, maxRetryDelay)
		}
	}
}

func (s *search) measured(region string) bool {
	_, ok := s.state.RTT[region]
	return ok
}

func (s *search) avoids(o offer) bool { return s.state.retryIn(o.address, s.now) > 0 }

// justReached reports whether the client's report has a successful probe of an offer.
func (s *search) justReached(o offer) bool {
	rtt, probed := s.report.Probes[o.probeURL()]
	return probed && rtt >= 0
}

func (s *search) nextStep() (_ admin.NearestAdvice, settled bool) {
	sibling, hasSibling := s.sibling()
	if s.unfit && hasSibling {
		return s.approach(sibling), false
	}
	candidates := s.candidates()
	best, found := s.best(candidates)
	center, radius := s.region, s.toBeat()
	if found {
		center, radius = best.region, s.state.RTT[best.region]
	}
	probes := s.unexplored(candidates, center, radius)
	switch {
	case found && (len(probes) == 0 || radius < s.toBeat()/clearGain):
		return s.approach(best), false
	case len(probes) > 0:
		return admin.NearestAdvice{Probe: probes}, false
	}
	// Only now, so that the next node measures this region again if congestion has driven the client away.
	s.state.RTT[s.region] = s.rtt
	settled = !s.unfit && !s.displaced() && !slices.ContainsFunc(s.offers, s.awaitsSecondTry)
	if hasSibling {
		return s.approach(sibling), settled
	}
	return askAgain(s.nextSearch(settled)), settled
}

func askAgain(after time.Duration) admin.NearestAdvice {
	return admin.NearestAdvice{Nodes: []string{}, AgainMs: max(after, time.Second).Milliseconds()}
}

// toBeat returns the round-trip time with which other regions are compared.
func (s *search) toBeat() float64 {
	if s.unfit {
		return math.Inf(1)
	}
	return s.rtt
}

// approach moves the client to a node, once it has just reached that node over verified TLS.
func (s *search) approach(o offer) admin.NearestAdvice {
	switch {
	case s.pinned && !s.unfit:
		return askAgain(pinnedInterval)
	case len(s.state.Moves) >= maxMoves && !s.unfit:
		return askAgain(returnInterval)
	case !s.justReached(o):
		return admin.NearestAdvice{Probe: []string{o.probeURL()}}
	}
	s.state.Target, s.state.Moves = target{o.address, o.region}, append(s.state.Moves, s.now.UnixMilli())
	return admin.NearestAdvice{Move: o.address}
}

// candidates returns the client's node in each other region.
func (s *search) candidates() (candidates []offer) {
	taken := map[string]bool{s.region: true}
	for _, o := range s.offers {
		if !taken[o.region] && !o.lastResort && !s.avoids(o) {
			taken[o.region], candidates = true, append(candidates, o)
		}
	}
	return candidates
}

// best returns the nearest measured candidate that is worth a move. One that the client has just
// reached wins a near tie, or jitter could make the client measure two in turn forever.
func (s *search) best(candidates []offer) (best offer, found bool) {
	least := math.Inf(1)
	for _, o := range candidates {
		rtt, ok := s.state.RTT[o.region]
		if !ok || rtt+minGain >= s.toBeat() {
			continue
		}
		if !s.justReached(o) {
			rtt += minGain
		}
		if rtt < least {
			best, found, least = o, true, rtt
		}
	}
	return best, found
}

// unexplored returns the next URLs to probe, most promising first. The client is at radius from the region
// center. By the triangle inequality, a nearer region is within twice that of center.
func (s *search) unexplored(candidates []offer, center string, radius float64) (urls []string) {
	if radius <= nearEnough {
		return nil
	}
	bounds := map[string]float64{}
	for _, o := range candidates {
		if between, _ := s.distance(center, o.region); !s.measured(o.region) && between < 2*radius+nearEnough {
			urls, bounds[o.probeURL()] = append(urls, o.probeURL()), s.lowerBound(o.region)
		}
	}
	slices.SortStableFunc(urls, func(a, b string) int { return cmp.Compare(bounds[a], bounds[b]) })
	left := maxProbes - len(s.state.RTT)
	for address := range s.state.Failed {
		if s.state.retryIn(address, s.now) > 0 {
			left--
		}
	}
	return urls[:min(len(urls), probesAtOnce, max(left, 0))]
}

// distance returns the round-trip time between two regions, or 0 and false.
func (s *search) distance(a, b string) (float64, bool) {
	if rtt, ok := s.distances.RTT(a, b); ok {
		return cluster.Millis(rtt), true
	}
	return 0, false
}

// lowerBound returns the least round-trip time to a region that the client's measurements allow.
func (s *search) lowerBound(region string) (bound float64) {
	raise := func(from string, rtt float64) {
		if between, ok := s.distance(from, region); ok {
			bound = max(bound, math.Abs(between-rtt))
		}
	}
	raise(s.region, s.rtt)
	for from, rtt := range s.state.RTT {
		raise(from, rtt)
	}
	return bound
}

// sibling returns another node of this region that the client should use. Clients that came through a
// shared name are spread, because that name may lead all of them to one node.
func (s *search) sibling() (_ offer, found bool) {
	for _, o := range s.offers {
		if o.region != s.region || o.lastResort || s.avoids(o) {
			continue
		}
		other := o.address != s.address && o.address != s.report.Address
		switch {
		case s.unfit || o.node == s.shedTo:
			if other {
				return o, true
			}
		case s.shedTo == "" && s.report.Address != s.address:
			return o, other
		}
	}
	return offer{}, false
}

// awaitsSecondTry reports whether a region may be nearer, because its node has failed only once.
func (s *search) awaitsSecondTry(o offer) bool {
	return s.avoids(o) && s.state.Failed[o.address].Count == 1 && !s.measured(o.region)
}

// displaced reports whether the client has measured a nearer region, which it cannot use now.
func (s *search) displaced() bool {
	for _, rtt := range s.state.RTT {
		if rtt+minGain < s.rtt {
			return true
		}
	}
	return false
}

func (s *search) nextSearch(settled bool) time.Duration {
	wait := searchInterval
	if !settled {
		wait = returnInterval
	}
	for _, o := range s.offers {
		if s.avoids(o) {
			wait = min(wait, s.state.retryIn(o.address, s.now))
		}
	}
	return wait
}

// fallbacks returns where the client reconnects if this node fails: one node of each region, nearest first,
// and then further ones. So the second address is outside this region. Addresses that have failed come last.
func (s *search) fallbacks() []string {
	type fallback struct {
		address string
		tier    int
		rtt     float64
	}
	const firstOfRegion, further, lastResort, failed = 0, 1, 2, 3
	var all []fallback
	taken := map[string]bool{}
	for _, o := range s.offers {
		f := fallback{address: o.address, tier: further, rtt: s.estimate(o.region)}
		switch {
		case s.avoids(o):
			f.tier = failed
		case o.lastResort:
			f.tier = lastResort
		case !taken[o.region] && o.address != s.address:
			f.tier, taken[o.region] = firstOfRegion, true
		}
		all = append(all, f)
	}
	slices.SortStableFunc(all, func(a, b fallback) int { return cmp.Or(cmp.Compare(a.tier, b.tier), cmp.Compare(a.rtt, b.rtt)) })
	addrs := []string{}
	for _, f := range all {
		if len(addrs) < maxFallbacks && !slices.Contains(addrs, f.address) {
			addrs = append(addrs, f.address)
		}
	}
	return addrs
}

// estimate orders regions for a failover: this one, and the others by their measured or greatest likely distance.
func (s *search) estimate(region string) float64 {
	if region == s.region {
		return -1
	}
	if rtt, ok := s.state.RTT[region]; ok {
		return rtt
	}
	if between, ok := s.distance(s.region, region); ok {
		return s.rtt + between
	}
	return math.Inf(1)
}

package nearest

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"

	"github.com/starling-im/starling/directory"
)

// ProbePath is the route that clients measure. Its parameter region names the region that they expect.
const ProbePath = "/v1/probe"

// An offer is a node that a client may use.
type offer struct {
	node, region string
	listing
	// lastResort is set if the client would lose access to some rooms there.
	lastResort bool
}

func (o offer) probeURL() string { return "https://" + o.address + ProbePath + "?region=" + o.region }

// directNodes returns the nodes that take searching clients, including this one. An address that several
// regions use is left out, because a client cannot choose among them.
func (s *Service) directNodes(evenIfDown bool) (offers []offer) {
	members, ambiguous := s.cluster.View().Members, s.Ambiguous()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		l, available := s.listings[m.ID], evenIfDown || s.isUp(m)
		if l.direct && available && ambiguous[m.ID] == "" {
			offers = append(offers, offer{node: m.ID, region: m.Region, listing: l})
		}
	}
	return offers
}

// Ambiguous returns, by node, the addresses that nodes of several regions have.
func (s *Service) Ambiguous() map[string]string {
	members := s.cluster.View().Members
	regionOf, shared, byNode := map[string]string{}, map[string]bool{}, map[string]string{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		if l := s.listings[m.ID]; l.direct {
			if other, used := regionOf[l.address]; used && other != m.Region {
				shared[l.address] = true
			}
			regionOf[l.address] = m.Region
		}
	}
	for node, l := range s.listings {
		if shared[l.address] {
			byNode[node] = l.address
		}
	}
	return byNode
}

// offers returns the nodes for a client of an app, and whether one of them serves rooms that this node must not.
func (s *Service) offers(app string, client netip.Addr, evenIfDown bool) (offers []offer, restricted bool) {
	a, _ := s.cluster.State().App(app)
	inside := s.isInside(client)
	offers = slices.DeleteFunc(s.directNodes(evenIfDown), func(o offer) bool { return !o.public && !inside })
	return applyResidency(offers, a.Rules, s.cluster.Region)
}

func permits(r directory.Rule, region string) bool { return r.Transit || r.Allows(region) }

// servesAnyRoom reports whether an app's rules let a region serve at least some of its rooms.
func servesAnyRoom(rules []directory.Rule, region string) bool {
	for _, r := range rules {
		if permits(r, region) || r.Pattern == "*" {
			return permits(r, region)
		}
	}
	return true
}

// applyResidency drops the offers that serve no room. It prefers the regions that serve all rooms, or if
// there are none, those that serve the rooms of the region own.
func applyResidency(offers []offer, rules []directory.Rule, own string) (_ []offer, restricted bool) {
	offers = slices.DeleteFunc(offers, func(o offer) bool { return !servesAnyRoom(rules, o.region) })
	breaksAny := func(rules []directory.Rule, region string) bool {
		return slices.ContainsFunc(rules, func(r directory.Rule) bool { return !permits(r, region) })
	}
	required := slices.DeleteFunc(slices.Clone(rules), func(r directory.Rule) bool { // such as those for a site's own rooms
		return !permits(r, own) && !slices.ContainsFunc(offers, func(o offer) bool { return permits(r, o.region) })
	})
	if !slices.ContainsFunc(offers, func(o offer) bool { return !breaksAny(required, o.region) }) {
		required = slices.DeleteFunc(required, func(r directory.Rule) bool { return !permits(r, own) })
	}
	for i, o := range offers {
		offers[i].lastResort = breaksAny(required, o.region)
	}
	return offers, breaksAny(required, own) || !servesAnyRoom(rules, own)
}

// Addrs returns the addresses of those nodes that a client of an app may learn, in the same order.
func (s *Service) Addrs(app string, client netip.Addr, nodes []string) (addrs []string) {
	view, inside := s.cluster.View(), s.isInside(client)
	a, _ := s.cluster.State().App(app)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range nodes {
		m, ok := view.Member(node)
		if !ok || m.Region != s.cluster.Region && !servesAnyRoom(a.Rules, m.Region) {
			continue
		}
		if l := cmp.Or(s.listings[node].ifFetched(), meshListing(m)); (l.public || inside) && !slices.Contains(addrs, l.address) {
			addrs = append(addrs, l.address)
		}
	}
	return addrs
}

// Region is a region that a client may move to.
type Region struct {
	Name string `json:"name"`
	// Node is the host:port of one of its nodes, and Probe the URL that measures that node.
	Node  string `json:"node"`
	Probe string `json:"probe"`
}

// Regions returns a random node of each region for a client of an app, sorted by region.
func (s *Service) Regions(app string, client netip.Addr) (regions []Region) {
	if s.cfg.Proxied {
		return nil
	}
	offers, _ := s.offers(app, client, false)
	rand.Shuffle(len(offers), func(i, j int) { offers[i], offers[j] = offers[j], offers[i] })
	for _, o := range offers {
		if !o.lastResort {
			regions = append(regions, Region{Name: o.region, Node: o.address, Probe: o.probeURL()})
		}
	}
	slices.SortStableFunc(regions, func(a, b Region) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(regions, func(a, b Region) bool { return a.Name == b.Name })
}

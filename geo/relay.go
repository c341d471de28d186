package geo

import (
	"cmp"
	"slices"
	"time"
)

// Duty is the relay role that downstream nodes require of a node for one room. It restricts which
// upstream the node may choose; see [Way.Asks].
type Duty int

const (
	// NoDuty means that no other node depends on this one, so it may subscribe at its region's
	// relay.
	NoDuty Duty = iota
	// RelayDuty means that nodes of the same region use this node as their relay, so it must not
	// subscribe at another relay of that region.
	RelayDuty
	// LastDuty means that the node must subscribe directly at a replica.
	LastDuty
)

// Hop is the input of [NextRelay]: what the node Self knows when it selects an upstream for one
// room.
type Hop struct {
	Self Site
	// Room identifies the room. It is the hash key that spreads relaying over a region's nodes.
	Room     string
	Replicas []Site // the replicas of the room's group
	Leader   Site   // the group's leader, where events originate; zero = unknown
	Alive    []Site // the nodes that Self can reach; Self is implied
	Duty     Duty   // the relay role required of Self
	// Carries lists the relays that already receive the room directly from a replica. A route
	// through one of them is not charged for that leg.
	Carries []string
	// Links provides latency and price between nodes; nil means the built-in table, [Pops].
	Links Links

	alive []Site // the reachable replicas in other regions
}

// Role is the kind of upstream node that a route uses.
type Role string

// The kinds of upstream nodes.
const (
	NoRole      Role = ""             // there is no upstream
	NearReplica Role = "near replica" // a replica in the subscriber's region
	RegionRelay Role = "region relay" // the node that receives the room for its whole region
	FarReplica  Role = "far replica"  // a replica in another region
	Detour      Role = "detour"       // a relay in a third region
)

// Way is an upstream route, over which a node receives a room's events.
type Way struct {
	To   Site // the node to subscribe at; zero = none
	Role Role
	// Then is the replica at which To is expected to subscribe. It is set only for a Detour.
	Then Site
	// RTT is the round-trip time of the whole route. For FarReplica and Detour, it includes the leg
	// from the leader to the replica if the leader is known.
	RTT time.Duration
	By  Source // the least reliable source among the legs
	// Price is the cost per GB of the legs that do not already carry the room's events.
	Price float64
}

// Asks returns the duty that subscribing over w imposes on the upstream node To: RelayDuty for a
// region's relay, and otherwise LastDuty.
//
// Duties prevent routing loops. A node imposes a higher duty than its own, and a node with LastDuty
// subscribes at a replica, so a route cannot return to an earlier node. This needs no agreement on
// liveness, distances or relays; only the last node must know the replicas. The one exception is
// two nodes with LastDuty whose outdated directories each list the other as a replica. That loop
// ends when either directory is updated.
func (w Way) Asks() Duty {
	if w.Role == RegionRelay {
		return RelayDuty
	}
	return LastDuty
}

func (w Way) cost() time.Duration { return cost(w.RTT, w.Price) }

// same reports whether two routes have the same upstream node and role.
func (w Way) same(o Way) bool { return w.To == o.To && w.Role == o.Role }

// Decision is the result of [NextRelay]: the chosen route, and state to pass to the next call. The
// zero value means that no route has been chosen yet.
type Decision struct {
	Way
	// Others are the routes that were not chosen, best first.
	Others []Way
	// Better is a route that clearly beats the chosen one. NextRelay switches to it if that lasts
	// for Hold.
	Better Way
	Since  time.Time // when Better became better; zero if there is no such route
	why    string
}

// Review returns when to call NextRelay again, even with unchanged inputs, to switch to the Better
// route. It returns the zero time if no switch is upcoming.
func (d Decision) Review() time.Time {
	if d.Since.IsZero() {
		return time.Time{}
	}
	return d.Since.Add(Hold)
}

// NextRelay selects the upstream node at which q.Self subscribes to a room. A node that has its own
// replica gets no upstream, nor does a relay for a room without replicas.
//
// The first choice is a live replica in the same region, and the second is the region's relay for
// the room. The relay itself picks the best live replica by round-trip time and price, or a detour
// through a third region's relay if that route is measured and clearly better. So each event enters
// a remote region once. [Way.Asks] explains why routes do not loop.
//
// last is the previous decision. While its route is still possible, it is kept until another has
// been clearly better for [Hold], so that jitter causes no flapping.
func NextRelay(q Hop, last Decision, now time.Time) Decision {
	routes, why := q.routes()
	if len(routes) == 0 {
		return Decision{why: why}
	}
	d := Decision{Way: routes[0], Others: routes[1:], why: why}
	i := slices.IndexFunc(routes, last.Way.same)
	if i <= 0 {
		return d
	}
	d.Way, d.Others = routes[i], slices.Delete(slices.Clone(routes), i, i+1)
	if !clearlyBetter(routes[0].cost(), routes[i].cost()) {
		return d
	}
	d.Better, d.Since = routes[0], now
	if last.Better.same(routes[0]) {
		d.Since = last.Since
	}
	if now.Sub(d.Since) >= Hold {
		return Decision{Way: routes[0], Others: routes[1:], why: why}
	}
	return d
}

// routes returns the possible routes, best first, and the reason why there are no others.
func (q Hop) routes() (routes []Way, why string) {
	isReplica := func(s Site) bool { return contains(q.Replicas, s.Node) }
	if isReplica(q.Self) {
		return nil, "the node has its own replica"
	}
	if q.Links == nil {
		q.Links = TableLinks(Pops())
	}
	var near, far, dead []string
	regionOf := map[string]string{}
	for _, r := range q.Replicas {
		regionOf[r.Node] = r.Region
		switch {
		case !contains(q.Alive, r.Node):
			dead = append(dead, r.Node)
		case r.Region == q.Self.Region:
			near = append(near, r.Node)
		default:
			far = append(far, r.Node)
			q.alive = append(q.alive, r)
		}
	}
	site := func(node string) Site { return Site{node, regionOf[node]} }
	if len(near) > 0 {
		for _, node := range Rank(q.Room, near) {
			routes = append(routes, q.direct(site(node), NearReplica))
		}
		return routes[:1], "a replica in the same region is always preferred"
	}
	if relay := q.regionRelay(); q.Duty == NoDuty && relay != q.Self {
		return []Way{q.direct(relay, RegionRelay)}, "one node relays the room to all other nodes of the region"
	}
	if len(far) == 0 {
		for _, node := range Rank(q.Room, dead)[:min(1, len(dead))] {
			routes = append(routes, q.direct(site(node), FarReplica))
		}
		return routes, "no replica is reachable"
	}
	for _, node := range Rank(q.Room, far) {
		routes = append(routes, q.direct(site(node), FarReplica))
	}
	routes = orderRoutes(routes)
	if q.Duty == LastDuty {
		return routes, "another region relies on this node to subscribe directly to a replica"
	}
	return q.withDetours(routes), ""
}

func contains(sites []Site, node string) bool {
	return slices.ContainsFunc(sites, func(s Site) bool { return s.Node == node })
}

// direct returns the route to a node without a detour.
func (q Hop) direct(to Site, role Role) Way {
	l := q.Links(q.Self, to)
	if role == FarReplica {
		l = q.fromLeader(to, l)
	}
	return Way{To: to, Role: role, RTT: l.RTT, By: l.By, Price: l.Price}
}

// fromLeader adds the leg from the leader to the replica to l, because a nearby replica may be far
// from the leader. The leg is free: Raft sends the events over it anyway.
func (q Hop) fromLeader(replica Site, l Link) Link {
	if q.Leader.Node == "" || q.Leader == replica {
		return l
	}
	on := q.Links(q.Leader, replica)
	l.RTT += on.RTT
	if slices.Index(sources, on.By) > slices.Index(sources, l.By) {
		l.By = on.By
	}
	return l
}

// orderRoutes sorts routes to replicas, given in Rank order, by cost. The first place goes by rank
// among the about equally good replicas of the best region, so that rooms spread over them.
func orderRoutes(routes []Way) []Way {
	best := slices.MinFunc(routes, func(a, b Way) int { return cmp.Compare(a.cost(), b.cost()) })
	first := slices.IndexFunc(routes, func(w Way) bool {
		return w.To.Region == best.To.Region && !clearlyBetter(best.cost(), w.cost())
	})
	head := routes[first]
	rest := slices.Delete(slices.Clone(routes), first, first+1)
	slices.SortStableFunc(rest, func(a, b Way) int { return cmp.Compare(a.cost(), b.cost()) })
	return append([]Way{head}, rest...)
}

// regionRelay returns the node at which all other nodes of Self's region subscribe.
func (q Hop) regionRelay() Site {
	nodes := []string{q.Self.Node}
	for _, a := range q.Alive {
		if a.Region == q.Self.Region && a.Node != q.Self.Node {
			nodes = append(nodes, a.Node)
		}
	}
	return Site{Rank(q.Room, nodes)[0], q.Self.Region}
}

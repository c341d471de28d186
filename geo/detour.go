package geo

import (
	"cmp"
	"slices"
)

// withDetours adds routes through relays in third regions to the direct routes. A detour comes
// first only if it is clearly better, because it adds a node that can fail.
func (q Hop) withDetours(direct []Way) []Way {
	var detours []Way
	for _, relay := range q.Detours() {
		if w, ok := q.detour(relay); ok && !q.yieldsTo(relay, w, direct[0]) {
			detours = append(detours, w)
		}
	}
	slices.SortStableFunc(detours, func(a, b Way) int { return cmp.Compare(a.cost(), b.cost()) })
	if len(detours) > 0 && clearlyBetter(detours[0].cost(), direct[0].cost()) {
		return slices.Concat(detours[:1], direct, detours[1:])
	}
	return append(direct, detours...)
}

// Detours returns the relays that a route through a third region could use: one live node in each
// region that contains neither Self nor a replica, sorted by region.
func (q Hop) Detours() (relays []Site) {
	none := map[string]bool{q.Self.Region: true}
	for _, r := range q.Replicas {
		none[r.Region] = true
	}
	in := map[string][]string{}
	for _, a := range q.Alive {
		if !none[a.Region] {
			in[a.Region] = append(in[a.Region], a.Node)
		}
	}
	for region, nodes := range in {
		relays = append(relays, Site{Rank(q.Room, nodes)[0], region})
	}
	slices.SortFunc(relays, func(a, b Site) int { return cmp.Compare(a.Region, b.Region) })
	return relays
}

// detour returns the route through relay to that relay's best replica. It returns false unless both
// legs are measured: estimates violate the triangle inequality only by accident, so they do not
// reveal real shortcuts.
func (q Hop) detour(relay Site) (Way, bool) {
	first := q.Links(q.Self, relay)
	if first.By != Measured {
		return Way{}, false
	}
	var best Way
	for _, r := range q.alive {
		then := q.Links(relay, r)
		if then.By != Measured {
			continue
		}
		then = q.fromLeader(r, then)
		w := Way{To: relay, Role: Detour, Then: r, RTT: first.RTT + then.RTT, By: then.By, Price: first.Price + then.Price}
		if slices.Contains(q.Carries, relay.Node) {
			w.Price = first.Price
		}
		if best.Role == NoRole || w.cost() < best.cost() || w.cost() == best.cost() && w.Then.Node < best.Then.Node {
			best = w
		}
	}
	return best, best.Role != NoRole
}

// yieldsTo reports whether Self must leave a detour to the other relay. Two relays that carry a
// room can each find the other cheaper than its own direct route. If both switched, both would get
// LastDuty and have to switch back. Rank breaks the tie.
func (q Hop) yieldsTo(relay Site, w, direct Way) bool {
	if !slices.Contains(q.Carries, relay.Node) || Rank(q.Room, []string{q.Self.Node, relay.Node})[0] == relay.Node {
		return false
	}
	back := q.Links(relay, q.Self)
	mirrored := cost(back.RTT+direct.RTT, back.Price)
	own := q.fromLeader(w.Then, q.Links(relay, w.Then))
	return clearlyBetter(mirrored, cost(own.RTT, own.Price))
}

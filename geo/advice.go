package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// minMoveFraction and minMoveGain are the relative and absolute improvement in delivery latency
	// that moving a room requires. Each of the two forecasts may be off by half of that fraction.
	minMoveFraction = 0.20
	minMoveGain     = 20 * time.Millisecond
)

// total is the score by which home regions are compared; lower is better.
func (h Home) total() time.Duration { return h.Deliveries.P50 + h.Deliveries.P95 }

// Better recommends a home region for a room, given forecasts for the candidate regions and the
// room's current region, and returns the reason. It keeps the current region unless that is not
// eligible, or another lowers the sum of P50 and P95 delivery latency by 20% and 20 ms. So a room
// does not move back while its traffic stays the same. A fully replicated room is never moved to a
// region where it would be under-replicated.
func Better(homes []Home, current string) (region, why string) {
	i := slices.IndexFunc(homes, func(h Home) bool { return h.Region == current && h.Refused == "" })
	replicated := i >= 0 && homes[i].UnderReplicated == ""
	eligible := slices.DeleteFunc(slices.Clone(homes), func(h Home) bool { return h.Refused != "" || replicated && h.UnderReplicated != "" })
	if len(eligible) == 0 {
		return current, "no other region can host the room"
	}
	elsewhere := func(h Home) int {
		if h.Region == current {
			return 0
		}
		return 1
	}
	best := slices.MinFunc(eligible, func(a, b Home) int {
		return cmp.Or(cmp.Compare(a.total(), b.total()), cmp.Compare(elsewhere(a), elsewhere(b)), cmp.Compare(a.Region, b.Region))
	})
	switch {
	case i < 0:
		best = quickestAck(eligible, best.total()+minMoveGain)
		return best.Region, "the room is not allowed to stay in its region, and this is the best alternative"
	case best.Region == current:
		return current, "no other region that meets the room's policy is faster"
	}
	now := homes[i].total()
	least := max(minMoveGain, time.Duration(minMoveFraction*float64(now)))
	justified := now-best.total() >= least
	if justified {
		best = quickestAck(eligible, min(best.total()+minMoveGain, now-least))
	}
	why = fmt.Sprintf("the sum of p50 and p95 delivery latency is %s in %s and %s in %s", ms(best.total()), best.Region, ms(now), current)
	if !justified {
		return current, fmt.Sprintf("%s; a gain of less than %s does not justify a move", why, ms(least))
	}
	return best.Region, why
}

// quickestAck returns the home that is best if acks count too, among those whose total is within limit. A region
// whose follower serves the readers can deliver as fast as their own region, but senders wait longer for it.
func quickestAck(homes []Home, limit time.Duration) Home {
	near := slices.DeleteFunc(slices.Clone(homes), func(h Home) bool { return h.total() > limit })
	return slices.MinFunc(near, func(a, b Home) int {
		return cmp.Or(cmp.Compare(a.Sends.P50+a.total(), b.Sends.P50+b.total()), cmp.Compare(a.Region, b.Region))
	})
}

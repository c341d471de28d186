package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// moveShare and moveLeast are by how much the deliveries of another home must be
	// faster for a room to be moved there: by this share, and by this time. Forecasts may be
	// wrong by half of that share each.
	moveShare = 0.20
	moveLeast = 20 * time.Millisecond
)

// total is what homes are compared by.
func (h Home) total() time.Duration { return h.Deliveries.P50 + h.Deliveries.P95 }

// Better returns the best of some homes for a room that is at home in one of them, and why. It is
// the one where it is if no other is clearly better: a room that is moved by this is not moved back
// as long as its people stay where they are. What a home cannot replicate as it should is no
// better than one that can.
func Better(homes []Home, present string) (region, why string) {
	i := slices.IndexFunc(homes, func(h Home) bool { return h.Region == present && h.Refused == "" })
	whole := i >= 0 && homes[i].UnderReplicated == ""
	may := slices.DeleteFunc(slices.Clone(homes), func(h Home) bool { return h.Refused != "" || whole && h.UnderReplicated != "" })
	if len(may) == 0 {
		return present, "no other region can host the room"
	}
	elsewhere := func(h Home) int {
		if h.Region == present {
			return 0
		}
		return 1
	}
	best := slices.MinFunc(may, func(a, b Home) int {
		return cmp.Or(cmp.Compare(a.total(), b.total()), cmp.Compare(elsewhere(a), elsewhere(b)), cmp.Compare(a.Region, b.Region))
	})
	switch {
	case i < 0:
		return best.Region, "the room is not allowed to stay in its region, and this is the best alternative"
	case best.Region == present:
		return present, "no other region that meets the room's policy is faster"
	}
	now := homes[i].total()
	least := max(moveLeast, time.Duration(moveShare*float64(now)))
	why = fmt.Sprintf("the sum of p50 and p95 delivery latency is %s in %s and %s in %s", ms(best.total()), best.Region, ms(now), present)
	if now-best.total() < least {
		return present, fmt.Sprintf("%s; a gain of less than %s does not justify a move", why, ms(least))
	}
	return best.Region, why
}

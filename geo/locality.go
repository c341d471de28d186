package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// youngRoomAge is how long a room counts as young.
	youngRoomAge = 24 * time.Hour
	// youngRoomSends are the sends that a young room is expected to get, besides those that it had.
	youngRoomSends = 8
	// A move must save this share of the waiting, apart from that for the new quorum. The share of an
	// established room is larger, so that writers in several time zones do not make it move.
	minYoungGain, minEstablishedGain = 0.25, 0.5
	// jointJourneyTime is how long most writers of an established room must be in another region before
	// they count there. It is also the time that users get to connect after locality is enabled.
	jointJourneyTime = 12 * time.Hour
	// A move costs the waiting of pausedSends sends, and copyCostPerKiB for the data that it copies.
	pausedSends    = 2
	copyCostPerKiB = 4 * time.Millisecond
	// maxCostDoublings limits how often earlier moves double the cost.
	maxCostDoublings = 4
)

// A Participant is a writer or a member of a room.
type Participant struct {
	Whereabouts
	// Weight is the participant's share of the room's use, in any unit.
	Weight float64
	Writes bool
}

// A Destination is a region that can hold a room.
type Destination struct {
	Region string
	// Commit is the round trip from there to a quorum, or 0 if the region has the quorum itself.
	Commit time.Duration
}

// RoomUse is what [RegionFor] knows about a room or an inbox.
type RoomUse struct {
	// Current is where the room is. Allowed lists the regions to which it may move.
	Current Destination
	Allowed []Destination
	// Provisional means that Current only creates rooms. An inbox or a young room leaves it for the best
	// allowed region, whatever the gain.
	Provisional bool
	// Participants has only the owner if Inbox is set.
	Participants []Participant
	Inbox        bool
	Age          time.Duration
	// Sends counts the events of the last two weeks, and Bytes what a move would copy.
	Sends, Bytes uint64
	Moves        uint32
}

// RegionFor returns the region in which a room or an inbox belongs, and the reason.
//
// An inbox belongs in the allowed region nearest to its owner's home. A room belongs where its
// participants wait least. It moves there once the waiting that this would have saved exceeds the cost
// of the move, which grows with the room's size and doubles with each move after the first. Participants
// count at their homes, unless most writers have travelled to one region together.
func RegionFor(u RoomUse, d Distances, now time.Time) (region, why string) {
	weights := u.weightsByRegion(now)
	if len(weights) == 0 {
		return u.Current.Region, "none of them has connected since locality was enabled"
	}
	if u.leavesProvisional() {
		best := slices.MinFunc(u.Allowed, func(a, b Destination) int { return cmp.Compare(meanWait(weights, a, d), meanWait(weights, b, d)) })
		return best.Region, "it is new, and they wait least for " + best.Region
	}
	current := meanWait(weights, u.Current, d)
	best, least := u.Current, current
	for _, to := range u.Allowed {
		if wait := meanWait(weights, to, d); wait < least {
			best, least = to, wait
		}
	}
	if best == u.Current {
		return best.Region, "no allowed region is nearer to them"
	}
	gain, avoidable := current-least, current-best.Commit/2
	why = fmt.Sprintf("they wait %s for %s and would wait %s for %s", ms(current), u.Current.Region, ms(least), best.Region)
	switch {
	case float64(gain) < u.minGain()*float64(avoidable):
		return u.Current.Region, why + ", which does not justify a move"
	case u.Inbox:
	case !u.young() && u.awaitsParticipants(now):
		return u.Current.Region, why + ", but some have not connected yet"
	case !u.outweighsCost(gain):
		return u.Current.Region, why + ", but its traffic does not outweigh the cost of a move yet"
	}
	return best.Region, why
}

func (u RoomUse) young() bool { return u.Age < youngRoomAge }

func (u RoomUse) leavesProvisional() bool {
	return u.Provisional && len(u.Allowed) > 0 && u.movesEasily()
}

func (u RoomUse) movesEasily() bool { return u.young() || u.Inbox }

func (u RoomUse) minGain() float64 {
	if u.movesEasily() {
		return minYoungGain
	}
	return minEstablishedGain
}

// outweighsCost reports whether a gain for each send justifies a move.
func (u RoomUse) outweighsCost(gain time.Duration) bool {
	sends := float64(u.Sends)
	if u.young() {
		sends += youngRoomSends
	}
	cost := pausedSends*float64(gain) + float64(u.Bytes)/1024*float64(copyCostPerKiB)
	doublings := min(max(u.Moves, 1)-1, maxCostDoublings)
	return sends*float64(gain) >= cost*float64(int(1)<<doublings)
}

// awaitsParticipants reports whether some participants are unknown, and the others only became known
// recently. The first user to reconnect would otherwise decide alone.
func (u RoomUse) awaitsParticipants(now time.Time) bool {
	unknown := false
	for _, p := range u.Participants {
		if p.Home == "" {
			unknown = true
		} else if now.Sub(time.UnixMilli(p.First)) >= jointJourneyTime {
			return false
		}
	}
	return unknown
}

// regionWeight is the weight of a room's participants in one region.
type regionWeight struct {
	region string
	weight float64
}

func (u RoomUse) weightsByRegion(now time.Time) (weights []regionWeight) {
	together := u.jointJourney(now)
	for _, p := range u.Participants {
		region := p.Home
		if together != "" && p.Away == together {
			region = together
		}
		if region == "" || p.Weight <= 0 {
			continue
		}
		if i := slices.IndexFunc(weights, func(w regionWeight) bool { return w.region == region }); i >= 0 {
			weights[i].weight += p.Weight
		} else {
			weights = append(weights, regionWeight{region, p.Weight})
		}
	}
	return weights
}

// jointJourney returns the region to which most writers, and at least two, have travelled, or "".
func (u RoomUse) jointJourney(now time.Time) string {
	writers, travellers := 0, map[string]int{}
	for _, p := range u.Participants {
		if !p.Writes || p.Home == "" {
			continue
		}
		writers++
		longEnough := u.young() || now.Sub(time.UnixMilli(p.Changed)) >= jointJourneyTime
		if p.Away != "" && longEnough {
			travellers[p.Away]++
		}
	}
	for region, n := range travellers {
		if n >= 2 && 2*n > writers {
			return region
		}
	}
	return ""
}

// meanWait returns the mean wait of an action on a room at a destination. Half of the actions are reads,
// which need no commit.
func meanWait(weights []regionWeight, to Destination, d Distances) time.Duration {
	var sum, total float64
	for _, w := range weights {
		rtt, known := d.RTT(w.region, to.Region)
		if !known && w.region != to.Region {
			rtt = defaultRTT
		}
		sum, total = sum+w.weight*float64(rtt), total+w.weight
	}
	return time.Duration(sum/total) + to.Commit/2
}

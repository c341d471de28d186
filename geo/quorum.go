package geo

import (
	"slices"
	"time"
)

// QuorumRTT returns the round trip that a leader's commits wait for, which is 0 for a lone voter. rttTo
// returns the leader's round trip to another voter, or 0 if it has none. known is false if too few have one.
func QuorumRTT(leader string, voters []string, rttTo func(voter string) time.Duration) (rtt time.Duration, known bool) {
	var rtts []time.Duration
	for _, voter := range voters {
		if voter == leader {
			rtts = append(rtts, 0)
		} else if rtt := rttTo(voter); rtt > 0 {
			rtts = append(rtts, rtt)
		}
	}
	needed := quorum(len(voters))
	if len(rtts) < needed {
		return 0, false
	}
	slices.Sort(rtts)
	return rtts[needed-1], true
}

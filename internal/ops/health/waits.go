package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
)

// minNotableWait is the round trip to a lender from which a second machine is worth mentioning.
const minNotableWait = 10 * time.Millisecond

// secondMachineNotes says what a second machine would gain in each region that has one. These are notes and
// not findings, because the smallest mesh is healthy.
func secondMachineNotes(c *snapshot) (notes []string) {
	waits := map[string]time.Duration{}
	for _, g := range c.groups {
		// With survive: region, a commit waits for another region however many machines there are.
		if leader := c.loneLeader(g); leader != nil && g.survive == string(geo.SurviveNode) {
			waits[g.home] = max(waits[g.home], leader.quorumRTT(g.voters))
		}
	}
	for _, region := range slices.Sorted(maps.Keys(waits)) {
		if wait := waits[region]; wait >= minNotableWait {
			notes = append(notes, fmt.Sprintf("region %s: each ack waits %d ms for a voter in another region. "+
				"With a second machine in %[1]s it would wait only for that machine, "+
				"but the region's rooms would stop while both are down.", region, wait.Round(time.Millisecond).Milliseconds()))
		}
	}
	return notes
}

// loneLeader returns the only node of a group's home region if it leads the group, and otherwise nil.
func (c *snapshot) loneLeader(g group) *node {
	atHome := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.Region != g.home })
	isAlone := len(atHome) == 1 && !atHome[0].Site
	if g.id == 0 || !isAlone || atHome[0].report == nil {
		return nil
	}
	for _, r := range atHome[0].report.Replicas {
		if r.Group == g.id && r.Leads {
			return atHome[0]
		}
	}
	return nil
}

// quorumRTT returns a reporting leader's round trip to a quorum of voters, or 0 if that is unknown.
func (n *node) quorumRTT(voters []string) time.Duration {
	rtt, _ := geo.QuorumRTT(n.ID, voters, func(voter string) time.Duration {
		if l := n.link(voter); l != nil {
			return cmp.Or(l.RTT, l.UsualRTT)
		}
		return 0
	})
	return rtt
}

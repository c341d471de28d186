package geo

import "slices"

// The ranks of candidates are ordered by the cost of making the node a voter, so a range of them is a
// kind of node:
//
//	currentLeader..failedVoter  already a voter, and up or expected back: it costs no copy
//	currentLeader..idle         also a learner, or a node without a replica that has disk space
//	currentLeader..idleNoSpace  any node that can vote now or soon, whatever its disk
//	lostVoter                   a voter that is down for good, and stays only if nothing can replace it
//	currentLeader..lostVoter    any node that can be in the result

// borrow completes the voters with nodes of the policy's lenders. It takes one from each region before a
// second one, so that the group survives the loss of any of them. It does nothing unless the group gets
// all its voters that way, or has none at home: two voters fail twice as often as one.
func (c *planner) borrow(want int) {
	// A lost voter at home gives way to a lender's node, and returns below if there is none.
	voters := difference(c.taken, c.ranked(lostVoter, lostVoter, c.policy.Home))
	if len(voters) == want || len(c.policy.Lenders) == 0 {
		return
	}
	lenders := c.lenders()
	for turn := range want {
		for _, region := range lenders {
			if nodes := c.ranked(currentLeader, idleNoSpace, region); turn < len(nodes) {
				voters = append(voters, nodes[turn])
			}
		}
	}
	for _, region := range c.regions {
		voters = append(voters, c.ranked(lostVoter, lostVoter, region)...)
	}
	switch {
	case len(voters) >= want:
		c.taken = voters[:want]
		c.borrowed = len(difference(c.taken, c.ranked(currentLeader, lostVoter, c.policy.Home))) > 0
	case len(c.taken) == 0 && len(voters) > 0:
		c.taken = voters[:1]
	}
}

// withSecondVoters completes the voters of a SurviveRegion group that has too few regions, so that it
// still survives the loss of a node.
func (c *planner) withSecondVoters(want int) []string {
	voters := slices.Clone(c.taken)
	for _, n := range c.nodes {
		lends := n.rank <= lostVoter && slices.Contains(c.policy.Lenders, n.Region)
		if lends && len(voters) < want && !slices.Contains(voters, n.Node) {
			voters = append(voters, n.Node)
		}
	}
	if len(voters) < want {
		return c.taken
	}
	return voters
}

// ranked returns the nodes of a region whose rank is in a range, the best first.
func (c *planner) ranked(best, worst int, region string) (nodes []string) {
	for _, n := range c.nodes {
		if n.Region == region && best <= n.rank && n.rank <= worst {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// lenders orders the lending regions: those that have a voter, then the nearest with disk space. Commits
// wait for the nearest voter, so a clearly nearer region comes before all. Only a leader at home has
// measured the distances well enough for that.
func (c *planner) lenders() (ordered []string) {
	// Each pass admits the regions whose best node costs more. c.regions has the nearest first.
	for _, worst := range []int{failedVoter, idle, idleLowSpace, idleNoSpace} {
		for _, region := range c.regions {
			lends := region != c.policy.Home && slices.Contains(c.policy.Lenders, region)
			if lends && c.best(region) <= worst && !slices.Contains(ordered, region) {
				ordered = append(ordered, region)
			}
		}
	}
	ledAtHome := c.best(c.policy.Home) == currentLeader
	i := slices.IndexFunc(c.regions, func(region string) bool { return slices.Contains(ordered, region) && c.best(region) <= idle })
	if !ledAtHome || i < 0 || c.regions[i] == ordered[0] {
		return ordered
	}
	nearest := c.regions[i]
	if _, known := c.distances.RTT(c.policy.Home, nearest); !known || !c.clearlyNearer(nearest, ordered[0]) {
		return ordered
	}
	return append([]string{nearest}, difference(ordered, []string{nearest})...)
}

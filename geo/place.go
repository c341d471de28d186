package geo

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Policy holds an operator's requirements for the placement of a group's replicas.
type Policy struct {
	Home    string  // the region where the leader should be
	Survive Survive // the failure to tolerate; unknown values mean SurviveNone
	// Allow lists the regions that may store the group's data; empty means all. Forbid excludes
	// regions, even if Allow lists them.
	Allow, Forbid []string
	// Grace is how long a node may be down before its replica is replaced; 0 means FailedGrace.
	Grace time.Duration
	// Key is a per-group hash key that spreads groups over the nodes of a region.
	Key string
	// Lenders lists the regions that may have voters of a SurviveNode group while Home has too few nodes,
	// and further voters of a SurviveRegion group while there are too few regions.
	Lenders []string
}

// FailedGrace is the default time that a node may be down before its replicas are replaced.
// Restarts, upgrades and most repairs take less, and a new replica must copy all of a group's
// rooms.
const FailedGrace = 15 * time.Minute

// State is a node's liveness and lifecycle state, as used for placement.
type State string

// The states of a node. An Alive node keeps its replicas, and so does a Failed one during the
// policy's grace period. A Draining node is about to stop temporarily: it keeps its replicas but
// should not lead. A Leaving node is being decommissioned, so its replicas move immediately. A node
// that has Left is gone permanently.
const (
	Alive    State = "alive"
	Draining State = "draining"
	Leaving  State = "leaving"
	Failed   State = "failed"
	Left     State = "left"
)

// Answers reports whether a node in this state is running: Alive, Draining or Leaving.
func (s State) Answers() bool { return s == Alive || s == Draining || s == Leaving }

// Shortage says how short of disk space a node is. It affects only the choice of new replicas. Moving a
// replica away would end the shortage, and could then attract the replica again.
type Shortage uint8

// A node with LowSpace gets a new replica only if no other node gives the same fault tolerance. One with
// NoSpace could not store the replica, so its zone is no reason to choose it.
const (
	NoShortage Shortage = iota
	LowSpace
	NoSpace
)

// NodeState is a node's current location, state and load.
type NodeState struct {
	Site
	Zone      string // failure domain within the region; "" = unknown
	State     State
	FailedFor time.Duration // time since the node was last alive; used only if State is Failed
	Load      int           // number of replicas on the node
	Shortage  Shortage
}

// Config is a Raft group's current membership and status, by node ID.
type Config struct {
	Voters, Learners []string
	Leader           string // "" = none is known
	// CaughtUp lists the replicas that have nearly all committed entries.
	CaughtUp []string
	// Alive lists the nodes that are currently reachable. NextStep uses it; Place does not.
	Alive []string
}

// Placement is a Raft group's target membership, by node ID.
type Placement struct {
	Voters []string // the first one should lead
	// Learners are the non-voting replicas.
	Learners []string
	// UnderReplicated is the reason why the policy cannot be met, or "" if it is met.
	UnderReplicated string
}

// Place returns the target placement of a group whose current configuration is now. It moves a
// replica only if necessary.
//
// With SurviveNode, the voters span as many zones as possible, and the nearest other region gets a
// learner. The learner never delays commits, and an operator can recover from it if the home region
// is lost. If the home region has too few nodes, the nearest of the policy's Lenders supply the
// other voters, and the group needs no learner.
//
// If there are too few nodes, the result has fewer voters than the policy requires. A failed voter
// stays beyond its grace period if no node can replace it. If no node is eligible at all, the
// current voters stay. With Lenders, they also stay while a replacement is only temporarily away.
func Place(p Policy, nodes []NodeState, now Config, d Distances) Placement {
	w := placeOnAvailable(p, nodes, now, d)
	shrinks := len(w.Voters) < min(len(now.Voters), groupVoters)
	if shrinks && len(p.Lenders) > 0 && len(placeOnAvailable(p, afterReturns(p, nodes), now, d).Voters) > len(w.Voters) {
		return Placement{
			Voters: newPlanner(p, nodes, now, d).leaderFirst(slices.Clone(now.Voters)), Learners: slices.Clone(now.Learners),
			UnderReplicated: "a voter must be replaced, but the nodes that could replace it are down or draining",
		}
	}
	return w
}

// afterReturns returns the nodes as they are once those that drain, or are within the grace period, are back.
func afterReturns(p Policy, nodes []NodeState) []NodeState {
	nodes = slices.Clone(nodes)
	for i, n := range nodes {
		if n.State == Draining || n.State == Failed && n.FailedFor < cmp.Or(p.Grace, FailedGrace) {
			nodes[i].State = Alive
		}
	}
	return nodes
}

func placeOnAvailable(p Policy, nodes []NodeState, now Config, d Distances) Placement {
	c := newPlanner(p, nodes, now, d)
	want := 1
	switch p.Survive {
	case SurviveRegion:
		want = groupVoters
		c.takeRegions(want)
	case SurviveNode:
		want = groupVoters
		c.take(want, p.Home)
		c.spreadOverZones()
		c.borrow(want)
	default:
		c.take(want, p.Home)
	}
	w := Placement{Voters: c.taken, UnderReplicated: c.shortfall(want)}
	if p.Survive == SurviveRegion {
		w.Voters = c.withSecondVoters(want)
	}
	if len(w.Voters) == 0 {
		w.Voters = slices.Clone(now.Voters)
	}
	w.Voters = c.leaderFirst(w.Voters)
	if p.Survive == SurviveNode && !c.borrowed {
		w.Learners = c.learner(w.Voters)
	}
	return w
}

// planner holds the state of one call to Place.
type planner struct {
	policy    Policy
	now       Config
	distances Distances
	nodes     []candidate // eligible nodes, best first
	regions   []string    // regions of those nodes, nearest to home first
	taken     []string    // voters chosen so far
	borrowed  bool        // taken has voters in several regions, because home has too few nodes
}

type candidate struct {
	NodeState
	rank int
}

// The ranks of candidates, the best first.
const (
	currentLeader = iota
	currentVoter
	failedVoter // within the grace period
	currentLearner
	idle
	idleLowSpace
	idleNoSpace
	lostVoter // down for longer than the grace period
	failedLearner
	ineligible
)

func (c *planner) rank(n NodeState) int {
	lost := n.FailedFor >= cmp.Or(c.policy.Grace, FailedGrace)
	voter, learner := slices.Contains(c.now.Voters, n.Node), slices.Contains(c.now.Learners, n.Node)
	switch {
	case !c.policy.Allows(n.Region):
		return ineligible
	case n.State == Failed && voter && lost:
		return lostVoter
	case n.State == Failed && voter:
		return failedVoter
	case n.State == Failed && learner && !lost:
		return failedLearner
	case n.State != Alive && (n.State != Draining || !voter && !learner):
		return ineligible
	case voter && n.Node == c.now.Leader:
		return currentLeader
	case voter:
		return currentVoter
	case learner:
		return currentLearner
	case n.Shortage == LowSpace:
		return idleLowSpace
	case n.Shortage == NoSpace:
		return idleNoSpace
	}
	return idle
}

// Allows reports whether the policy permits storing data in region.
func (p Policy) Allows(region string) bool {
	return (len(p.Allow) == 0 || slices.Contains(p.Allow, region)) && !slices.Contains(p.Forbid, region)
}

func newPlanner(p Policy, nodes []NodeState, now Config, d Distances) *planner {
	c := &planner{policy: p, now: now, distances: d}
	var names, regions []string
	for _, n := range nodes {
		rank := c.rank(n)
		if rank == ineligible || slices.Contains(names, n.Node) {
			continue
		}
		names = append(names, n.Node)
		c.nodes = append(c.nodes, candidate{n, rank})
		if !slices.Contains(regions, n.Region) {
			regions = append(regions, n.Region)
		}
	}
	spread := make(map[string]int, len(names))
	for i, name := range Rank(p.Key, names) {
		spread[name] = i
	}
	slices.SortFunc(c.nodes, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Load, b.Load), cmp.Compare(spread[a.Node], spread[b.Node]))
	})
	c.regions = byDistance(d, p.Home, regions)
	return c
}

// take adds the best nodes of a region as voters, until there are want voters.
func (c *planner) take(want int, region string) {
	for _, n := range c.nodes {
		if len(c.taken) < want && n.Region == region && n.rank <= lostVoter {
			c.taken = append(c.taken, n.Node)
		}
	}
}

// takeRegions chooses one voter in each of want regions. It prefers the home region, then regions
// that already have a voter, then the nearest with disk space.
func (c *planner) takeRegions(want int) {
	var chosen []string
	choose := func(worst int, of []string) {
		for _, r := range of {
			if len(chosen) < want && !slices.Contains(chosen, r) && c.best(r) <= worst {
				chosen = append(chosen, r)
			}
		}
	}
	choose(idleNoSpace, []string{c.policy.Home})
	for _, worst := range []int{failedVoter, idle, idleLowSpace, idleNoSpace, lostVoter} {
		choose(worst, c.regions)
	}
	for _, r := range c.regions {
		if slices.Contains(chosen, r) {
			c.take(len(c.taken)+1, r)
		}
	}
}

// best returns the rank of the best node of a region.
func (c *planner) best(region string) int {
	for _, n := range c.nodes {
		if n.Region == region {
			return n.rank
		}
	}
	return ineligible
}

// learner chooses at most one learner outside the home region: a node that already has a replica,
// or else one in the nearest region with disk space.
func (c *planner) learner(voters []string) []string {
	for _, worst := range []int{currentLearner, idle, idleLowSpace, idleNoSpace} {
		for _, r := range c.regions {
			for _, n := range c.nodes {
				suits := (n.rank <= worst || n.rank == failedLearner) && !slices.Contains(voters, n.Node)
				if n.Region == r && r != c.policy.Home && suits {
					return []string{n.Node}
				}
			}
		}
	}
	return nil
}

// leaderFirst moves the preferred leader to the front: a live voter in the home region, or nearest
// to it. The current leader stays if it is alive and no voter's region is clearly nearer to home,
// or if no voter is alive.
func (c *planner) leaderFirst(voters []string) []string {
	leader, at, now := c.now.Leader, "", ""
	for _, r := range slices.Backward(c.regions) {
		for _, n := range slices.Backward(c.nodes) {
			if n.State != Alive || n.Region != r || !slices.Contains(voters, n.Node) {
				continue
			}
			leader, at = n.Node, r
			if n.Node == c.now.Leader {
				now = r
			}
		}
	}
	if !c.clearlyNearer(at, now) {
		leader = c.now.Leader
	}
	if !slices.Contains(voters, leader) {
		return voters
	}
	return append([]string{leader}, difference(voters, []string{leader})...)
}

// clearlyNearer reports whether region is nearer to home than the other region by more than jitter
// could explain. The other region must not precede it in c.regions.
func (c *planner) clearlyNearer(region, than string) bool {
	a, _ := c.distances.RTT(c.policy.Home, region)
	b, known := c.distances.RTT(c.policy.Home, than)
	return region == c.policy.Home || !known || clearlyBetter(a, b)
}

// shortfall returns the reason why the policy cannot be met, or "" if it is met.
func (c *planner) shortfall(want int) string {
	home, regions := c.policy.Home, c.policy.Survive == SurviveRegion
	var lost []string
	atHome := 0
	for _, n := range c.nodes {
		if !slices.Contains(c.taken, n.Node) {
			continue
		}
		if n.rank == lostVoter {
			lost = append(lost, n.Node)
		}
		if n.Region == home {
			atHome++
		}
	}
	switch {
	case !c.policy.Allows(home):
		return fmt.Sprintf("the home region %s is not allowed to store content", home)
	case atHome == 0:
		return fmt.Sprintf("the home region %s has no node for a replica", home)
	case len(lost) > 0:
		return fmt.Sprintf("%s has been down for too long, and no other node is available as a replacement", strings.Join(lost, " and "))
	case len(c.taken) < want && regions:
		return fmt.Sprintf("the policy requires voters in %d regions, but only %d can have one", want, len(c.taken))
	case len(c.taken) < want:
		return fmt.Sprintf("the policy requires %d voters, but region %s can have only %d", want, home, len(c.taken))
	}
	return ""
}

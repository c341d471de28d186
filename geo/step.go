package geo

import (
	"fmt"
	"slices"
)

// Do is the kind of a Step.
type Do string

// The kinds of steps. Lead transfers leadership to the node; each of the others is one Raft
// membership change.
const (
	AddLearner Do = "add_learner"
	Promote    Do = "promote" // a learner becomes a voter
	Demote     Do = "demote"  // a voter becomes a learner
	Remove     Do = "remove"
	Lead       Do = "lead"
)

// Step is one change to a Raft group's membership or leader, as returned by [NextStep]. The zero
// Step does nothing.
type Step struct {
	Do   Do
	Node string
}

// NextStep returns the next change that moves a group from its current configuration toward the
// target placement, or the zero Step if none is needed or possible yet. why gives the reason in
// either case. Apply one step at a time, and call NextStep again after it has taken effect.
//
// A new voter first catches up as a learner, and is promoted before the voter that it replaces is
// removed. No step leaves fewer live voters than a quorum, and a group without a quorum gets no
// step.
func NextStep(now Config, want Placement) (step Step, why string) {
	n := stepRules{now, want}
	switch alive := n.alive(now.Voters); {
	case now.Leader == "":
		return Step{}, "the group has no leader to make changes"
	case alive < quorum(len(now.Voters)):
		return Step{}, fmt.Sprintf("%d of %d voters are alive, which is not a quorum: no change is possible", alive, len(now.Voters))
	}
	for _, rule := range []func() (Step, string){
		n.handOver, n.addVoters, n.addLearners, n.removeLearners, n.removeSurplus, n.lead, n.promote, n.removeVoters,
	} {
		if step, why := rule(); why != "" {
			return step, why
		}
	}
	if want.UnderReplicated != "" {
		return Step{}, "no change is possible now: " + want.UnderReplicated
	}
	if i := slices.IndexFunc(now.Voters, func(v string) bool { return !slices.Contains(now.Alive, v) }); i >= 0 {
		return Step{}, now.Voters[i] + " is not responding; it will be replaced if it does not return in time"
	}
	return Step{}, "no change is needed"
}

func quorum(voters int) int { return voters/2 + 1 }

// stepRules holds the rules of NextStep. Each rule returns a step and a reason, only a reason if
// the group must wait, or neither if the rule does not apply.
type stepRules struct {
	now  Config
	want Placement
}

func (n stepRules) alive(nodes []string) (count int) {
	for _, v := range nodes {
		if slices.Contains(n.now.Alive, v) {
			count++
		}
	}
	return count
}

// ready reports whether a node may lead or vote without delay.
func (n stepRules) ready(node string) bool {
	return slices.Contains(n.now.Alive, node) && slices.Contains(n.now.CaughtUp, node)
}

// missing and surplus return the voters to add and to remove.
func (n stepRules) missing() []string { return difference(n.want.Voters, n.now.Voters) }
func (n stepRules) surplus() []string { return difference(n.now.Voters, n.want.Voters) }

// difference returns the elements of a that are not in b.
func difference(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(x string) bool { return slices.Contains(b, x) })
}

// handOver transfers leadership away from a node that is being removed. It runs first, because such
// a node is often about to stop.
func (n stepRules) handOver() (Step, string) {
	if slices.Contains(n.want.Voters, n.now.Leader) {
		return Step{}, ""
	}
	for _, v := range n.want.Voters {
		if slices.Contains(n.now.Voters, v) && n.ready(v) {
			return Step{Lead, v}, fmt.Sprintf("the leader %s is being removed; %s stays and can take over", n.now.Leader, v)
		}
	}
	return Step{}, ""
}

// addVoters adds all future voters as learners before any is promoted, so that the promotions
// follow each other quickly.
func (n stepRules) addVoters() (Step, string) {
	for _, v := range difference(n.missing(), n.now.Learners) {
		if slices.Contains(n.now.Alive, v) {
			return Step{AddLearner, v}, fmt.Sprintf("%s will become a voter and first catches up as a learner", v)
		}
	}
	return Step{}, ""
}

func (n stepRules) addLearners() (Step, string) {
	for _, v := range difference(n.want.Learners, n.now.Learners) {
		if slices.Contains(n.now.Alive, v) && !slices.Contains(n.now.Voters, v) {
			why := fmt.Sprintf("%s should be a learner", v)
			if n.want.UnderReplicated != "" {
				why += ": " + n.want.UnderReplicated
			}
			return Step{AddLearner, v}, why
		}
	}
	return Step{}, ""
}

func (n stepRules) removeLearners() (Step, string) {
	for _, v := range difference(n.now.Learners, n.want.Learners) {
		if !slices.Contains(n.want.Voters, v) {
			return Step{Remove, v}, fmt.Sprintf("%s is no longer needed as a learner", v)
		}
	}
	return Step{}, ""
}

// removeSurplus removes an unwanted voter as soon as the group has more voters than its target.
func (n stepRules) removeSurplus() (Step, string) {
	if len(n.now.Voters) > len(n.want.Voters) {
		if step, why := n.removeVoters(); step.Do != "" {
			return step, why
		}
	}
	return Step{}, ""
}

func (n stepRules) lead() (Step, string) {
	first := n.want.Voters
	if len(first) > 0 && first[0] != n.now.Leader && n.ready(first[0]) && slices.Contains(n.now.Voters, first[0]) {
		return Step{Lead, first[0]}, fmt.Sprintf("%s should be the leader: it is in the home region, or nearest to it", first[0])
	}
	return Step{}, ""
}

func (n stepRules) promote() (Step, string) {
	missing := n.missing()
	if len(missing) == 0 {
		return Step{}, ""
	}
	var ready []string
	for _, v := range missing {
		if slices.Contains(n.now.Learners, v) && n.ready(v) {
			ready = append(ready, v)
		}
	}
	voters := len(n.now.Voters)
	// An even number of voters is less available, so wait until two can be promoted.
	if len(ready) == 0 || voters%2 == 1 && voters+1 < len(n.want.Voters) && len(ready) < 2 {
		return Step{}, fmt.Sprintf("%s will become a voter when it has caught up", difference(missing, ready)[0])
	}
	return Step{Promote, ready[0]}, fmt.Sprintf("%s has caught up and can become a voter", ready[0])
}

// removeVoters removes unreachable voters first, and never the current leader.
func (n stepRules) removeVoters() (Step, string) {
	surplus := n.surplus()
	slices.SortStableFunc(surplus, func(a, b string) int { return n.alive([]string{a}) - n.alive([]string{b}) })
	for _, v := range surplus {
		alive := n.alive(difference(n.now.Voters, []string{v}))
		switch {
		case v == n.now.Leader:
			continue
		case alive < quorum(len(n.now.Voters)-1):
			return Step{}, fmt.Sprintf("%s should stop voting, but without it only %d of %d voters are alive, which is not a quorum", v, alive, len(n.now.Voters)-1)
		case slices.Contains(n.want.Learners, v):
			return Step{Demote, v}, fmt.Sprintf("%s should be a learner instead of a voter", v)
		}
		return Step{Remove, v}, fmt.Sprintf("%s should no longer have a replica of the group", v)
	}
	if len(surplus) > 0 {
		return Step{}, fmt.Sprintf("the leader %s is being removed, but no other voter can take over yet", n.now.Leader)
	}
	return Step{}, ""
}

package geo

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Losses describes a group's fault tolerance in sentences for operators: which failure of a single
// node, zone or region would make its rooms unavailable or lose data. gone lists the nodes that are
// already down.
func Losses(voters, learners, gone []string, nodes []NodeState) []string {
	domains := map[string][]string{} // failure domains by node
	for _, n := range nodes {
		domains[n.Node] = []string{"region " + n.Region}
		if n.Zone != "" {
			domains[n.Node] = append(domains[n.Node], "zone "+n.Zone+" of "+n.Region)
		}
	}
	isGone := func(node string) bool { return slices.Contains(gone, node) }
	here := slices.DeleteFunc(slices.Clone(voters), isGone)
	learners = slices.DeleteFunc(slices.Clone(learners), isGone)
	spare := len(here) - quorum(len(voters))
	if spare < 0 {
		return []string{fmt.Sprintf("the rooms are unavailable: %d of %d voters are up, and a quorum is %d", len(here), len(voters), quorum(len(voters)))}
	}
	in := map[string]int{}
	for _, v := range here {
		for _, d := range domains[v] {
			in[d]++
		}
	}
	var text []string
	if spare == 0 {
		text = append(text, describeLoss("node "+strings.Join(here, " or "), 1, len(voters), learners))
	}
	for _, d := range slices.Sorted(maps.Keys(in)) {
		if in[d] <= spare {
			continue
		}
		apart := func(nodes []string) []string {
			return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(domains[n], d) })
		}
		text = append(text, describeLoss(d, len(voters)-len(apart(voters)), len(voters), apart(learners)))
	}
	switch {
	case len(text) == 0:
		return []string{"the rooms tolerate the loss of one node or one region"}
	case spare > 0:
		return append([]string{"the rooms tolerate the loss of one node"}, text...)
	}
	return text
}

// describeLoss describes the effect of a failure that takes lost voters and leaves no quorum.
func describeLoss(what string, lost, voters int, learners []string) string {
	switch {
	case lost < voters:
		return fmt.Sprintf("without %s the rooms are unavailable until it returns or an operator accepts data loss", what)
	case len(learners) > 0:
		return fmt.Sprintf("without %s the rooms are unavailable; if it is lost permanently, so are the messages not yet replicated to %s", what, strings.Join(learners, " and "))
	}
	return fmt.Sprintf("without %s the rooms are unavailable; if it is lost permanently, so are the rooms", what)
}

package meshcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// nodesFor picks those nodes that an argument may name, of a group and after the
// arguments before it.
type nodesFor func(g admin.GroupInfo, members []admin.MemberInfo, before []string) []string

// completeGroup completes the arguments of a command about a group, if the mesh
// answers at once: the first with groups, each other one with nodes.
func (a *app) completeGroup(nodes ...nodesFor) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		const never = cobra.ShellCompDirectiveNoFileComp
		if len(args) > len(nodes) {
			return nil, never
		}
		ctx, cancel := context.WithTimeout(context.Background(), cli.CompletionTimeout)
		defer cancel()
		a.Home = a.HomeOrDefault()
		groups, members, err := a.GroupsAndMembers(ctx)
		if err != nil {
			return nil, never
		}
		return groupWords(groups, members, args, nodes), never
	}
}

// groupWords are what may come after these arguments.
func groupWords(groups []admin.GroupInfo, members []admin.MemberInfo, args []string, nodes []nodesFor) (words []string) {
	for _, g := range groups {
		id := fmt.Sprint(g.ID)
		switch {
		case len(args) == 0:
			words = append(words, fmt.Sprintf("%s\tregion %s, leader %s", id, g.Region, cmp.Or(g.Leader, "none")))
		case id == args[0]:
			return nodes[len(args)-1](g, members, args[1:])
		}
	}
	return words
}

// heirsOf are the nodes that could lead a group instead.
func heirsOf(g admin.GroupInfo, _ []admin.MemberInfo, _ []string) (ids []string) {
	for _, r := range g.Replicas {
		if r.Voter && r.Node != g.Leader {
			ids = append(ids, r.Node)
		}
	}
	return ids
}

// votersOf are the nodes that may have a vote in a group: of those that do not answer
// it is not known.
func votersOf(g admin.GroupInfo, _ []admin.MemberInfo, _ []string) (ids []string) {
	for _, r := range g.Replicas {
		if r.Voter {
			ids = append(ids, r.Node)
		}
	}
	return append(ids, g.Missing...)
}

// sparesOf are the nodes that could get a vote in a group.
func sparesOf(g admin.GroupInfo, members []admin.MemberInfo, before []string) (ids []string) {
	for _, m := range members {
		if m.State == "alive" && !slices.Contains(slices.Concat(votersOf(g, nil, nil), before), m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

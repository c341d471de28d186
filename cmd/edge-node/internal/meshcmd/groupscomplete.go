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

// nodesFor selects the nodes that are valid as an argument, given the group and the earlier arguments.
type nodesFor func(g admin.GroupInfo, members []admin.MemberInfo, before []string) []string

// completeGroup completes the first argument with groups and each later argument with nodes.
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
		return groupCompletions(groups, members, args, nodes), never
	}
}

// groupCompletions returns the candidates for the argument after args.
func groupCompletions(groups []admin.GroupInfo, members []admin.MemberInfo, args []string, nodes []nodesFor) (words []string) {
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

// leaderCandidates returns the nodes that could take over a group's leadership.
func leaderCandidates(g admin.GroupInfo, _ []admin.MemberInfo, _ []string) (ids []string) {
	for _, r := range g.Replicas {
		if r.Voter && r.Node != g.Leader {
			ids = append(ids, r.Node)
		}
	}
	return ids
}

// votersOf returns a group's possible voters, including replicas that do not respond.
func votersOf(g admin.GroupInfo, _ []admin.MemberInfo, _ []string) (ids []string) {
	for _, r := range g.Replicas {
		if r.Voter {
			ids = append(ids, r.Node)
		}
	}
	return append(ids, g.Missing...)
}

// voterCandidates returns the nodes that could become voters of a group.
func voterCandidates(g admin.GroupInfo, members []admin.MemberInfo, before []string) (ids []string) {
	for _, m := range members {
		if m.State == "alive" && !slices.Contains(slices.Concat(votersOf(g, nil, nil), before), m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

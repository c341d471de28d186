package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// CompletionTimeout is how long a shell waits for the mesh to complete an argument.
const CompletionTimeout = time.Second

// CompleteNodes completes the one argument of a command about a node.
func (a *App) CompleteNodes(_ *cobra.Command, args []string, _ string) (ids []string, _ cobra.ShellCompDirective) {
	const never = cobra.ShellCompDirectiveNoFileComp
	if len(args) > 0 {
		return nil, never
	}
	ctx, cancel := context.WithTimeout(context.Background(), CompletionTimeout)
	defer cancel()
	a.Home = a.HomeOrDefault()
	_, members, err := a.GroupsAndMembers(ctx)
	if err != nil {
		return nil, never
	}
	for _, m := range members {
		ids = append(ids, m.ID+"\t"+m.State+" in "+m.Region)
	}
	return ids, never
}

// CompleteRegion completes the value of a flag with the regions that there are.
func (a *App) CompleteRegion(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	return a.CompletePlaces(1)(cmd, nil, typed)
}

// CompletePlaces completes up to so many arguments with nodes and regions, if the
// mesh answers at once.
func (a *App) CompletePlaces(most int) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, _ string) (words []string, _ cobra.ShellCompDirective) {
		const never = cobra.ShellCompDirectiveNoFileComp
		if len(args) >= most {
			return nil, never
		}
		ctx, cancel := context.WithTimeout(context.Background(), CompletionTimeout)
		defer cancel()
		a.Home = a.HomeOrDefault()
		_, members, err := a.GroupsAndMembers(ctx)
		if err != nil {
			return nil, never
		}
		var regions []string
		for _, m := range members {
			regions = append(regions, m.Region)
			if most > 1 {
				words = append(words, m.ID+"\t"+m.State+" in "+m.Region)
			}
		}
		slices.Sort(regions)
		return append(words, slices.Compact(regions)...), never
	}
}

// CompleteRoom completes the name of a room, if the mesh answers soon: its groups may be
// on the other side of the world, and the first node not there.
func (a *App) CompleteRoom(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	const patience = 2 * time.Second
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	a.Home = a.HomeOrDefault()
	u := UserFlags{}
	if f := cmd.Flags().Lookup("app"); f != nil {
		u.App = f.Value.String()
	}
	rooms, err := a.Rooms(ctx, &u, typed)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names := make([]string, len(rooms))
	for i, r := range rooms {
		names[i] = r.Room
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

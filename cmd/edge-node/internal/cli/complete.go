package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// CompletionTimeout limits the cluster queries of shell completion.
const CompletionTimeout = time.Second

// CompleteNodes completes the first argument with node IDs.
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

// CompleteRegion completes a flag with the cluster's regions.
func (a *App) CompleteRegion(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	return a.CompletePlaces(1)(cmd, nil, typed)
}

// CompletePlaces completes up to most arguments with regions, and with nodes if most exceeds 1.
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

// CompleteRoom completes a room name. Its timeout is longer, because the query reaches all regions.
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

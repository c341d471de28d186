// Package regioncmd implements the commands that list, close, open and spread regions, and choose their lenders.
package regioncmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct {
	*cli.App
	regions *cobra.Command
}

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use: "regions", Short: "List, close and open regions", GroupID: cli.GroupMesh,
		Long:    `Choose which regions store rooms. To add a region, use "edge-node cluster region".`,
		Example: "  edge-node regions list\n  edge-node regions close sin --dry-run",
		Args:    cli.NoSubcommand, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	a.regions = cmd
	cmd.AddCommand(a.listCommand(), a.closeCommand(), a.openCommand(), a.spreadCommand(), a.lendersCommand())
	return []*cobra.Command{cmd}
}

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the regions, and say why one holds no rooms",
		Long: `List the regions, with the groups and rooms that are at home there. BORROWS names the
other regions that have voters of those groups. Sites and global groups are left out.`,
		Example: "  edge-node regions list\n  edge-node regions list --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Regions.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "REGION STATE NODES GROUPS ROOMS BORROWS NOTE", func(r admin.RegionInfo) []any {
				note := r.Why
				if r.LendersChosen {
					chosen := cmp.Or(strings.Join(r.Lenders, ","), "none")
					note = strings.TrimSuffix("chosen lenders: "+chosen+"; "+r.Why, "; ")
				}
				return []any{r.Region, r.State, r.Nodes, r.Groups, r.Rooms, joined(r.BorrowsFrom), cmp.Or(note, "-")}
			})
		},
	}
}

func (a *app) openCommand() *cobra.Command {
	return &cobra.Command{
		Use: "open REGION", Short: "Let a closed region store rooms again",
		Long:    `Undo "edge-node regions close". The region's groups return to it in the background.`,
		Example: "  edge-node regions open sin",
		Args:    cli.RequireArgs("REGION"), ValidArgsFunction: a.CompleteRegion,
		RunE: func(cmd *cobra.Command, args []string) error {
			plan, err := cli.CallOp(cmd.Context(), a.App, admin.OpenRegion, admin.OpenRegionArgs{Region: args[0]})
			if err != nil {
				return err
			}
			if err := a.printPlan(plan); err != nil {
				return err
			}
			return a.finish(plan, fmt.Sprintf("Region %s is open.", plan.Region))
		},
	}
}

func (a *app) spreadCommand() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "spread", Short: "Let an upgraded cluster survive the loss of any region",
		Long: `Let a cluster from release 0.5.0 or earlier record its rooms in three regions, and lend
voters to regions with fewer than three nodes. Newer clusters do so from the start.

The command prints which data will reach which regions, and then applies the change
without a prompt. It cannot be undone, so use --dry-run first.`,
		Example: "  edge-node regions spread --dry-run\n  edge-node regions spread",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := cli.CallOp(cmd.Context(), a.App, admin.SpreadRegions, admin.SpreadRegionsArgs{DryRun: true})
			if err == nil {
				err = a.printPlan(plan)
			}
			switch {
			case err != nil:
				return err
			case plan.Applied:
				return a.finish(plan, "The cluster is already spread.")
			case dryRun:
				return a.finish(plan, onlyPreview)
			}
			if plan, err = cli.CallOp(cmd.Context(), a.App, admin.SpreadRegions, admin.SpreadRegionsArgs{}); err != nil {
				return err
			}
			return a.finish(plan, `The data spreads in the background: see "edge-node groups list".`)
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only print the plan")
	return cmd
}

const onlyPreview = "This is only a preview. Nothing was changed."

func joined(regions []string) string { return cmp.Or(strings.Join(regions, ","), "-") }

// say prints a line, unless the output is JSON.
func (a *app) say(text string) {
	if !a.JSON {
		fmt.Fprintln(a.Stdout, cli.Printable(text))
	}
}

func (a *app) printPlan(plan admin.RegionPlan) (err error) {
	if !a.JSON && len(plan.Moves) > 0 {
		err = cli.PrintTable(a.App, plan.Moves, "GROUP ROOMS HOME VOTERS NEW-VOTERS NEW-LEARNERS", func(m admin.GroupMove) []any {
			return []any{m.Group, m.Rooms, m.Region, joined(m.From), joined(m.To), joined(m.Learners)}
		})
		a.say("")
	}
	a.printNotes("Note: ", plan.Notes)
	return err
}

func (a *app) printNotes(label string, notes []admin.RegionNote) {
	for _, note := range notes {
		a.say(label + note.Text)
		for _, command := range note.Commands {
			a.say(a.suggested(command))
		}
	}
}

// suggested indents a command, and makes it reach the same cluster. One that needs a certain node stays as it is.
func (a *app) suggested(command string) string {
	const program = "edge-node "
	if rest, ok := strings.CutPrefix(command, program); ok && !strings.HasPrefix(rest, "cluster region") {
		command = program + cli.ConnectionFlags(a.regions) + rest
	}
	return "  " + command
}

// finish prints the outcome of a command. It fails if the plan has blockers.
func (a *app) finish(plan admin.RegionPlan, outcome ...string) error {
	if a.JSON {
		if err := a.PrintJSON(plan); err != nil {
			return err
		}
	}
	if len(plan.Blockers) > 0 {
		a.printNotes("Blocked: ", plan.Blockers)
		return errors.New("the change is blocked: remove the listed obstacles, and run this command again")
	}
	for _, line := range outcome {
		a.say(line)
	}
	return nil
}

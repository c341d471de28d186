package meshcmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// groupMoves are the commands about the replicas of groups.
func (a *app) groupMoves() []*cobra.Command {
	explain := &cobra.Command{
		Use: "explain GROUP", Short: "Tell where a group's replicas are, where they should be, and what happens next",
		Long: `Tell where a group's replicas are and where they should be, the step that is
taken next, and why that one, or why none; and what would be lost without a node or
a region as things are now. Whoever leads the group answers.`,
		Example: "  edge-node groups explain 3\n  edge-node groups explain 3 --json",
		Args:    cli.RequireArgs("GROUP"), ValidArgsFunction: a.completeGroup(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.explain(cmd.Context(), admin.ExplainGroup.Query(admin.GroupPlanArgs{Group: cli.GroupArg(args[0])}))
		},
	}
	lead := &cobra.Command{
		Use: "move-leader GROUP NODE", Short: "Let another voter lead a group",
		Long: `Hand the lead of a group to one of its voters, and prefer that node from now on.
Sends that are under way end first, so that none fails. A node that is farther from
the group's home than another voter gives the lead back soon, unless moves are paused.`,
		Example: "  edge-node groups move-leader 3 fra-2",
		Args:    cli.RequireArgs("GROUP", "NODE"), ValidArgsFunction: a.completeGroup(heirsOf),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.explain(cmd.Context(), admin.MoveLeader.Query(admin.MoveLeaderArgs{Group: cli.GroupArg(args[0]), Node: args[1]}))
		},
	}
	return []*cobra.Command{explain, lead, a.replaceCommand(), a.recoverCommand(), a.recoveredCommand(), a.reconcileCommand("pause"), a.reconcileCommand("resume")}
}

// reconcileCommand pauses or resumes the moves of replicas.
func (a *app) reconcileCommand(what string) *cobra.Command {
	short := map[string]string{
		"pause":  "Leave replicas where they are, whatever happens",
		"resume": "Move replicas again to where they should be",
	}[what]
	return &cobra.Command{
		Use: what, Short: short,
		Long: short + `. It holds for all groups of
the mesh; what would be done meanwhile is told by edge-node groups explain.`,
		Example: "  edge-node groups " + what,
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := a.Query(cmd.Context(), admin.Reconcile.Query(admin.ReconcileArgs{ID: rand.Text(), Action: what})); err != nil {
				return err
			}
			if a.JSON {
				fmt.Fprintf(a.Stdout, "{\"paused\":%v}\n", what == "pause")
			} else {
				fmt.Fprintln(a.Stdout, map[string]string{
					"pause":  "replicas stay where they are until edge-node groups resume",
					"resume": "replicas move again to where they should be",
				}[what])
			}
			return nil
		},
	}
}

// explain asks for something about a group, and tells how it is then.
func (a *app) explain(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	return a.showPlan(answer)
}

func (a *app) showPlan(answer []byte) error {
	if a.JSON {
		_, err := fmt.Fprintf(a.Stdout, "%s\n", answer)
		return err
	}
	var p starling.GroupPlan
	if err := json.Unmarshal(answer, &p); err != nil {
		return fmt.Errorf("the node's answer is no plan of a group: %w", err)
	}
	a.ShowGroup(p)
	return nil
}

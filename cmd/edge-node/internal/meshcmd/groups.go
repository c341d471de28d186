package meshcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) settleCommand() *cobra.Command {
	return &cobra.Command{
		Use: "settle", Short: "Forget where rooms were made by earlier rules and groups",
		Long: `Forget where rooms were made by earlier rules and groups. Before that, for each
room that is not where it belongs now, the group where it belongs is told. Only a
few changes of rules and groups can be made without it; it stops nothing, and may
be stopped and started again.`,
		Example: "  edge-node groups settle",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for {
				answer, err := a.Query(cmd.Context(), admin.SettlePlacement.Query(admin.NoArgs{}))
				if err != nil {
					return err
				}
				info, err := admin.SettlePlacement.Decode(answer)
				if err != nil {
					return fmt.Errorf("the node's answer is no document: %w", err)
				}
				switch {
				case info.Settled && a.JSON:
					fmt.Fprintf(a.Stdout, "%s\n", answer)
				case info.Settled:
					fmt.Fprintf(a.Stdout, "placement %d is settled\n", info.Placement)
				default:
					fmt.Fprintf(a.Stderr, "%d of %d groups are done\n", info.Groups, info.Of)
					continue
				}
				return nil
			}
		},
	}
}

func (a *app) groupsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "groups", Short: "List the Raft groups", GroupID: cli.GroupMesh,
		Long: `List the Raft groups: where each is at home and what it outlives, which node leads it, how many rooms
live in it (the mesh has some of its own), and each replica with the last log index that it has applied, or with
a ? if it does not answer. With --json also a hash of its rooms: replicas at one
index have one hash.`,
		Example: "  edge-node groups\n  edge-node groups --json",
		Args:    cli.NoSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Groups(cmd.Context())
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "GROUP REGION SURVIVES LEADER TERM ROOMS REPLICAS", func(g admin.GroupInfo) []any {
				var replicas []string
				for _, r := range g.Replicas {
					replicas = append(replicas, fmt.Sprintf("%s@%d", r.Node, r.Applied))
				}
				for _, node := range g.Missing {
					replicas = append(replicas, node+"@?")
				}
				leader := g.Leader
				if leader == "" {
					leader = "(none)"
				}
				return []any{g.ID, g.Region, cli.PolicyText(g.Survive, g.Allow, g.Forbid), leader, g.Term, g.Rooms, strings.Join(replicas, " ")}
			})
		},
	}
	cmd.AddCommand(a.groupsAddCommand(), a.settleCommand())
	cmd.AddCommand(a.groupMoves()...)
	return cmd
}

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
		Use: "settle", Short: "Finalize earlier placement changes",
		Long: `Finalize earlier changes to placement rules and groups. The number of open changes is
limited. At the limit, run this command before you make another change.

The command records the location of each room that the current rules would place
elsewhere. Then it discards the old placement history. It causes no downtime, and you
can interrupt it and run it again.`,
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
					return fmt.Errorf("invalid response from node: %w", err)
				}
				switch {
				case info.Settled && a.JSON:
					fmt.Fprintf(a.Stdout, "%s\n", answer)
				case info.Settled:
					fmt.Fprintf(a.Stdout, "placement %d finalized\n", info.Placement)
				default:
					fmt.Fprintf(a.Stderr, "%d of %d groups done\n", info.Groups, info.Of)
					continue
				}
				return nil
			}
		},
	}
}

func (a *app) groupsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "groups", Short: "List and manage Raft groups", GroupID: cli.GroupMesh,
		Long: `List the Raft groups with their home region, fault tolerance, leader and replicas.

ROOMS includes the cluster's internal rooms. REPLICAS shows the last applied log index
of each replica, or ? if the replica does not respond. --json adds a hash of each
replica's rooms; replicas at the same index have the same hash.`,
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
	cmd.AddCommand(a.replicaCommands()...)
	return cmd
}

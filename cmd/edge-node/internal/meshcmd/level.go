package meshcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) levelCommand() *cobra.Command {
	var skip bool
	cmd := &cobra.Command{
		Use: "level", Short: "Show the cluster's feature level", GroupID: cli.GroupMesh,
		Long: `Show the cluster's feature level, and the highest level that each node supports.

The level rises automatically when every registered node supports a higher level.
Offline nodes count until they are revoked. A level of 2 or higher never decreases.
Releases that do not support the level cannot run in the cluster.

An offline site counts with the release that it ran last. --skip-offline-sites raises the
level without such sites. They then work as if offline until they are upgraded.

To keep a rollback possible, set STARLING_MAX_FEATURE_LEVEL to the current level before
you upgrade a node. HELD marks the nodes with that limit.`,
		Example: "  edge-node level\n  edge-node level --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if skip {
				skipped, err := cli.CallOp(cmd.Context(), a.App, admin.RaiseLevel, admin.NoArgs{})
				if err != nil {
					return err
				}
				if len(skipped) > 0 {
					a.Warn("skipped " + strings.Join(skipped, ", "))
				}
			}
			answer, err := a.Query(cmd.Context(), admin.FeatureLevel.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			info, err := admin.FeatureLevel.Decode(answer)
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(info)
			}
			fmt.Fprintf(a.Stdout, "Feature level %d. This release supports up to %d.\n", info.Level, info.Supported)
			if len(info.WaitingFor) > 0 {
				fmt.Fprintf(a.Stdout, "Waiting for: %s\n", strings.Join(info.WaitingFor, ", "))
			}
			for _, n := range info.Nodes {
				if n.Held && n.Supports < info.Level {
					fmt.Fprintf(a.Stdout, "The limit on %s has no effect: the cluster is already above it, so a rollback is not possible.\n", n.Node)
				}
			}
			yes := map[bool]string{true: "yes", false: "no"}
			return cli.PrintTable(a.App, info.Nodes, "NODE SUPPORTS HELD ONLINE", func(n admin.NodeLevel) []any {
				return []any{n.Node, n.Supports, yes[n.Held], yes[n.Online]}
			})
		},
	}
	cmd.Flags().BoolVar(&skip, "skip-offline-sites", false, "raise the level without the offline sites that it waits for; this cannot be undone")
	return cmd
}

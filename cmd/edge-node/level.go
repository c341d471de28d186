package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
)

func (a *app) levelCommand() *cobra.Command {
	return &cobra.Command{
		Use: "level", Short: "Show the cluster's feature level", GroupID: groupMesh,
		Long: `Show the cluster's feature level, and the highest level that each node supports.

The level rises by itself once every registered node supports a higher one. Offline nodes
count until they are revoked. The level never falls, and a release that does not support it
cannot run in the cluster. To keep a rollback possible, set max_feature_level on a node
before you upgrade it.`,
		Example: "  edge-node level\n  edge-node level --json",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.ask(cmd.Context(), admin.FeatureLevel.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			info, err := admin.FeatureLevel.Decode(answer)
			if err != nil {
				return err
			}
			if a.json {
				return a.printJSON(info)
			}
			fmt.Fprintf(a.stdout, "Feature level %d. This release supports up to %d.\n", info.Level, info.Supported)
			if len(info.WaitingFor) > 0 {
				fmt.Fprintf(a.stdout, "Waiting for: %s\n", strings.Join(info.WaitingFor, ", "))
			}
			yes := map[bool]string{true: "yes", false: "no"}
			return table(a, info.Nodes, "NODE SUPPORTS HELD ONLINE", func(n admin.NodeLevel) []any {
				return []any{n.Node, n.Supports, yes[n.Held], yes[n.Online]}
			})
		},
	}
}

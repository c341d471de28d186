package meshcmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) linksCommand() *cobra.Command {
	return &cobra.Command{
		Use: "links", Short: "Count the events on each link between nodes", GroupID: cli.GroupMesh,
		Long: `Count the events that each node has sent to each other one since it started: as
commands to replicas (class raft), and as events to nodes that follow (relay).`,
		Example: "  edge-node links\n  edge-node links --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Links.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "FROM TO CLASS EVENTS", func(l admin.LinkInfo) []any {
				return []any{l.From, l.To, l.Class, l.Events}
			})
		},
	}
}

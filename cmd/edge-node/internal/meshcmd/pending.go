package meshcmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) pendingCommand() *cobra.Command {
	return &cobra.Command{
		Use: "pending", Short: "List the rooms that messages wait for", GroupID: cli.GroupMesh,
		Long: `List the rooms for which nodes have accepted messages that they could not commit yet,
because the room cannot be reached from there: how many there are, and for how long the
oldest has been waiting. REFUSED are those that the room did not take in the end, and whose
senders have yet to hear of that.

The node that answers speaks for itself and for those that it can reach: of a site that is
cut off ask a node there, with --data or a context of its own. Each names the 200 rooms that
have waited longest.`,
		Example: "  edge-node pending\n  edge-node pending --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Pending.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "NODE APP ROOM MESSAGES REFUSED WAITING", func(p starling.PendingInfo) []any {
				return []any{p.Node, cli.Printable(p.App), cli.Printable(p.Room), p.Sends, p.Refused, time.Since(time.UnixMilli(p.Since)).Round(time.Second)}
			})
		},
	}
}

package meshcmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) pendingCommand() *cobra.Command {
	return &cobra.Command{
		Use: "pending", Short: "List rooms with queued messages", GroupID: cli.GroupMesh,
		Long: `List the rooms with queued messages. A node queues a message when it accepts the message
but cannot reach the room.

WAITING is the age of the oldest message. REFUSED counts messages that the room later
rejected and whose senders have not been notified yet.

The list covers the responding node and the nodes that it can reach. To inspect a
disconnected site, query a node there with --data or --context. Each node reports the
200 rooms that have waited longest.`,
		Example: "  edge-node pending\n  edge-node pending --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Pending.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "NODE APP ROOM MESSAGES REFUSED WAITING", func(p admin.PendingInfo) []any {
				return []any{p.Node, cli.Printable(p.App), cli.Printable(p.Room), p.Sends, p.Refused, time.Since(time.UnixMilli(p.Since)).Round(time.Second)}
			})
		},
	}
}

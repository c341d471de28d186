package datacmd

import (
	"bufio"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
)

func (a *app) exportCommand() *cobra.Command {
	u := cli.UserFlags{Name: "exporter"}
	cmd := &cobra.Command{
		Use: "export ROOM", Short: "Export the full history of a room", GroupID: cli.GroupChat,
		Long: `Write the full history of a room to standard output, one event per line, in sequence
order. The export contains every event that was acknowledged before the command started.
The command waits up to 30 seconds for the room's group to have a leader.

With --json, each line is an object that "edge-node import" can read. It has at least
the fields seq, user, kind (such as message, action, join, leave, create or edit), text,
ts (Unix milliseconds) and client_msg_id. The user and text fields are exactly as sent.`,
		Example: `  edge-node export lobby
  edge-node export '#ubuntu' --json > ubuntu.jsonl
  edge-node export gitter/appium --json | wc -l`,
		Args:              cli.RequireArgs("ROOM"),
		ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialUser(cmd.Context(), &u, edge.Claims{User: u.Name, ActAs: "*"}) // also reads private rooms
			if err != nil {
				return err
			}
			defer c.Close()
			out := bufio.NewWriterSize(a.Stdout, 64<<10)
			write := a.EventWriter(out)
			if a.JSON {
				write = cli.RoomWriter(out, cli.AccessOf(cmd.Context(), c, args[0]))
			}
			n, err := cli.ExportRoom(cmd.Context(), c, args[0], write)
			if err == nil && n == 0 {
				fmt.Fprintf(a.Stderr, "edge-node: room %q has no events\n", args[0])
			}
			if err == nil {
				err = out.Flush()
			}
			return err
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

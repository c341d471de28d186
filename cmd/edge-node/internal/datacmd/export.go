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
		Use: "export ROOM", Short: "Write the whole history of a room", GroupID: cli.GroupChat,
		Long: `Write the whole history of a room to standard output, one event per line, in the
order of seq. It contains every event that was acknowledged before the command
began; for that it waits up to 30 s for a leader of the room's group.

With --json each line is an object with at least seq, user, kind (message,
action, join, leave, create, edit and others), text, ts (Unix time in milliseconds) and
client_msg_id; user and text are exactly as they were sent. edge-node import takes it.`,
		Example: `  edge-node export lobby
  edge-node export '#ubuntu' --json > ubuntu.jsonl
  edge-node export gitter/appium --json | wc -l`,
		Args:              cli.RequireArgs("ROOM"),
		ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialUser(cmd.Context(), &u, edge.Claims{User: u.Name, ActAs: "*"}) // rooms are read that are not for everyone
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

package datacmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/replay"
	"github.com/starling-im/starling/edge"
)

const importLong = `Import message history from another chat system, with the original authors and
timestamps. Imported messages do not trigger webhooks or count as unread.

FILE has one JSON event per line and can be compressed with gzip. The events of each
room must be in time order. You can import the output of "edge-node export --json", or a
file like this:

  {"room":"team","kind":"create","access":"group","user":"ann","ts":1101000000000,"client_msg_id":"r1"}
  {"room":"team","kind":"join","user":"bob","ts":1101000000100,"client_msg_id":"j1"}
  {"room":"team","user":"ann","text":"hi","ts":1101000060000,"client_msg_id":"m1","seq":7}
  {"room":"team","user":"bob","text":"yes?","ts":1101000061000,"client_msg_id":"m2","seq":8,"detail":{"reply_to":7}}

"ts" is in Unix milliseconds, and "kind" defaults to "message". An event needs "seq"
only if another event refers to it; the numbers must increase within a room.

The command validates all lines before it sends any. Events are deduplicated by user and
client_msg_id, so you can safely repeat an interrupted import.

Import a room's history before users send messages to it, because a room rejects events
that are older than its latest event. If a room rejects a line, the room's later lines
are skipped, except for up to --window lines already in flight. Other rooms continue,
and the exit status is 1.`

func (a *app) importCommand() *cobra.Command {
	u, window := cli.UserFlags{}, 1024
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Import message history from another chat system", GroupID: cli.GroupChat, Long: importLong,
		Example:           "  edge-node import history.jsonl.gz --app demo\n  edge-node import team.jsonl --json",
		Args:              cli.RequireArgs("FILE"),
		ValidArgsFunction: cli.CompleteFile("jsonl", "gz"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if window < 1 || window > cli.MaxWindow {
				return cli.Usagef("invalid --window %d: must be between 1 and %d", window, cli.MaxWindow)
			}
			mesh, with, err := a.UserConnection(cmd.Context(), &u, edge.Claims{User: cli.ServerUser, ActAs: "*"})
			if err != nil {
				return err
			}
			if err := checkPast(args[0], u.AppOf(mesh)); err != nil {
				return fmt.Errorf("nothing was imported: %w", err)
			}
			with.InFlight = window
			c, err := a.Dial(cmd.Context(), mesh, with)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.importFile(cmd.Context(), c, args[0])
		},
	}
	u.AddFlags(a.App, cmd)
	cmd.Flags().IntVar(&window, "window", window, "maximum unacknowledged events")
	return cmd
}

// importFile sends the lines of a file that was checked.
func (a *app) importFile(ctx context.Context, c *client.Client, path string) error {
	records, err := replay.Open(path)
	if err != nil {
		return err
	}
	defer records.Close()
	i := newImporter(c)
	stop := a.ShowProgress("import", func() (string, float64) { return i.progress(), records.Share() })
	err = i.run(ctx, records)
	stop()
	done := i.end()
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("import interrupted after %s; run the same command again to resume", cli.Plural(done.Events+done.Present, "event"))
	case err != nil:
		return fmt.Errorf("%w (run the same command again to resume)", err)
	}
	if a.JSON {
		err = a.PrintJSON(done)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "imported: %s in %s\n", cli.Plural(done.Events, "event"), cli.Plural(done.Rooms, "room"))
		if done.Present > 0 {
			fmt.Fprintf(a.Stdout, "already present: %s\n", cli.Plural(done.Present, "event"))
		}
		for _, f := range done.Failed {
			fmt.Fprintf(a.Stdout, "line %d, room %s: %s\n", f.Line, cli.Printable(f.Room), f.Why)
		}
	}
	if err == nil && done.Failures > 0 {
		err = errors.New(cli.PluralIs(done.Failures, "room") + " not fully imported")
	}
	return err
}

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

const importLong = `Bring the history of another chat system to an app, with those who said it and when.
Webhooks do not hear of it, and nobody has to read it.

FILE, plain or compressed with gzip, has one event per line, those of a room in the order
in which they happened. What edge-node export --json writes is such a file, and so is this:

  {"room":"team","kind":"create","access":"group","user":"ann","ts":1101000000000,"client_msg_id":"r1"}
  {"room":"team","kind":"join","user":"bob","ts":1101000000100,"client_msg_id":"j1"}
  {"room":"team","user":"ann","text":"hi","ts":1101000060000,"client_msg_id":"m1","seq":7}
  {"room":"team","user":"bob","text":"yes?","ts":1101000061000,"client_msg_id":"m2","seq":8,"detail":{"reply_to":7}}

ts is Unix time in milliseconds; kind is message if it is not said. seq is needed for what
others refer to: any numbers that rise within a room.

All lines are checked before the first one is sent. The same client_msg_id of a user changes
nothing in a room, so that an import that was interrupted is simply begun again. A room that
has newer events takes nothing older: import its history before anybody speaks there. If a
room refuses a line all the same, its later ones are left out, but for up to --window that were on
their way; other rooms go on, and the exit status is 1.`

func (a *app) importCommand() *cobra.Command {
	u, window := cli.UserFlags{}, 1024
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Bring the history of another chat system", GroupID: cli.GroupChat, Long: importLong,
		Example:           "  edge-node import history.jsonl.gz --app demo\n  edge-node import team.jsonl --json",
		Args:              cli.RequireArgs("FILE"),
		ValidArgsFunction: cli.CompleteFile("jsonl", "gz"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if window < 1 || window > cli.MaxWindow {
				return cli.Usagef("--window is %d, not 1 to %d", window, cli.MaxWindow)
			}
			mesh, with, err := a.UserConnection(cmd.Context(), &u, edge.Claims{User: cli.ServerUser, ActAs: "*"})
			if err != nil {
				return err
			}
			if err := checkPast(args[0], u.AppOf(mesh)); err != nil {
				return fmt.Errorf("nothing is imported: %w", err)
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
	cmd.Flags().IntVar(&window, "window", window, "events that may be unanswered at once")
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
		return fmt.Errorf("the import was interrupted after %s; the same command goes on from there", cli.Plural(done.Events+done.Present, "event"))
	case err != nil:
		return fmt.Errorf("%w (the same command goes on from here)", err)
	}
	if a.JSON {
		err = a.PrintJSON(done)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "imported: %s of %s\n", cli.Plural(done.Events, "event"), cli.Plural(done.Rooms, "room"))
		if done.Present > 0 {
			fmt.Fprintf(a.Stdout, "there already: %s\n", cli.Plural(done.Present, "event"))
		}
		for _, f := range done.Failed {
			fmt.Fprintf(a.Stdout, "line %d of %s: %s\n", f.Line, cli.Printable(f.Room), f.Why)
		}
	}
	if err == nil && done.Failures > 0 {
		err = errors.New(cli.PluralIs(done.Failures, "room") + " not imported whole")
	}
	return err
}

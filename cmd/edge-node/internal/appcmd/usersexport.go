package appcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

func (a *app) exportUserCommand() *cobra.Command {
	u := cli.UserFlags{Name: "exporter"}
	cmd := &cobra.Command{
		Use: "export USER", Short: "Export all data of a user",
		Long: `Write all data of a user to standard output, one event per line, grouped by room. --json
uses the same format as "edge-node export".

The export contains the user's messages, edits, deletions, reactions, membership and
role changes, and reports. It also contains the user's inbox, with the profile, read
positions and scheduled messages.

If some rooms are unavailable, the command reports that at the end and exits with
status 1.`,
		Example: "  edge-node users export bob --app demo --json > bob.jsonl",
		Args:    cli.RequireArgs("USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialUser(cmd.Context(), &u, edge.Claims{User: u.Name, ActAs: "*"})
			if err != nil {
				return err
			}
			defer c.Close()
			out := bufio.NewWriterSize(a.Stdout, 64<<10)
			n, err := exportUser(cmd.Context(), c, args[0], a.writerWithRooms(out))
			if err == nil && n == 0 {
				fmt.Fprintf(a.Stderr, "edge-node: no data found for user %s; check --app\n", cli.Printable(args[0]))
			}
			return errors.Join(err, out.Flush(), a.MissingRooms(cmd.Context()))
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

// writerWithRooms is EventWriter with a heading for each room. JSON names the room in each event.
func (a *app) writerWithRooms(w io.Writer) func(client.Event) error {
	write, current := a.EventWriter(w), ""
	return func(e client.Event) error {
		if !a.JSON && e.Room != current {
			current = e.Room
			if _, err := fmt.Fprintf(w, "room %s\n", cli.Printable(e.Room)); err != nil {
				return err
			}
		}
		return write(e)
	}
}

// exportUser writes a user's events from all rooms, and returns their number.
func exportUser(ctx context.Context, c *client.Client, user string, write func(client.Event) error) (n int, err error) {
	inbox := client.InboxRoom(user)
	for after := ""; ; {
		rooms, err := involvedRooms(ctx, c, user, after)
		if err != nil || len(rooms) == 0 {
			return n, err
		}
		for _, r := range rooms {
			if after = r.Room; strings.HasPrefix(after, client.InboxRoom("")) && after != inbox {
				continue
			} else if after == inbox {
				r.Gaps = nil
			}
			_, err := cli.ExportRoom(ctx, c, after, func(e client.Event) error {
				if after != inbox && !involvesUser(&e, user) {
					return nil
				}
				n++
				return write(e)
			}, r.Gaps...)
			if code := wire.Code(err); err != nil && code != wire.CodeNotFound && code != wire.CodeDeleted { // the room may have been deleted meanwhile
				return n, err
			}
		}
	}
}

// involvedRooms returns the next rooms that may concern a user. For an older node, those are all rooms.
func involvedRooms(ctx context.Context, c *client.Client, user, after string) ([]admin.InvolvedRoom, error) {
	attempt, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	involved, err := admin.InvolvedRooms.Call(attempt, c, admin.InvolvedRoomsArgs{User: user, After: after})
	if err == nil {
		return involved, nil
	}
	rooms, err := cli.RoomsPage(ctx, c, after)
	for _, r := range rooms {
		involved = append(involved, admin.InvolvedRoom{RoomInfo: r})
	}
	return involved, err
}

// involvesUser reports whether the user performed the event or is its subject. Reports about the
// user are excluded, because they would identify the reporter.
func involvesUser(e *client.Event, user string) bool {
	return e.User == user || e.Detail != nil && e.Detail.Subject == user && e.Kind != client.KindMessage && e.Kind != client.KindEdit
}

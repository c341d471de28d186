package appcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/room"
)

func (a *app) usersListCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "list", Short: "List the users of an app who have an inbox",
		Long: `List the users of an app who have an inbox, one on each line, sorted by name.

Starling has no user accounts: your backend defines users by signing their tokens. A user
gets an inbox with their first conversation.`,
		Example: "  edge-node users list\n  edge-node users list --app demo --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			return errors.Join(a.listUsers(cmd.Context(), c), a.MissingRooms(cmd.Context()))
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

// listUsers prints the owners of all inboxes. Inboxes are rooms whose names share a prefix.
func (a *app) listUsers(ctx context.Context, c *client.Client) error {
	prefix := client.InboxRoom("")
	for after := prefix; ; {
		page, err := cli.RoomsPage(ctx, c, after)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, r := range page {
			user, isInbox := strings.CutPrefix(r.Room, prefix)
			if !isInbox {
				return nil
			}
			after = r.Room
			if room.OfMesh(user) { // the cluster keeps its own records in such inboxes
				continue
			}
			if a.JSON {
				err = a.PrintJSON(map[string]string{"user": user})
			} else {
				_, err = fmt.Fprintln(a.Stdout, cli.Printable(user))
			}
			if err != nil {
				return err
			}
		}
	}
}

func (a *app) usersShowCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "show USER", Short: "Show how many sessions a user has",
		Long: `Show how many sessions a user has open in the whole cluster. For the user's
conversations, run edge-node inbox list --as USER.`,
		Example: "  edge-node users show bob --app demo",
		Args:    cli.RequireArgs("USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), cli.QueryTimeout)
			defer cancel()
			sessions, err := admin.UserOnline.Call(ctx, c, admin.ConnectionsArgs{User: args[0]})
			if err != nil {
				return err
			}
			return a.PrintRecord(struct {
				User     string `json:"user"`
				Sessions int    `json:"sessions"`
			}{args[0], sessions})
		},
	}
	u.AddFlags(a.App, cmd)
	return cmd
}

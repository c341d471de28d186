package appcmd

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) adminsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "admins", Short: "Manage the administrators of a team",
		Long: `Manage the users who administer an app in its chat page. They invite and deactivate
people, manage public channels, and appoint and remove each other. The role reads no
private room.`,
		Example: "  edge-node apps admins list myapp",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.adminsListCommand(), a.adminsAddCommand(), a.adminsRemoveCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return cmd
}

func (a *app) adminsListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the administrators of an app",
		Long:    "List the administrators of an app, oldest first.",
		Example: "  edge-node apps admins list myapp",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			answer, err := a.Query(cmd.Context(), admin.Administrators.Query(admin.AppArgs{App: args[0]}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "USER SINCE", func(row admin.Administrator) []any {
				return []any{cli.Printable(row.User), time.UnixMilli(row.Since).UTC().Format(time.RFC3339)}
			})
		},
	}
}

func (a *app) adminsAddCommand() *cobra.Command {
	return &cobra.Command{
		Use: "add APP USER", Short: "Make a user an administrator",
		Long: `Make a user an administrator, as "apps invite --admin" does, but without a link.

An app's first administrator also becomes the owner of the default rooms that do not exist
yet. If the app has no default rooms, the channel "general" becomes one.`,
		Example: "  edge-node apps admins add myapp alice",
		Args:    cli.RequireArgs("APP", "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			added, err := cli.CallOp(cmd.Context(), a.App, admin.AddAdministrator, admin.AdministratorArgs{App: args[0], User: args[1]})
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(added)
			}
			printAdded(a.Stdout, added)
			return nil
		},
	}
}

// addInvitedAdmin reports on stderr, because stdout has only the links.
func (a *app) addInvitedAdmin(ctx context.Context, app, user string) error {
	added, err := cli.CallOp(ctx, a.App, admin.AddAdministrator, admin.AdministratorArgs{App: app, User: user})
	if err == nil {
		printAdded(a.Stderr, added)
	}
	return err
}

func printAdded(w io.Writer, added admin.AddedAdministrator) {
	user := cli.Printable(added.User)
	fmt.Fprintf(w, "%s is an administrator.\n", user)
	for _, channel := range added.Created {
		fmt.Fprintf(w, "Created the channel %s, which %s owns.\n", cli.Printable(channel), user)
	}
	if added.DefaultRooms != "" {
		fmt.Fprintf(w, "Users now join %s when they connect.\n", cli.Printable(added.DefaultRooms))
	}
}

func (a *app) adminsRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove APP USER", Short: "Take the administrator's role from a user",
		Long: `Take the administrator's role from a user, also in open sessions. The user stays signed
in, and keeps their roles in rooms. A warning names each administrator whom they appointed.`,
		Example: "  edge-node apps admins remove myapp alice",
		Args:    cli.RequireArgs("APP", "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			before, err := cli.CallOp(cmd.Context(), a.App, admin.Administrators, admin.AppArgs{App: args[0]})
			if err != nil {
				return err
			}
			removed, err := cli.CallOp(cmd.Context(), a.App, admin.RemoveAdministrator, admin.AdministratorArgs{App: args[0], User: args[1]})
			switch {
			case err != nil:
				return err
			case !removed:
				return wire.Errorf(wire.CodeNotFound, "%q is not an administrator of app %q", args[1], args[0])
			}
			for _, other := range before {
				if other.AppointedBy == args[1] {
					a.Warn(fmt.Sprintf("%q has appointed %q, who stays an administrator", args[1], other.User))
				}
			}
			if a.JSON {
				return a.PrintJSON(map[string]string{"removed": args[1]})
			}
			_, err = fmt.Fprintf(a.Stdout, "%s is no longer an administrator.\n", cli.Printable(args[1]))
			return err
		},
	}
}

package appcmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/access/accessend"
)

func (a *app) suspensionCommands() []*cobra.Command {
	return []*cobra.Command{
		a.suspensionCommand(false, &cobra.Command{
			Use: "suspend USER", Short: "Lock a user out of an app",
			Long: `Lock a user out of an app until "edge-node users unsuspend". The user's sessions end,
and all of their tokens are refused, including new ones. They get no push notifications,
and their scheduled messages are dropped when due. Their messages and memberships stay.
Their incoming webhooks stop, and another member also becomes the owner of each public room
that has no other active one. The command prints both. Roles in private rooms stay as they
are: it lists those without an active owner, and --hand-over gives them one too. Lifting the
suspension does not take a new owner's role away. The app's administrators cannot lift it.`,
			Example: "  edge-node users suspend bob --app demo --reason spam\n" +
				"  edge-node users suspend bob --app demo --reason 'has left' --hand-over",
		}),
		a.suspensionCommand(true, &cobra.Command{
			Use: "unsuspend USER", Short: "Lift a user's suspension",
			Long:    "Lift a user's suspension. Their unexpired tokens and their push devices work again. Invited devices need a new invitation.",
			Example: "  edge-node users unsuspend bob --app demo",
		}),
	}
}

func (a *app) suspensionCommand(undo bool, cmd *cobra.Command) *cobra.Command {
	request := admin.SuspendUserArgs{Undo: undo}
	cmd.Args = cli.RequireArgs("USER")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		mesh, err := a.LoadContext()
		if err != nil {
			return err
		}
		request.App, request.User = cmp.Or(request.App, mesh.App), args[0]
		var report *cli.AccessReport
		if !undo {
			report = a.BeforeEnding(cmd.Context(), accessend.Suspension, request.App)
		}
		result, err := cli.CallOp(cmd.Context(), a.App, admin.SuspendUser, request)
		if err != nil {
			return err
		}
		if !undo {
			report.Print(cmd.Context())
			if result.Owners != nil {
				report.PrintOwners(*result.Owners)
				report.OfferHandOver(request, *result.Owners)
			} else {
				a.Warn("the node's release hands over no rooms: run the command again after the upgrade")
			}
		}
		if !undo && a.isUnknownUser(cmd.Context(), request.App, request.User) {
			a.Warn(fmt.Sprintf("app %q knows no user with the ID %q; the ID is suspended anyway. USER is an ID, not a display name", request.App, request.User))
		}
		if a.JSON {
			return a.PrintJSON(result)
		}
		state := "not suspended"
		if result.Since > 0 {
			state = "suspended since " + time.UnixMilli(result.Since).UTC().Format(time.RFC3339)
		}
		_, err = fmt.Fprintf(a.Stdout, "%s in app %s: %s\n", cli.Printable(result.User), cli.Printable(request.App), state)
		return err
	}
	cmd.Flags().StringVar(&request.App, "app", "", "app of the user (default: the context's app)")
	cmd.Flags().StringVar(&request.Reason, "reason", "", "reason, for the app's audit log")
	if !undo {
		cmd.Flags().BoolVar(&request.HandOver, "hand-over", false,
			"also give the user's private rooms new owners, for good")
	}
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	cli.Must(cmd.RegisterFlagCompletionFunc("reason", cobra.NoFileCompletions))
	return cmd
}

// isUnknownUser reports whether the app has no such user. It is false if the lookup fails, as it
// does without a key for the app.
func (a *app) isUnknownUser(ctx context.Context, appName, user string) bool {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	c, err := a.DialUser(ctx, &cli.UserFlags{App: appName}, edge.Claims{User: cli.ServerUser, ActAs: "*"})
	if err != nil {
		return false
	}
	defer c.Close()
	list, err := admin.Profiles.Call(ctx, c, admin.ProfilesArgs{Users: []string{user}, Fresh: true})
	return err == nil && len(list.Unknown) > 0
}

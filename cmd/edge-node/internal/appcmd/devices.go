package appcmd

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

func (a *app) devicesCommand() *cobra.Command {
	var flags cli.UserFlags
	var end string
	cmd := &cobra.Command{
		Use: "devices USER", Short: "List or end a user's signed-in devices",
		Long:    "List a user's signed-in devices and unused invitations. With --end, end one of them first.",
		Example: "  edge-node users devices bob --app demo",
		Args:    cli.RequireArgs("USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), cli.QueryTimeout)
			defer cancel()
			c, err := a.DialUser(ctx, &flags, edge.Claims{User: cli.ServerUser, ActAs: "*"})
			if err != nil {
				return err
			}
			defer c.Close()
			if cmd.Flags().Changed("end") {
				if ended, err := admin.EndSignIn.Call(ctx, c, admin.EndSignInArgs{ID: end, User: args[0]}); !ended {
					return cmp.Or[error](err, wire.Errorf(wire.CodeNotFound, "user %q has no device or invitation %q", args[0], end))
				}
			}
			list, err := admin.SignIns.Call(ctx, c, admin.SignInsArgs{User: args[0]})
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(list)
			}
			return cli.PrintTable(a.App, list, "ID DEVICE USED EXPIRES", deviceRow)
		},
	}
	cmd.Flags().StringVar(&flags.App, "app", "", "app of the user (default: the context's app)")
	cmd.Flags().StringVar(&end, "end", "", "ID of the device or invitation to end")
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	return cmd
}

func deviceRow(s admin.SignIn) []any {
	day := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) }
	if s.LastUsed == 0 {
		return []any{s.ID, "(invitation)", "never", day(s.Expires)}
	}
	return []any{s.ID, cli.Printable(s.Device), day(s.LastUsed), day(s.Expires)}
}

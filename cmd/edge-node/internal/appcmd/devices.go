package appcmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/wire"
)

func (a *app) devicesCommand() *cobra.Command {
	var flags cli.UserFlags
	var end string
	var e2ee bool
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
			if e2ee {
				return a.e2eeDevices(ctx, c, admin.E2EERevokeArgs{ID: end, User: args[0]}, cmd.Flags().Changed("end"))
			}
			if cmd.Flags().Changed("end") {
				if ended, err := admin.EndSignIn.Call(ctx, c, admin.EndSignInArgs{ID: end, User: args[0]}); !ended {
					return cmp.Or[error](err, wire.Errorf(wire.CodeNotFound, "user %q has no device or invitation %q", args[0], end))
				}
				a.BeforeEnding(ctx, accessend.SignOut, flags.App).Print(ctx)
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
	cmd.Flags().BoolVar(&e2ee, "e2ee", false, "use the devices that can read end-to-end encrypted rooms; --end revokes one for good")
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	return cmd
}

// e2eeDevices lists a user's devices for encrypted rooms, after revoking one if asked to.
func (a *app) e2eeDevices(ctx context.Context, c admin.Caller, args admin.E2EERevokeArgs, revoke bool) error {
	if revoke {
		soon, cancel := context.WithTimeout(ctx, time.Second) // an unreachable inbox must not prevent the revocation
		defer cancel()
		before, err := admin.E2EEDevices.Call(soon, c, admin.E2EEDevicesArgs{User: args.User})
		if err == nil && !slices.ContainsFunc(before.Devices, func(d admin.E2EEDevice) bool { return d.ID == args.ID }) {
			a.Warn("the user has no registered device with this ID: check it for a typing error")
		}
		result, err := admin.E2EERevoke.Call(ctx, c, args)
		if err != nil {
			return err
		}
		if result.Incomplete {
			a.Warn("some of the user's rooms are unreachable: the device can read them until they are back")
		}
	}
	list, err := admin.E2EEDevices.Call(ctx, c, admin.E2EEDevicesArgs{User: args.User})
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(list.Devices)
	}
	return cli.PrintTable(a.App, list.Devices, "ID DEVICE ADDED SEEN", func(d admin.E2EEDevice) []any {
		return []any{cli.Printable(d.ID), cli.Printable(d.Name), day(d.Added), day(d.Seen)}
	})
}

func day(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) }

func deviceRow(s admin.SignIn) []any {
	if s.LastUsed == 0 {
		return []any{s.ID, "(invitation)", "never", day(s.Expires)}
	}
	return []any{s.ID, cli.Printable(s.Device), day(s.LastUsed), day(s.Expires)}
}

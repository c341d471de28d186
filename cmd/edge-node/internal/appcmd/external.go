package appcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) externalCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "external", Short: "Limit users to the channels that they are given",
		Long: `Manage an app's external users, such as suppliers. They see only the channels that they
were given, and the people in those. They join no default room. It needs feature level 7.`,
		Example: "  edge-node apps external add myapp vendor website",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.externalListCommand(), a.externalAddCommand(), a.externalTakeCommand(), a.externalPromoteCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return cmd
}

func (a *app) externalListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the external users of an app",
		Long:    "List the external users of an app with their channels, sorted by ID.",
		Example: "  edge-node apps external list myapp",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			all := []admin.ExternalUser{}
			for request := (admin.ExternalUsersArgs{App: args[0]}); ; request.After = all[len(all)-1].User {
				page, err := cli.CallOp(cmd.Context(), a.App, admin.ExternalUsers, request)
				if err != nil {
					return err
				}
				if len(page) == 0 {
					break
				}
				all = append(all, page...)
			}
			if a.JSON {
				return a.PrintJSON(all)
			}
			return cli.PrintTable(a.App, all, "USER CHANNELS", func(u admin.ExternalUser) []any {
				return []any{cli.Printable(u.User), cli.Printable(cmp.Or(strings.Join(u.Channels, ", "), "-"))}
			})
		},
	}
}

func (a *app) externalAddCommand() *cobra.Command {
	return &cobra.Command{
		Use: "add APP USER [CHANNEL...]", Short: "Make a user external, and give them channels",
		Long: `Make a user external, also in open sessions, and give them channels by their room IDs. The
user joins these, keeps those that were given earlier, and is removed from all other rooms
except direct conversations. The user need not have signed in yet.`,
		Example: "  edge-node apps external add myapp vendor website launch",
		Args:    atLeast("APP", "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeExternal(cmd.Context(), args, admin.ExternalChange{External: new(true), Give: args[2:]})
		},
	}
}

func (a *app) externalTakeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "take APP USER CHANNEL...", Short: "Take channels from an external user",
		Long:    "Take channels from an external user, also in open sessions. The user stays external.",
		Example: "  edge-node apps external take myapp vendor launch",
		Args:    atLeast("APP", "USER", "CHANNEL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeExternal(cmd.Context(), args, admin.ExternalChange{Take: args[2:]})
		},
	}
}

func (a *app) externalPromoteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "promote APP USER", Short: "Make an external user a full member",
		Long:    "Make an external user a full member, who can read all public channels and joins the\ndefault rooms.",
		Example: "  edge-node apps external promote myapp vendor",
		Args:    cli.RequireArgs("APP", "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeExternal(cmd.Context(), args, admin.ExternalChange{External: new(false)})
		},
	}
}

// atLeast is cli.RequireArgs for a command that takes further arguments.
func atLeast(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		return cli.RequireArgs(names...)(cmd, args[:min(len(args), len(names))])
	}
}

// changeExternal changes the user whom the first two arguments name, and prints the result.
func (a *app) changeExternal(ctx context.Context, args []string, change admin.ExternalChange) error {
	request := admin.SetExternalUserArgs{App: args[0], User: args[1], Change: change}
	u, err := cli.CallOp(ctx, a.App, admin.SetExternalUser, request)
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintJSON(u)
	}
	state := "a full member"
	if u.External {
		state = "an external user, and sees " + cmp.Or(strings.Join(u.Channels, ", "), "no channel")
	}
	_, err = fmt.Fprintf(a.Stdout, "%s is %s.\n", cli.Printable(u.User), cli.Printable(state))
	return err
}

// makeExternal applies the flag --external of an invitation.
func (a *app) makeExternal(ctx context.Context, app string, users, channels []string) error {
	if len(channels) == 0 {
		return nil
	}
	request := admin.SetExternalUserArgs{App: app, Change: admin.ExternalChange{External: new(true), Give: channels}}
	for _, request.User = range users {
		if _, err := cli.CallOp(ctx, a.App, admin.SetExternalUser, request); err != nil {
			return fmt.Errorf("cannot make %q an external user, so nobody was invited: %w", request.User, err)
		}
	}
	return nil
}

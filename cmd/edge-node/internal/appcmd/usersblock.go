package appcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// blockCommands returns the subcommands of users that manage a block list.
func (a *app) blockCommands() []*cobra.Command {
	block := a.changeBlockCommand(admin.Block, true, &cobra.Command{
		Use: "block OTHER", Short: "Block another user",
		Long: `Add OTHER to a user's block list. OTHER can no longer send the user direct messages or
invitations, alert the user with a mention, or see the user's presence. The two users
need not have talked before. If the command fails, run it again.`,
		Example: "  edge-node users block mallory --as alice",
	})
	unblock := a.changeBlockCommand(admin.Unblock, false, &cobra.Command{
		Use: "unblock OTHER", Short: "Unblock another user",
		Long: `Remove OTHER from a user's block list, and lift a ban of OTHER in their direct
conversation. If the command fails, run it again.`,
		Example: "  edge-node users unblock mallory --as alice",
	})
	return []*cobra.Command{block, unblock, a.blocksCommand()}
}

// changeBlockCommand completes cmd so that it calls op, after which the other user is blocked or not.
func (a *app) changeBlockCommand(op admin.Op[admin.BlockArgs, admin.BlockResult], blocked bool, cmd *cobra.Command) *cobra.Command {
	var u cli.UserFlags
	cmd.Args = cli.RequireArgs("OTHER")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.asListOwner(cmd, &u, func(ctx context.Context, c *client.Client) error {
			result, err := op.Call(ctx, c, admin.BlockArgs{Other: args[0]})
			if err != nil {
				return err
			}
			return a.printBlockChange(args[0], blocked, result.Changed)
		})
	}
	a.addListOwnerFlags(cmd, &u)
	return cmd
}

func (a *app) printBlockChange(other string, blocked, changed bool) error {
	if a.JSON {
		return a.PrintJSON(struct {
			User    string `json:"user"`
			Blocked bool   `json:"blocked"`
			Changed bool   `json:"changed"`
		}{other, blocked, changed})
	}
	format := "%s was not on the block list\n"
	switch {
	case blocked && changed:
		format = "blocked %s\n"
	case blocked:
		format = "%s was already blocked\n"
	case changed:
		format = "unblocked %s\n"
	}
	_, err := fmt.Fprintf(a.Stdout, format, cli.Printable(other))
	return err
}

func (a *app) blocksCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "blocks", Short: "List the users that a user has blocked",
		Long:    "List the users that a user has blocked, sorted by ID. --json prints one object per line.",
		Example: "  edge-node users blocks --as alice\n  edge-node users blocks --as alice --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.asListOwner(cmd, &u, func(ctx context.Context, c *client.Client) error {
				blocks, err := c.Blocks(ctx, "")
				if err != nil {
					return err
				}
				return a.printBlocks(blocks)
			})
		},
	}
	a.addListOwnerFlags(cmd, &u)
	return cmd
}

func (a *app) printBlocks(blocks []client.BlockedUser) error {
	if !a.JSON {
		return cli.PrintTable(a.App, blocks, "USER SINCE", func(b client.BlockedUser) []any {
			return []any{cli.Printable(b.User), b.Since.Local().Format(time.DateTime)}
		})
	}
	for _, b := range blocks {
		if err := a.PrintJSON(admin.BlockInfo{User: b.User, Since: b.Since.UnixMilli()}); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) addListOwnerFlags(cmd *cobra.Command, u *cli.UserFlags) {
	u.AddOwnerFlags(a.App, cmd)
	cmd.Flags().Lookup("as").Usage = "user who owns the block list"
}

// asListOwner connects as the user of --as and calls ask within cli.QueryTimeout.
func (a *app) asListOwner(cmd *cobra.Command, u *cli.UserFlags, ask func(context.Context, *client.Client) error) error {
	if u.Name == "" { // DialActor would connect as the backend
		return cli.Usagef("--as must name a user")
	}
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), cli.QueryTimeout)
	defer cancel()
	return ask(ctx, c)
}

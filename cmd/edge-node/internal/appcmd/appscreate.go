package appcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

func (a *app) appsCreateCommand() *cobra.Command {
	var homes []string
	var open bool
	cmd := &cobra.Command{
		Use: "create APP", Short: "Create an app",
		Long: `Create an app (tenant) with its own rooms and users.

You can use the app at once with --app; commands sign their tokens with the key APP-cli.
Next, create a separate key for your backend to sign user tokens. You can also set a
quota.

By default, a user or the backend must create a room before its first message. With
--open, the first message creates the room.

The app's rooms move to the home regions where their users connect; see
"edge-node apps locality". If one of --homes may borrow voters from outside them, the
app gets the rule of "edge-node apps confine --homes", and a warning says if its rooms
then have fewer copies.`,
		Example: "  edge-node apps create shop --homes fra,iad\n  edge-node rooms create team --app shop --as alice\n  edge-node apps keys create shop backend\n  edge-node apps quota shop --sends 100",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.createApp(cmd.Context(), directory.App{
				Name: args[0], Open: open, Homes: homes, Keys: []directory.Key{{ID: cli.KeyName(args[0]), Secret: []byte(rand.Text() + rand.Text())}},
				Settings: directory.Settings{Locality: true, AnyRegion: len(homes) == 0},
			})
		},
	}
	cmd.Flags().StringSliceVar(&homes, "homes", nil, "home regions for the app's rooms (default: all regions, also later ones)")
	cmd.Flags().BoolVar(&open, "open", false, "create rooms automatically on the first message")
	return cmd
}

func (a *app) createApp(ctx context.Context, made directory.App) error {
	info, err := cli.CallOp(ctx, a.App, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: made})
	switch {
	case err != nil:
		return err
	case info.Present:
		return fmt.Errorf("app %q already exists", made.Name)
	case len(made.Homes) > 0:
		a.confineNewApp(ctx, made.Name)
	}
	if a.JSON {
		return a.PrintJSON(info)
	}
	_, err = fmt.Fprintf(a.Stdout, "created app %s (home regions: %s)\n", made.Name, strings.Join(info.Homes, ", "))
	return err
}

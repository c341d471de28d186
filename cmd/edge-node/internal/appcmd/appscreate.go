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
		Use: "create APP", Short: "Add an app to the mesh",
		Long: `Add an app (tenant) to a mesh that runs. Its rooms and users are its own. Commands speak in
it with --app at once, by the key APP-cli. Then give its backend a key of its own, by which
that signs in its users, and the app a quota, if it is to have one.

With --open a room comes to be when somebody first speaks in it; otherwise the app's
backend makes rooms.`,
		Example: "  edge-node apps create shop --homes fra,iad\n  edge-node rooms create team --app shop --as alice\n  edge-node apps keys create shop backend\n  edge-node apps quota shop --sends 100",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.createApp(cmd.Context(), directory.App{
				Name: args[0], Open: open, Homes: homes, Keys: []directory.Key{{ID: cli.KeyName(args[0]), Secret: []byte(rand.Text() + rand.Text())}},
			})
		},
	}
	cmd.Flags().StringSliceVar(&homes, "homes", nil, "regions over which its rooms spread (default: all)")
	cmd.Flags().BoolVar(&open, "open", false, "let rooms come to be by speaking in them")
	return cmd
}

func (a *app) createApp(ctx context.Context, made directory.App) error {
	info, err := cli.CallOp(ctx, a.App, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: made})
	switch {
	case err != nil:
		return err
	case info.Present:
		return fmt.Errorf("there is an app %q already", made.Name)
	case a.JSON:
		return a.PrintJSON(info)
	}
	_, err = fmt.Fprintf(a.Stdout, "app %s is at home in %s\n", made.Name, strings.Join(info.Homes, ", "))
	return err
}

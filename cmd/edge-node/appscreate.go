package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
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
		Args:    needs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.createApp(cmd.Context(), directory.App{
				Name: args[0], Open: open, Homes: homes, Keys: []directory.Key{{ID: cliKey(args[0]), Secret: []byte(rand.Text() + rand.Text())}},
			})
		},
	}
	cmd.Flags().StringSliceVar(&homes, "homes", nil, "regions over which its rooms spread (default: all)")
	cmd.Flags().BoolVar(&open, "open", false, "let rooms come to be by speaking in them")
	return cmd
}

// cliKey is the name of the key by which this program speaks in an app that it has made.
func cliKey(app string) string { return app + "-cli" }

// appNamed returns an app as the directory has it: with its secrets, which operators are told.
func (a *app) appNamed(ctx context.Context, name string) (is directory.App, err error) {
	err = a.asOperator(ctx, func(ctx context.Context, c *client.Client) error {
		all, err := (&backupMesh{Client: c}).Apps(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(x directory.App) bool { return x.Name == name })
		if i < 0 {
			return wire.Errorf(wire.CodeNotFound, "there is no app %q", name)
		}
		is = all[i]
		return nil
	})
	return is, err
}

func (a *app) createApp(ctx context.Context, made directory.App) error {
	info, err := callOp(ctx, a, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: made})
	switch {
	case err != nil:
		return err
	case info.Present:
		return fmt.Errorf("there is an app %q already", made.Name)
	case a.json:
		return a.printJSON(info)
	}
	_, err = fmt.Fprintf(a.stdout, "app %s is at home in %s\n", made.Name, strings.Join(info.Homes, ", "))
	return err
}

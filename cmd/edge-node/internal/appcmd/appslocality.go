package appcmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const appsLocalityLong = `Show where an app's rooms would move if they followed their users, and enable that.

With locality, an inbox moves to the region where its user connects, and a room to the
region of its writers. New apps have it. Rooms stay within the app's home regions, unless
you pass --any-region. Regional IDs, rules, homes and pins take precedence.

The preview uses the sends that the nodes have counted in the last day or two, for their
busiest rooms. It includes the sends of backends, which locality ignores.

--disable stops further moves. Rooms stay where they are.`

func (a *app) appsLocalityCommand() *cobra.Command {
	var enable, disable, anyRegion bool
	cmd := &cobra.Command{
		Use: "locality APP", Short: "Preview and enable moving rooms to their users",
		Long:    appsLocalityLong,
		Example: "  edge-node apps locality shop\n  edge-node apps locality shop --enable --any-region",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var settings []string
			switch {
			case enable && disable:
				return cli.Usagef("--enable and --disable cannot be combined")
			case disable && cmd.Flags().Changed("any-region"):
				return cli.Usagef("--any-region and --disable cannot be combined")
			case !enable && !anyRegion && cmd.Flags().Changed("any-region"):
				return cli.Usagef("--any-region=false needs --enable")
			case enable && cmd.Flags().Changed("any-region"):
				settings = []string{"locality=yes", "any_region=" + yesNo(anyRegion)}
			case enable || disable:
				settings = []string{"locality=" + yesNo(enable)}
			}
			return a.locality(cmd.Context(), admin.PreviewLocalityArgs{App: args[0], AnyRegion: anyRegion}, settings)
		},
	}
	cmd.Flags().BoolVar(&enable, "enable", false, "start moving the app's rooms to their users")
	cmd.Flags().BoolVar(&disable, "disable", false, "stop moving the app's rooms")
	cmd.Flags().BoolVar(&anyRegion, "any-region", false, "allow all regions, also later ones; --any-region=false limits moves to the home regions")
	return cmd
}

// locality applies settings, if there are any, and prints the preview.
func (a *app) locality(ctx context.Context, args admin.PreviewLocalityArgs, settings []string) error {
	if len(settings) > 0 {
		if _, err := cli.CallOp(ctx, a.App, admin.SetApp, admin.SetAppArgs{ID: rand.Text(), App: args.App, Settings: settings}); err != nil {
			return err
		}
	}
	p, err := cli.CallOp(ctx, a.App, admin.PreviewLocality, args)
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(p)
	}
	if err := a.showPlannedMoves(p); err != nil {
		return err
	}
	state := "Locality is on. Rooms can move to these regions: %s.\n"
	switch {
	case !p.Enabled:
		state = "Locality is off. With --enable, rooms can move to these regions: %s.\n"
	case args.AnyRegion && len(settings) == 0:
		state = "This is only a preview. With --enable, rooms can move to these regions: %s.\n"
	}
	_, err = fmt.Fprintf(a.Stdout, state, cli.Printable(strings.Join(p.Regions, ", ")))
	return err
}

func (a *app) showPlannedMoves(p admin.LocalityPreview) error {
	if p.Sends == 0 {
		_, err := fmt.Fprintln(a.Stdout, "The nodes have counted no sends of this app yet.")
		return err
	}
	fmt.Fprintf(a.Stdout, "With the rooms where they are now, %d%% of %d recent sends go to a room in their region.\n",
		100*p.Local/p.Sends, p.Sends)
	if len(p.Moves) == 0 {
		return nil
	}
	fmt.Fprintf(a.Stdout, "With locality's moves, %d%% would, and a send would take %.0f ms less on average:\n\n", 100*p.LocalAfter/p.Sends, p.SavedMs)
	rows, err := json.Marshal(p.Moves)
	if err != nil {
		return err
	}
	defer fmt.Fprintln(a.Stdout)
	return cli.ShowTable(a.App, rows, "FROM TO ROOMS SENDS", func(m admin.PlannedMove) []any { return []any{m.From, m.To, m.Rooms, m.Sends} })
}

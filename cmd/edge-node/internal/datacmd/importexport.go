package datacmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
)

// exportFlags are the flags of import that apply only to Slack and Mattermost exports.
type exportFlags struct {
	table, userID, roomPrefix string
	private                   bool
}

var userIDSources = []string{usermap.ByUsername, usermap.ByEmail, usermap.ByID}

func (f *exportFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.table, "users", "", "CSV file with the columns old and new, which maps an export's users to user IDs")
	cmd.Flags().StringVar(&f.userID, "user-id", "", "what becomes the ID of an export's user: username (the default without --users), email or id")
	cmd.Flags().StringVar(&f.roomPrefix, "room-prefix", "", "prefix for the room IDs of an export's channels")
	cmd.Flags().BoolVar(&f.private, "private", false, "make an export's public channels private too")
	cli.Must(cmd.MarkFlagFilename("users", "csv", "tsv"))
	cli.Must(cmd.RegisterFlagCompletionFunc("user-id", cobra.FixedCompletions(userIDSources, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("room-prefix", cobra.NoFileCompletions))
}

// openImport opens the input. The source is nil for a folder, and the export is nil for a file of events.
func (a *app) openImport(ctx context.Context, path string) (*importer.Source, *importer.Export, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && path != "-" {
		export, err := importer.OpenFolder(path)
		return nil, export, err
	}
	src, err := importer.Open(ctx, path, a.Stdin)
	if err != nil {
		return nil, nil, err
	}
	export, err := importer.OpenExport(src)
	if err != nil {
		return nil, nil, errors.Join(err, src.Close())
	}
	return src, export, nil
}

func (a *app) importExport(ctx context.Context, o *importOptions, x *importer.Export, opts importer.Options, connect func() (*client.Client, error)) error {
	defer x.Close()
	plan, err := a.planExport(ctx, o.export, x, opts)
	if err != nil {
		return fmt.Errorf("nothing was imported: %s", cli.Printable(err.Error()))
	}
	for _, warning := range plan.Warnings {
		a.Warn(cli.Printable(warning))
	}
	if o.dryRun {
		return a.dryRunExport(ctx, x, plan, connect)
	}
	c, err := connect()
	if err != nil {
		return err
	}
	stop := a.ShowProgress("import", x.Progress)
	result, err := x.Send(ctx, c)
	stop()
	if errors.Is(err, importer.ErrConflict) {
		return err
	}
	if result.LeftOut, result.Changed = plan.LeftOut, plan.Changed; !a.JSON {
		a.printLosses(plan)
	}
	return a.reportImport(result, err)
}

// dryRunExport prints the plan unless it conflicts with the cluster's rooms. It also works while the cluster is down.
func (a *app) dryRunExport(ctx context.Context, x *importer.Export, plan *importer.Plan, connect func() (*client.Client, error)) error {
	c, err := connect()
	if err == nil {
		stop := a.ShowProgress("import", x.Progress)
		err = x.Check(ctx, c)
		stop()
	}
	if err != nil {
		if errors.Is(err, importer.ErrConflict) || ctx.Err() != nil {
			return err
		}
		warning := "cannot check for conflicts with existing rooms: " + err.Error()
		plan.Warnings = append(plan.Warnings, warning)
		a.Warn(cli.Printable(warning))
	}
	return a.printPlan(plan)
}

func (a *app) planExport(ctx context.Context, f exportFlags, x *importer.Export, opts importer.Options) (_ *importer.Plan, err error) {
	users := usermap.Rules{By: f.userID}
	if f.table != "" {
		if users.Table, err = usermap.ReadTable(f.table); err != nil {
			return nil, err
		}
	}
	defer a.ShowProgress("import", x.Progress)()
	return x.Plan(ctx, importer.ExportOptions{Options: opts, Users: users, RoomPrefix: f.roomPrefix, Private: f.private})
}

func (a *app) printPlan(p *importer.Plan) error {
	if a.JSON {
		return a.PrintJSON(p)
	}
	usersErr := cli.PrintTable(a.App, p.Users, "OLD NEW NAME EMAIL", func(u importer.User) []any {
		return []any{cli.Printable(u.Old), cli.Printable(u.New), cli.Printable(u.Name), cli.Printable(u.Email)}
	})
	fmt.Fprintln(a.Stdout)
	roomsErr := cli.PrintTable(a.App, p.Access, "ROOM MESSAGES FILES OWNER READERS", func(r *importer.Room) []any {
		readers := "all users of the app"
		if !r.Public {
			readers = "only " + strings.Join(r.Members, ", ")
		}
		return []any{cli.Printable(r.ID), r.Messages, r.Files, cli.Printable(r.Owner), cli.Printable(readers)}
	})
	fmt.Fprintln(a.Stdout)
	a.printLosses(p)
	return errors.Join(usersErr, roomsErr, a.printValid(p.Summary))
}

func (a *app) printLosses(p *importer.Plan) {
	list := func(label string, counts map[string]int) {
		for _, what := range slices.Sorted(maps.Keys(counts)) {
			fmt.Fprintf(a.Stdout, "%s: %s (%d)\n", label, what, counts[what])
		}
	}
	list("left out", p.LeftOut)
	list("changed", p.Changed)
}

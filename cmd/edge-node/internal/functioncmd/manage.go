package functioncmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the functions of an app",
		Long:    "List the functions of an app, with the active version and its triggers.",
		Example: "  edge-node functions list demo\n  edge-node functions list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var all []admin.FunctionInfo
			err := a.AsOperator(cmd.Context(), func(ctx context.Context, c *client.Client) (err error) {
				all, err = admin.AllFunctions(ctx, c, args[0])
				return err
			})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(all)
			}
			return cli.PrintTable(a.App, all, "NAME VERSION KIND TRIGGERS ROOMS SIZE DEPLOYED", func(f admin.FunctionInfo) []any {
				return []any{cell(f.Name), f.Version, cell(f.Kind), listCell(f.Exports), cell(roomsText(f.Rooms)), cli.FormatSize(f.Bytes), timeText(f.Deployed)}
			})
		},
	}
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show APP NAME", Short: "Show the settings and versions of a function",
		Long:    "Show the settings of a function, and the versions that a rollback can activate.",
		Example: "  edge-node functions show demo poll",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := cli.CallOp(cmd.Context(), a.App, admin.ShowFunction, admin.FunctionArgs{App: args[0], Name: args[1]})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(f)
			}
			return a.printFunction(args[0], f)
		},
	}
}

func (a *app) printFunction(appName string, f admin.FunctionInfo) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	line := func(name string, value any) { fmt.Fprintf(w, "%s\t%s\n", name, cell(fmt.Sprint(value))) }
	line("name", f.Name)
	line("version", f.Version)
	line("kind", f.Kind)
	line("hash", f.Hash)
	line("triggers", strings.Join(f.Exports, ", "))
	for _, s := range f.Schedules {
		line("schedule", fmt.Sprintf("%s (%s) in %s", s.Cron, cmp.Or(s.Timezone, "UTC"), s.Room))
	}
	if f.Tool != nil {
		line("tool", fmt.Sprintf("%s (read_only %t)", f.Tool.Description, f.Tool.ReadOnly))
	}
	if f.Has(admin.ExportFetch) {
		line("path", requestPath(appName, f.Name))
	}
	line("rooms", roomsText(f.Rooms))
	line("hosts", strings.Join(f.Hosts, ", "))
	line("fail_closed", f.FailClosed)
	line("fail_open", f.FailOpen)
	line("fail_open_at_sites", f.FailOpenAtSites)
	line("secrets", strings.Join(f.SecretNames, ", "))
	for _, v := range f.Versions {
		text := fmt.Sprintf("%s, %s, %s", v.Filename, cli.FormatSize(v.Bytes), timeText(v.Deployed))
		if v.RolledBack {
			text += ", rolled back"
		}
		line(fmt.Sprint("version ", v.Version), text)
	}
	return w.Flush()
}

// requestPath returns where a function receives HTTP requests.
func requestPath(appName, function string) string {
	return "/functions/" + url.PathEscape(appName) + "/" + function + "/ROOM"
}

func roomsText(prefixes []string) string {
	if len(prefixes) == 0 || slices.Contains(prefixes, admin.AllFunctionRooms) {
		return "all"
	}
	return strings.Join(prefixes, "*,") + "*"
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func (a *app) rollbackCommand() *cobra.Command {
	var lastLive, widen bool
	cmd := &cobra.Command{
		Use: "rollback APP NAME [VERSION]", Short: "Activate an earlier version of a function",
		Long: `Activate an earlier version of a function, with the settings that it was deployed with.
The default is the version before the active one; --last-live skips versions that were
rolled back. State and secrets do not change. "functions show" lists the versions.

Without --widen, a version is refused if it would add hosts or rooms, start to receive
HTTP requests, or make beforeSend fail open.`,
		Example: "  edge-node functions rollback demo poll --last-live\n  edge-node functions rollback demo poll 3",
		Args:    optionalLast("APP", "NAME", "VERSION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := admin.RollbackFunctionArgs{App: args[0], Name: args[1], Widen: widen}
			if len(args) > 2 {
				if lastLive {
					return cli.Usagef("give either VERSION or --last-live, not both")
				}
				version, err := strconv.ParseUint(args[2], 10, 32)
				if err != nil || version == 0 {
					return cli.Usagef("invalid VERSION %q: must be a number from 1", args[2])
				}
				request.Version = uint32(version)
			}
			return a.AsOperator(cmd.Context(), func(ctx context.Context, c *client.Client) error {
				f, err := rollBack(ctx, c, request, lastLive)
				if err != nil {
					return err
				}
				details := detailsOf(request.App, f.Function)
				return a.report(f, "version %d of %s is active (%s)", f.Version, f.Name, details)
			})
		},
	}
	cmd.Flags().BoolVar(&lastLive, "last-live", false, "skip versions that were rolled back")
	cmd.Flags().BoolVar(&widen, "widen", false, "allow a version with permissions that the active one lacks")
	return cmd
}

// rollBack names the version itself, because the client repeats a call whose answer was lost.
func rollBack(ctx context.Context, c admin.Caller, request admin.RollbackFunctionArgs, lastLive bool) (admin.FunctionInfo, error) {
	if request.Version == 0 {
		f, err := admin.ShowFunction.Call(ctx, c, admin.FunctionArgs{App: request.App, Name: request.Name})
		if err != nil {
			return f, err
		}
		for _, v := range f.Versions {
			if v.Version < f.Version {
				request.Version = max(request.Version, v.Version)
			}
		}
		if request.Version == 0 {
			return f, fmt.Errorf("function %q has no version before version %d", f.Name, f.Version)
		}
		if lastLive {
			if request.Version, err = f.LastLive(); err != nil {
				return f, err
			}
		}
	}
	return admin.RollbackFunction.Call(ctx, c, request)
}

func (a *app) deleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP NAME", Short: "Delete a function",
		Long:    "Delete a function with its versions and secrets. The messages that it sent remain.",
		Example: "  edge-node functions delete demo poll",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := cli.CallOp(cmd.Context(), a.App, admin.DeleteFunction, admin.FunctionArgs{App: args[0], Name: args[1]})
			if err != nil {
				return err
			}
			return a.report(f, "deleted function %s", f.Name)
		},
	}
}

package functioncmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) logsCommand() *cobra.Command {
	var follow bool
	cmd := &cobra.Command{
		Use: "logs APP [NAME]", Short: "Print the log of functions",
		Long: `Print what a function, or all functions of an app, logged recently on the reachable nodes,
and the errors that ended their runs. With --json, each entry is one line.`,
		Example: "  edge-node functions logs demo poll\n  edge-node functions logs demo --follow",
		Args:    optionalLast("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			c, err := a.dial(ctx)
			if err != nil {
				return err
			}
			defer c.Close()
			log := &logReader{app: a, caller: c, args: admin.FunctionLogsArgs{App: args[0], Name: argAt(args, 1)}}
			if err := log.read(ctx, a.printLog); err != nil || !follow {
				return err
			}
			return log.follow(ctx)
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new entries")
	return cmd
}

// A logReader reads a log from where it last stopped.
type logReader struct {
	*app
	caller  admin.Caller
	args    admin.FunctionLogsArgs
	failing bool   // the last poll failed, and that was reported
	warning string // of the last page
}

// read passes all new entries to visit.
func (r *logReader) read(ctx context.Context, visit func(admin.FunctionLog) error) error {
	for {
		page, err := callWithin(ctx, cli.QueryTimeout, r.caller, admin.FunctionLogs, r.args)
		if err != nil {
			return err
		}
		r.warnOnce(&r.warning, page.Warning)
		for _, entry := range page.Entries {
			if err := visit(entry); err != nil {
				return err
			}
		}
		if r.args.After = page.Cursor; !page.More {
			return nil
		}
	}
}

// warnOnce prints the warning of a page unless the previous page had it too.
func (a *app) warnOnce(previous *string, warning string) {
	if warning != "" && warning != *previous {
		a.Warn(cli.Printable(warning))
	}
	*previous = warning
}

func callWithin[A, R any](ctx context.Context, d time.Duration, c admin.Caller, op admin.Op[A, R], args A) (R, error) {
	ctx, cancel := withTimeout(ctx, d)
	defer cancel()
	return op.Call(ctx, c, args)
}

// poll prints the new entries. It warns once if the cluster fails, and returns only errors of the output.
func (r *logReader) poll(ctx context.Context) (outputErr error) {
	err := r.read(ctx, func(entry admin.FunctionLog) error {
		outputErr = r.printLog(entry)
		return outputErr
	})
	// A function is not found until its first deployment succeeds.
	if err != nil && outputErr == nil && ctx.Err() == nil && !r.failing && wire.Code(err) != wire.CodeNotFound {
		r.Warn("cannot read the log, and will keep trying: " + cli.Printable(cli.ErrorLine(err)))
	}
	r.failing = err != nil
	return outputErr
}

// follow polls until ctx ends.
func (r *logReader) follow(ctx context.Context) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if err := r.poll(ctx); err != nil {
			return err
		}
	}
}

func (a *app) printLog(e admin.FunctionLog) error {
	if a.JSON {
		return a.PrintJSON(e)
	}
	source := fmt.Sprintf("%-5s %s %s v%d %s %s", e.Level, e.Node, e.Function, e.Version, e.Trigger, cell(e.Room))
	_, err := fmt.Fprintf(a.Stdout, "%s %s: %s\n", timeText(e.Time), cli.Printable(source), indented(e.Text))
	return err
}

// Package knowledgecmd implements the command knowledge, which manages and searches the documents that bots answer from.
package knowledgecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// callTimeout limits one call with its retries. A node may first have to load and index an app's documents.
const callTimeout = time.Minute

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	cmd := &cobra.Command{
		Use: "knowledge", Short: "Manage the documents that bots answer from", GroupID: cli.GroupMesh,
		Long: `Manage an app's knowledge bases. A knowledge base (KB) is a named set of documents. A bot
searches it for each question, and cites the documents that it finds.`,
		Example: "  edge-node knowledge add demo help docs/ manual.pdf\n  edge-node knowledge search demo help 'How do refunds work?'",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.addCommand(), a.listCommand(), a.removeCommand(), a.searchCommand(), a.setCommand(), a.showCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			switch {
			case len(args) == 0:
				return a.CompleteFromContext(cli.AppsOf)(cmd, args, typed)
			case len(args) >= 2 && cmd.Name() == "add":
				return nil, cobra.ShellCompDirectiveDefault
			}
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
	return []*cobra.Command{cmd}
}

// atLeast accepts the named arguments, and any number after them.
func atLeast(what ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		return cli.RequireArgs(what...)(cmd, args[:min(len(args), len(what))])
	}
}

// connected runs a command over one connection. Unlike cli.App.AsOperator, it does not limit the total time.
func (a *app) connected(run func(ctx context.Context, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.DialOperator(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		return run(cmd.Context(), c, args)
	}
}

func call[A, R any](ctx context.Context, c admin.Caller, op admin.Op[A, R], args A) (R, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, callTimeout, fmt.Errorf("timed out after %v", callTimeout))
	defer cancel()
	return op.Call(ctx, c, args)
}

// Package pushcmd implements the push command.
package pushcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct {
	*cli.App
	user cli.UserFlags
}

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use: "push", Short: "Set up push notifications and manage devices", GroupID: cli.GroupMesh,
		Long: `Set up an app's push notifications, manage its users' devices, and test them.

Nodes send through Web Push, UnifiedPush, APNs and FCM with the app's own keys. The node
setting hook_networks lists the private networks in which a push server may be.`,
		Example: "  edge-node push setup webpush --subject mailto:ops@example.com\n  edge-node push list alice\n  edge-node push test alice",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.setupCommand(), a.disableCommand(), a.privacyCommand(), a.sharingCommand(),
		a.showCommand(), a.listCommand(), a.registerCommand(), a.removeCommand(), a.pruneCommand(), a.testCommand(), a.preferencesCommand())
	for _, c := range cmd.Commands() {
		a.user.AddFlags(shared, c)
	}
	return []*cobra.Command{cmd}
}

// call calls an operation as the app's backend.
func call[A, R any](cmd *cobra.Command, a *app, op admin.Op[A, R], args A) (result R, err error) {
	c, err := a.DialActor(cmd, &a.user)
	if err != nil {
		return result, err
	}
	defer c.Close()
	return callOn(cmd.Context(), c, op, args)
}

// callOn calls an operation on an open connection.
func callOn[A, R any](ctx context.Context, c admin.Caller, op admin.Op[A, R], args A) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	return op.Call(ctx, c, args)
}

// oneOf completes the first argument.
func oneOf(words ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return words, cobra.ShellCompDirectiveNoFileComp
	}
}

// cell returns text as one printable line, or "-" if it is empty.
func cell(text string) string {
	if text == "" {
		return "-"
	}
	return cli.Printable(text)
}

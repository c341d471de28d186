// Package functioncmd implements the functions command.
package functioncmd

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/function/sandbox/quickjs"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	cmd := &cobra.Command{
		Use: "functions", Short: "Deploy and manage code that runs on the nodes", GroupID: cli.GroupMesh,
		Long: `Deploy and manage the functions of an app.

A function is JavaScript, TypeScript or a WASI module that the nodes run in a sandbox.
Its exports choose when it runs:

  beforeSend   before a message is sent, to allow, reject or rewrite it
  onMessage    after each new message
  onEvent      after each event, such as an edit or a reaction
  onSchedule   at the times of the export "schedule"
  onCall       when a client, a backend or "functions invoke" calls it
  onTool       when a bot's model calls it`,
		Example: "  edge-node functions init poll.ts --template poll\n  edge-node functions deploy demo poll poll.ts --watch",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		a.initCommand(), a.buildCommand(), a.deployCommand(), a.listCommand(), a.showCommand(), a.logsCommand(), a.invokeCommand(),
		a.rollbackCommand(), a.deleteCommand(), a.secretsCommand(), a.failuresCommand(), a.replayCommand(), a.licensesCommand(),
	)
	a.prepare(cmd)
	return []*cobra.Command{cmd}
}

// prepare adds the completion of APP to commands, and makes their errors safe to print.
func (a *app) prepare(cmd *cobra.Command) {
	if strings.Contains(cmd.Use, " APP") {
		cmd.ValidArgsFunction = a.complete
	}
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := run(cmd, args); err != nil {
			return printableError{err}
		}
		return nil
	}
	for _, sub := range cmd.Commands() {
		a.prepare(sub)
	}
}

func (a *app) complete(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		return a.CompleteFromContext(cli.AppsOf)(cmd, args, typed)
	case len(args) == 2 && cmd.Name() == "deploy":
		return fileExtensions, cobra.ShellCompDirectiveFilterFileExt
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func (a *app) licensesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "licenses", Short: "Print the licenses of the JavaScript engine",
		Long:    "Print the licenses of QuickJS, the JavaScript engine that this program contains.",
		Example: "  edge-node functions licenses",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.JSON {
				return a.PrintJSON(map[string]string{"licenses": quickjs.Licenses})
			}
			_, err := io.WriteString(a.Stdout, quickjs.Licenses)
			return err
		},
	}
}

// optionalLast is cli.RequireArgs for a command whose last argument may be left out.
func optionalLast(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return cli.RequireArgs(names[:len(names)-1]...)(cmd, args)
		}
		return cli.RequireArgs(names...)(cmd, args)
	}
}

// argAt returns an optional argument, or "".
func argAt(args []string, i int) string {
	if i < len(args) {
		return args[i]
	}
	return ""
}

package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/appcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/botcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/chatcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/consolecmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/datacmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/doctorcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/emailcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/forecastcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/functioncmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/knowledgecmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/meshcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/pushcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/regioncmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/roomcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/ssocmd"
)

// app adds the root command to the shared state.
type app struct{ *cli.App }

const rootLong = `Starling is a multi-region chat server. Users connect to a nearby node, each room has
the same message order everywhere, and acknowledged messages are not lost.

Start a three-region cluster on this machine and chat in it:

  edge-node dev
  edge-node chat lobby --as alice                (in a second terminal)
  edge-node chat lobby --as bob --region iad     (in a third terminal)

Commands find the cluster through a context, which is a file that "edge-node dev" writes
to $STARLING_HOME. To use a node on this machine instead, pass its data folder with
--data.

Exit status: 0 success, 1 failure, 2 usage error, 3 the cluster rejected the join,
4 "doctor" found a problem.`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:                "edge-node",
		Short:              "Run and manage a Starling chat cluster",
		Long:               rootLong,
		SilenceErrors:      true,
		SilenceUsage:       true,
		DisableSuggestions: true, // see cli.UnknownCommand
		PersistentPreRunE:  a.prepare,
	}
	addVersionFlag(root)
	root.SetFlagErrorFunc(cli.FlagError)
	flags := root.PersistentFlags()
	flags.StringVar(&a.Home, "home", "", `folder that stores contexts (default: $STARLING_HOME, or "starling" in the user's configuration folder)`)
	flags.StringVar(&a.Context, "context", "default", "name or file of the context that selects the cluster")
	flags.StringVar(&a.Data, "data", "", "data folder of a local node; connects to that node's cluster")
	flags.StringVar(&a.Transport, "transport", client.QUIC, "client transport: quic, or websocket if UDP is blocked")
	flags.BoolVar(&a.JSON, "json", false, "print JSON output")
	flags.StringVar(&a.LogLevel, "log-level", "warn", `minimum log level: debug, info, warn or error; "run" defaults to info and "dev" to error`)
	flags.StringVar(&a.Profile, "cpu-profile", "", "write a CPU profile to this file, for go tool pprof")
	cli.Must(flags.MarkHidden("cpu-profile"))
	root.AddGroup(
		&cobra.Group{ID: cli.GroupNodes, Title: "Run nodes:"},
		&cobra.Group{ID: cli.GroupChat, Title: "Chat and messages:"},
		&cobra.Group{ID: cli.GroupMesh, Title: "Manage and inspect a cluster:"},
	)
	root.AddCommand(a.versionCommand(), a.docsCommand())
	root.AddCommand(nodecmd.Commands(a.App)...)
	root.AddCommand(devcmd.Commands(a.App)...)
	root.AddCommand(chatcmd.Commands(a.App)...)
	root.AddCommand(roomcmd.Commands(a.App)...)
	root.AddCommand(appcmd.Commands(a.App)...)
	root.AddCommand(pushcmd.Commands(a.App)...)
	root.AddCommand(emailcmd.Commands(a.App)...)
	root.AddCommand(botcmd.Commands(a.App)...)
	root.AddCommand(knowledgecmd.Commands(a.App)...)
	root.AddCommand(functioncmd.Commands(a.App)...)
	root.AddCommand(doctorcmd.Commands(a.App)...)
	root.AddCommand(meshcmd.Commands(a.App)...)
	root.AddCommand(regioncmd.Commands(a.App)...)
	root.AddCommand(consolecmd.Commands(a.App)...)
	root.AddCommand(ssocmd.Commands(a.App)...)
	root.AddCommand(forecastcmd.Commands(a.App)...)
	root.AddCommand(datacmd.Commands(a.App)...)
	root.AddCommand(benchcmd.Commands(a.App)...)
	addSynonyms(root)
	cli.Must(root.RegisterFlagCompletionFunc("context", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return home.Names(a.HomeOrDefault()), cobra.ShellCompDirectiveNoFileComp
	}))
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Example = "  source <(edge-node completion bash)\n  edge-node completion zsh > \"${fpath[1]}/_edge-node\"\n  edge-node completion fish | source"
			c.Args, c.RunE = cli.NoSubcommand, func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
	}
	noFiles(root)
	cli.Must(root.RegisterFlagCompletionFunc("transport", cobra.FixedCompletions(cli.Transports, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(root.RegisterFlagCompletionFunc("log-level", cobra.FixedCompletions(cli.LogLevels, cobra.ShellCompDirectiveNoFileComp)))
	return root
}

// addVersionFlag adds --version. Cobra's own flag needs a template for this format, and executing
// any template makes the linker keep all exported methods.
func addVersionFlag(root *cobra.Command) {
	requested := root.Flags().BoolP("version", "v", false, "version for edge-node")
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) { // Cobra calls it if no subcommand is given
		if *requested {
			fmt.Fprintln(cmd.OutOrStdout(), "edge-node", cli.BuildInfo().Version)
			return
		}
		help(cmd, args)
	})
}

// prepare checks the global flags and the environment before any command runs.
func (a *app) prepare(cmd *cobra.Command, _ []string) error {
	a.Started = true
	if cmd.Name() != cobra.ShellCompRequestCmd {
		for _, warning := range cli.MisspelledVariables(os.Environ(), append(nodecmd.Variables(), "STARLING_HOME", doctorcmd.KeyVariable)) {
			a.Warn(warning)
		}
	}
	if _, err := a.Level(); err != nil {
		return err
	}
	if err := cli.RefuseEmptyFlags(cmd); err != nil {
		return err
	}
	if !slices.Contains(cli.Transports, a.Transport) {
		return cli.Usagef("invalid --transport %q: must be one of %s", a.Transport, strings.Join(cli.Transports, ", "))
	}
	if err := a.StartProfile(); err != nil {
		return err
	}
	if a.Home != "" {
		return nil
	}
	dir, err := home.Dir()
	a.Home = dir
	return err
}

// noFiles turns off file completion for commands that have no completion function.
func noFiles(c *cobra.Command) {
	if c.ValidArgsFunction == nil {
		c.ValidArgsFunction = cobra.NoFileCompletions
	}
	for _, sub := range c.Commands() {
		noFiles(sub)
	}
}

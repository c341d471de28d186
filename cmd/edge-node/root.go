package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/appcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/chatcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/datacmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/meshcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/roomcmd"
)

// app adds the root command to the shared state.
type app struct{ *cli.App }

const rootLong = `Starling is a mesh of relays for chat: nodes near their users in every region,
one order of messages per room that is the same everywhere, and nothing lost
that was acknowledged.

Start a mesh of three regions on this machine, and talk in it:

  edge-node dev
  edge-node chat lobby --as alice                (in a second terminal)
  edge-node chat lobby --as bob --region iad     (in a third one)

Commands find the mesh by a context, a file that "dev" writes to $STARLING_HOME,
or by --data, the data folder of a node on this machine.
Exit status: 0 done, 1 failed, 2 called wrongly, 3 not let into the cluster.`

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:           "edge-node",
		Short:         "A mesh of chat relays, run from one binary",
		Long:          rootLong,
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       cli.BuildInfo().Version,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			a.Started = true
			if _, err := a.Level(); err != nil {
				return err
			}
			if !slices.Contains(cli.Transports, a.Transport) {
				return cli.Usagef("--transport is %q, not one of %s", a.Transport, strings.Join(cli.Transports, ", "))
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
		},
	}
	root.SetVersionTemplate("edge-node {{.Version}}\n")
	flags := root.PersistentFlags()
	flags.StringVar(&a.Home, "home", "", "folder of contexts (default $STARLING_HOME, else \"starling\" in the user's configuration)")
	flags.StringVar(&a.Context, "context", "default", "name of the context that says which mesh, or its file")
	flags.StringVar(&a.Data, "data", "", "data folder of a node that runs on this machine, to work in its mesh")
	flags.StringVar(&a.Transport, "transport", client.QUIC, "how to connect as a client: quic, or websocket where UDP is blocked")
	flags.BoolVar(&a.JSON, "json", false, "write JSON, for programs")
	flags.StringVar(&a.LogLevel, "log-level", "warn", "least level to log: debug, info, warn, error; if not set, run has info, dev error")
	flags.StringVar(&a.Profile, "cpu-profile", "", "write a CPU profile to this file, for go tool pprof")
	cli.Must(flags.MarkHidden("cpu-profile"))
	root.AddGroup(
		&cobra.Group{ID: cli.GroupNodes, Title: "Running nodes:"},
		&cobra.Group{ID: cli.GroupChat, Title: "Using a mesh:"},
		&cobra.Group{ID: cli.GroupMesh, Title: "Looking at a mesh:"},
	)
	root.AddCommand(a.versionCommand(), a.docsCommand())
	root.AddCommand(nodecmd.Commands(a.App)...)
	root.AddCommand(devcmd.Commands(a.App)...)
	root.AddCommand(chatcmd.Commands(a.App)...)
	root.AddCommand(roomcmd.Commands(a.App)...)
	root.AddCommand(appcmd.Commands(a.App)...)
	root.AddCommand(meshcmd.Commands(a.App)...)
	root.AddCommand(datacmd.Commands(a.App)...)
	root.AddCommand(benchcmd.Commands(a.App)...)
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

// noFiles keeps shells from completing arguments with files, save where a command
// says that it takes some.
func noFiles(c *cobra.Command) {
	if c.ValidArgsFunction == nil {
		c.ValidArgsFunction = cobra.NoFileCompletions
	}
	for _, sub := range c.Commands() {
		noFiles(sub)
	}
}

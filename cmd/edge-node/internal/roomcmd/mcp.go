package roomcmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/gateway/mcpserver"
)

func (a *app) mcpCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "mcp", Short: "Serve rooms to an AI agent over MCP", GroupID: cli.GroupChat, Args: cli.RequireArgs(),
		Long: `Run a Model Context Protocol server on standard input and output. An agent that starts
this command can list rooms, read their history and send messages. The command exits
when its input ends.

The agent has the permissions of --as or --token. Without them, it acts as the app's
backend, which can read every room of the app and send as any user.

Nodes serve the same tools over HTTP at /mcp.`,
		Example: "  edge-node mcp --as alice\n  edge-node mcp --context production --app shop --as support-agent",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if u.Token != "" && u.Name != "" {
				return cli.Usagef("cannot use --as with --token: the agent would have the token's permissions")
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			agent := mcpserver.Agent{Caller: mcpserver.CallerOf(c), User: cmp.Or(cli.ReadToken(u.Token).User, u.Name, cli.ServerUser)}
			err = mcpserver.ServeStdio(cmd.Context(), agent, cli.BuildInfo().Version, a.Stdin, a.Stdout)
			if cmd.Context().Err() != nil { // agents stop their servers with a signal
				return nil
			}
			return err
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

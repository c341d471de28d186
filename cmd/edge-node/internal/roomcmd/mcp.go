package roomcmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/gateway/mcpserver"
)

func (a *app) mcpCommand() *cobra.Command {
	var u cli.UserFlags
	var operator bool
	cmd := &cobra.Command{
		Use: "mcp", Short: "Serve rooms or cluster diagnostics to an AI agent over MCP", GroupID: cli.GroupChat, Args: cli.RequireArgs(),
		Long: `Run a Model Context Protocol server on standard input and output. An agent that starts
this command can list rooms, read their history and send messages. The command exits
when its input ends.

The agent has the permissions of --as or --token.

With --operator, or an operator's token, the agent instead gets read-only tools for the
cluster: findings, nodes, groups, links, forecasts and usage.

Nodes serve the same tools over HTTP at /mcp.`,
		Example: "  edge-node mcp --as alice\n  edge-node mcp --context production --app shop --as support-agent\n  edge-node mcp --operator",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if u.Token != "" && u.Name != "" {
				return cli.Usagef("cannot use --as with --token: the agent would have the token's permissions")
			}
			if operator && u != (cli.UserFlags{}) {
				return cli.Usagef("cannot use --operator with --as, --app, --token or --region")
			}
			if !operator && u.Token == "" && u.Name == "" {
				return cli.Usagef("missing --as, --token or --operator: specify whose permissions the agent has")
			}
			dial := func() (*client.Client, error) { return a.DialActor(cmd, &u) }
			if operator {
				dial = func() (*client.Client, error) { return a.DialOperator(cmd.Context()) }
			}
			c, err := dial()
			if err != nil {
				return err
			}
			defer c.Close()
			agent := mcpserver.Agent{Caller: mcpserver.CallerOf(c), User: cmp.Or(cli.ReadToken(u.Token).User, u.Name)}
			agent.Operator = operator || cli.ReadToken(u.Token).Role == edge.Operator
			err = mcpserver.ServeStdio(cmd.Context(), agent, cli.BuildInfo().Version, a.Stdin, a.Stdout)
			if cmd.Context().Err() != nil { // agents stop their servers with a signal
				return nil
			}
			return err
		},
	}
	u.AddFlags(a.App, cmd)
	cmd.Flags().StringVar(&u.Name, "as", "", "act as this user, with the user's permissions")
	cmd.Flags().BoolVar(&operator, "operator", false, "serve read-only tools for the cluster instead of the tools for rooms")
	return cmd
}

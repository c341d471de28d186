package nodecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// contextInfo describes a saved context without its keys.
type contextInfo struct {
	Name    string   `json:"name"`
	Cluster string   `json:"cluster"`
	App     string   `json:"app"`
	Addrs   []string `json:"addrs"`
}

func (a *app) contextListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the saved contexts",
		Long:    "List the contexts that are saved in the --home folder. The list contains no keys.",
		Example: "  edge-node context list",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			infos := []contextInfo{}
			for _, name := range home.Names(a.Home) {
				c, err := home.Load(a.Home, name)
				if err != nil {
					a.Warn(err.Error())
					continue
				}
				infos = append(infos, contextInfo{name, c.Cluster, c.App, cli.AddrsOf(c)})
			}
			if a.JSON {
				return a.PrintJSON(infos)
			}
			return cli.PrintTable(a.App, infos, "CONTEXT CLUSTER APP ADDRS", func(c contextInfo) []any {
				return []any{c.Name, c.Cluster, c.App, strings.Join(c.Addrs, ",")}
			})
		},
	}
}

func (a *app) contextDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Short: "Delete a saved context",
		Long:    "Delete a saved context, with its keys, from the --home folder. The cluster is not changed.",
		Example: "  edge-node context delete staging",
		Args:    cli.RequireArgs("NAME"),
		RunE: func(_ *cobra.Command, args []string) error {
			if !slices.Contains(home.Names(a.Home), args[0]) {
				return fmt.Errorf("context %q does not exist in %s: run edge-node context list", args[0], a.Home)
			}
			return home.Delete(a.Home, args[0])
		},
	}
}

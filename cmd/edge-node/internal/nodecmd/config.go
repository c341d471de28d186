package nodecmd

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"reflect"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) configCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "config", Short: "Validate or show a node's configuration", GroupID: cli.GroupNodes,
		Long: `Validate or show a node's configuration.

Settings come from flags, environment variables and a YAML file, in that order of
precedence. For example, $STARLING_NODE sets "node" and $STARLING_TLS_CERT sets
"tls.cert". docs/reference/config.md lists all keys.`,
		Example: "  edge-node config check node.yaml\n  edge-node config show node.yaml --json",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.configCheckCommand(), a.configShowCommand())
	return cmd
}

func (a *app) configCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check FILE", Short: "Validate a configuration file",
		Long: `Check whether a node can start with this configuration. The command does not start a
node or write any file.

It checks the keys, their values and the data folder. It also checks that the
certificate belongs to this node and is signed by the CA.

The command prints a warning if there are too few peers for the "survive" setting, or if
"wan" has no latency data for a region. Warnings do not change the exit status.`,
		Example: "  edge-node config check node.yaml && edge-node run --config node.yaml",
		Args:    cli.RequireArgs("FILE"), ValidArgsFunction: cli.CompleteFile("yaml", "yml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := loadConfig(args[0], os.Environ(), cmd.Flags())
			if err == nil {
				err = CheckNode(l.Config)
			}
			if err != nil {
				return err
			}
			for _, doubt := range configWarnings(l.Config) {
				a.Warn(doubt)
			}
			if a.JSON {
				return a.PrintJSON(struct {
					OK   bool   `json:"ok"`
					Node string `json:"node"`
				}{true, l.Config.Node})
			}
			_, err = fmt.Fprintf(a.Stdout, "%s is valid: node %s in %s\n", args[0], l.Config.Node, l.Config.Region)
			return err
		},
	}
	settingFlags(cmd.Flags())
	completeSettings(cmd)
	return cmd
}

func (a *app) configShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show [FILE]", Short: "Show each setting and its source",
		Long: `Show the value of each setting and its source: default, file, env or flag. App secrets
are omitted.`,
		Example: "  edge-node config show node.yaml\n  STARLING_LIMITS=bench edge-node config show node.yaml --json",
		Args:    cli.AtMostOne, ValidArgsFunction: cli.CompleteFile("yaml", "yml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := ""
			if len(args) == 1 {
				path = args[0]
			}
			l, err := loadConfig(path, os.Environ(), cmd.Flags())
			if err != nil {
				return err
			}
			return a.showConfig(l)
		},
	}
	settingFlags(cmd.Flags())
	completeSettings(cmd)
	return cmd
}

// shownSetting is one value in the output of config show --json.
type shownSetting struct {
	Value any    `json:"value"`
	From  string `json:"from"`
}

func (a *app) showConfig(l *loaded) error {
	values := make(map[string]shownSetting)
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	for _, s := range settings() {
		v := shownSetting{l.values.Get(s.Key), l.from[s.Key]}
		switch s.Key {
		case "apps":
			v.Value = withoutSecrets(l.Config.Apps, l.Config.Regions)
		case "proxy", "hook_proxy":
			if u, err := url.Parse(l.values.String(s.Key)); err == nil {
				v.Value = u.Redacted()
			}
		case "peers":
			v.Value = l.Config.Peers
		case "costs":
			v.Value = l.Config.Costs
		}
		values[s.Key] = v
		if !a.JSON {
			text := fmt.Sprint(v.Value)
			if s.Kind == reflect.Slice {
				list, err := json.Marshal(v.Value)
				if err != nil {
					return err
				}
				text = string(list)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\n", s.Key, v.From, text)
		}
	}
	if a.JSON {
		return a.PrintJSON(values)
	}
	return w.Flush()
}

// withoutSecrets returns the apps without their secrets. An app without homes has the regions as its homes.
func withoutSecrets(apps []starling.App, regions []string) []map[string]any {
	all := []map[string]any{}
	for _, app := range apps {
		keys := []string{}
		for _, k := range app.Keys {
			keys = append(keys, k.ID)
		}
		if len(app.Homes) == 0 {
			app.Homes = regions
		}
		all = append(all, map[string]any{"name": app.Name, "open": app.Open, "homes": app.Homes, "keys": keys})
	}
	return all
}

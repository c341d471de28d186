// Package botcmd implements the bots command.
package botcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	cmd := &cobra.Command{
		Use: "bots", Short: "Manage bots that answer with a language model", GroupID: cli.GroupMesh,
		Long: `Manage the bots of an app.

A bot is a user whose messages a language model writes. It answers in direct rooms, and
when a message mentions it in an open room or in a room that it belongs to. It works with
any server that has an OpenAI-compatible chat completions API.

The node setting hook_networks lists the private networks that bots may call.`,
		Example: "  edge-node bots put demo helper --url http://127.0.0.1:11434/v1 --model llama3.2\n  edge-node bots test demo helper",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.putCommand(), a.listCommand(), a.showCommand(), a.testCommand(), a.deleteCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return []*cobra.Command{cmd}
}

func (a *app) completeApp(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return a.CompleteFromContext(cli.AppsOf)(cmd, args, typed)
}

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the bots of an app",
		Long:    "List the bots of an app. KEY shows whether a provider key is stored.",
		Example: "  edge-node bots list demo\n  edge-node bots list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var bots []admin.BotInfo
			err := a.AsOperator(cmd.Context(), func(ctx context.Context, c *client.Client) (err error) {
				bots, err = admin.AllBots(ctx, c, args[0])
				return err
			})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(bots)
			}
			return cli.PrintTable(a.App, bots, "NAME MODEL URL KEY KNOWLEDGE TOOLS", func(b admin.BotInfo) []any {
				return []any{cell(b.Name), cell(b.Model), cell(b.URL), keyState(b.HasKey), cell(strings.Join(b.Knowledge, ",")), len(b.Tools)}
			})
		},
	}
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show APP NAME", Short: "Show the settings of a bot",
		Long: `Show the settings of a bot, including defaults, and how it divides its budget of tokens.
Keys, the values of headers and tool secrets are never shown.
The output of --json is valid input for "edge-node bots put --file".`,
		Example: "  edge-node bots show demo helper\n  edge-node bots show demo helper --json > helper.json",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			b, err := cli.CallOp(cmd.Context(), a.App, admin.ShowBot, admin.BotArgs{App: args[0], Name: args[1]})
			if err != nil {
				return err
			}
			return a.printWithBudget(cmd.Context(), args[0], b)
		},
	}
}

func (a *app) deleteCommand() *cobra.Command {
	var release bool
	cmd := &cobra.Command{
		Use: "delete APP NAME", Short: "Delete a bot",
		Long: `Delete a bot with its keys. Its messages and room memberships remain, so its name stays
reserved for bots. --release frees the name, also that of a bot that was deleted earlier.`,
		Example: "  edge-node bots delete demo helper",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			bot := admin.BotArgs{App: args[0], Name: args[1], Release: release}
			b, err := cli.CallOp(cmd.Context(), a.App, admin.DeleteBot, bot)
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(b)
			}
			_, err = fmt.Fprintf(a.Stdout, "deleted bot %s\n", cell(b.Name))
			return err
		},
	}
	cmd.Flags().BoolVar(&release, "release", false, "let a person have the bot's user ID, and with it its conversations")
	return cmd
}

// printBot prints one line for each setting. It omits optional settings that are not set.
func (a *app) printBot(b description) error {
	if a.JSON {
		return a.PrintJSON(b)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	line := func(name string, value any) {
		if text := fmt.Sprint(value); text != "" {
			fmt.Fprintf(w, "%s\t%s\n", cell(name), cell(text))
		}
	}
	line("name", b.Name)
	line("url", b.URL)
	line("model", b.Model)
	line("key", keyState(b.HasKey))
	printRequest(line, "", b.Request)
	line("system", b.System)
	line("knowledge", strings.Join(b.Knowledge, ", "))
	if f := b.Fallback; f != nil {
		line("fallback", fmt.Sprintf("%s at %s, key %s", f.Model, f.URL, keyState(f.HasKey)))
		printRequest(line, "fallback ", f.Request)
	}
	if b.Temperature != nil {
		line("temperature", *b.Temperature)
	}
	line("auto_context", b.AutoContext)
	line("context_tokens", b.ContextTokens)
	line("max_output_tokens", b.MaxOutputTokens)
	line("first_token_timeout", b.FirstTokenTimeout)
	line("silence_timeout", b.SilenceTimeout)
	line("max_hops", b.MaxHops)
	line("asker_context_only", b.AskerContextOnly)
	line("regions", strings.Join(b.Regions, ", "))
	for _, name := range slices.Sorted(maps.Keys(b.Presets)) {
		line("preset /"+name, presetText(b.Presets[name]))
	}
	for _, t := range b.Tools {
		if t.Type == admin.BotToolFunction {
			line("tool "+t.Name, t.Type)
			continue
		}
		line("tool "+t.Name, fmt.Sprintf("%s at %s, secret %s, read_only %t, idempotent %t", t.Type, t.URL, keyState(t.HasSecret), t.ReadOnly, t.Idempotent))
		line("tool "+t.Name+" new secret", t.Secret)
		line("tool "+t.Name+" allow", strings.Join(t.Allow, ", "))
	}
	printBudget(line, b.Budget)
	return w.Flush()
}

func presetText(p admin.BotPreset) string {
	var parts []string
	if p.Model != "" {
		parts = append(parts, "model "+p.Model)
	}
	if p.Temperature != nil {
		parts = append(parts, fmt.Sprint("temperature ", *p.Temperature))
	}
	if p.System != "" {
		parts = append(parts, "system: "+p.System)
	}
	return cell(strings.Join(parts, ", "))
}

// cell returns text as one printable line, or "-" if it is empty.
func cell(text string) string {
	if text == "" {
		return "-"
	}
	return cli.Printable(text)
}

func keyState(stored bool) string {
	if stored {
		return "stored"
	}
	return "none"
}

package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

func (a *app) filtersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "filters", Short: "Manage word and link filters",
		Long: `Manage the lists of words and links that an app blocks or masks.

Nodes apply filters before they deliver a message. Matching ignores case, character width
and decorative accents, but not vowel signs, tones or voicing marks. It also detects
look-alike characters, repeated or spaced letters, and digits used as letters.`,
		Example: "  edge-node apps filters list demo\n  edge-node apps filters put demo rude --words darn,heck --mask",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.filtersListCommand(), a.filtersShowCommand(), a.filtersPutCommand(), a.filtersDeleteCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return cmd
}

func (a *app) filtersListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the filters of an app",
		Long:    "List the filters of an app. For a large filter, only --json prints the entries.",
		Example: "  edge-node apps filters list demo\n  edge-node apps filters list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.filters(cmd.Context(), args[0], admin.Hooks.Query(admin.AppArgs{App: args[0]}))
		},
	}
}

func (a *app) filtersPutCommand() *cobra.Command {
	h := directory.Hook{Kind: directory.Filter}
	file := ""
	var keeper *cli.Keeper
	cmd := &cobra.Command{
		Use: "put APP NAME", Short: "Add or change a filter",
		Long: `Add a filter, or change the filter with the same name. --words and --file replace its words,
and --domains its domains. The flags that you omit keep their values.

Words match as whole words and can contain spaces. Add * before or after a word to also
match it inside other words. !WORD allows a word that another entry would match. Emoji and
symbols, as in c++, match literally. If an entry cannot work, the filter is refused.

A domain also matches its subdomains. * matches all links, and !DOMAIN allows a domain.`,
		Example: `  edge-node apps filters put demo rude --words 'darn,heck*' --mask
  edge-node apps filters put demo words --file words.txt
  edge-node apps filters put demo links --domains '*,!example.com'`,
		Args: cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			h.Name = args[1]
			if file != "" {
				more, err := textfile.Lines(file)
				if err != nil {
					return err
				}
				h.Words = append(h.Words, more...)
			}
			if err := a.keepFilter(cmd.Context(), keeper, args[0], &h); err != nil {
				return err
			}
			return a.filters(cmd.Context(), args[0], admin.PutHook.Query(admin.PutHookArgs{ID: rand.Text(), App: args[0], Hook: h}))
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&h.Words, "words", nil, "words to block, such as darn,heck")
	f.StringVar(&file, "file", "", "file with more words, one per line")
	f.StringSliceVar(&h.Domains, "domains", nil, "link domains to block, such as spam.example")
	f.BoolVar(&h.Mask, "mask", false, "replace matches with * instead of rejecting the message")
	keeper = cli.NewKeeper(cmd, "words", "domains", "mask")
	for _, flag := range []string{"words", "domains"} {
		cli.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.NoFileCompletions))
	}
	return cmd
}

func (a *app) filtersDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP NAME", Short: "Delete a filter",
		Long:    "Delete a filter. Messages that are already masked stay masked.",
		Example: "  edge-node apps filters delete demo rude",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.filters(cmd.Context(), args[0], admin.DeleteHook.Query(admin.DeleteHookArgs{ID: rand.Text(), App: args[0], Name: args[1], Filter: true}))
		},
	}
}

// filters runs a query that returns an app's hooks, and prints the filters.
func (a *app) filters(ctx context.Context, appName string, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	hooks, err := admin.Hooks.Decode(answer)
	if err != nil {
		return err
	}
	hooks = slices.DeleteFunc(hooks, func(h admin.HookInfo) bool { return h.Kind != directory.Filter })
	if !a.JSON {
		return cli.PrintTable(a.App, hooks, "NAME ACTION WORDS DOMAINS", filterRow)
	}
	for i := range hooks {
		err := hooks[i].LoadEntries(appName, func(args admin.FilterEntriesArgs) (admin.FilterPage, error) {
			return cli.CallOp(ctx, a.App, admin.FilterEntries, args)
		})
		if err != nil {
			return err
		}
	}
	return json.NewEncoder(a.Stdout).Encode(hooks)
}

func filterRow(h admin.HookInfo) []any {
	action := "reject"
	if h.Mask {
		action = "mask"
	}
	cell := func(entries []string, stored int) string {
		if stored > 0 {
			return fmt.Sprintf("(%d entries)", stored)
		}
		return cmp.Or(strings.Join(entries, ","), "(none)")
	}
	return []any{h.Name, action, cmp.Or(h.Failure, cell(h.Words, h.StoredWords)), cell(h.Domains, h.StoredDomains)}
}

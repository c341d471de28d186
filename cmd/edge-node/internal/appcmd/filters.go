package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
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

Nodes apply filters before they deliver a message. Matching ignores case, accents and
character width. It also detects look-alike characters, repeated or spaced letters, and
digits used as letters.`,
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
		Long:    "List the filters of an app.",
		Example: "  edge-node apps filters list demo\n  edge-node apps filters list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.filters(cmd.Context(), admin.Hooks.Query(admin.AppArgs{App: args[0]}))
		},
	}
}

func (a *app) filtersPutCommand() *cobra.Command {
	h := directory.Hook{Kind: directory.Filter}
	file := ""
	cmd := &cobra.Command{
		Use: "put APP NAME", Short: "Add or replace a filter",
		Long: `Add a filter, or replace the filter with the same name.

Words match as whole words and can contain spaces. Add * before or after a word to also
match it inside other words.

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
			return a.filters(cmd.Context(), admin.PutHook.Query(admin.PutHookArgs{ID: rand.Text(), App: args[0], Hook: h}))
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&h.Words, "words", nil, "words to block, such as darn,heck")
	f.StringVar(&file, "file", "", "file with more words, one per line")
	f.StringSliceVar(&h.Domains, "domains", nil, "link domains to block, such as spam.example")
	f.BoolVar(&h.Mask, "mask", false, "replace matches with * instead of rejecting the message")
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
			return a.filters(cmd.Context(), admin.DeleteHook.Query(admin.DeleteHookArgs{ID: rand.Text(), App: args[0], Name: args[1], Filter: true}))
		},
	}
}

// filters sends a query that returns an app's hooks, and prints the filters.
func (a *app) filters(ctx context.Context, q *wire.Query) error {
	return a.hooks(ctx, "NAME ACTION WORDS DOMAINS", func(h starling.HookInfo) []any {
		if h.Kind != directory.Filter {
			return nil
		}
		does := "reject"
		if h.Mask {
			does = "mask"
		}
		return []any{h.Name, does, cmp.Or(strings.Join(h.Words, ","), "(none)"), cmp.Or(strings.Join(h.Domains, ","), "(none)")}
	}, q)
}

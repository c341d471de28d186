package knowledgecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// removeBatch is how many sources one call removes.
const removeBatch = 200

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP [KB]", Short: "List knowledge bases or their documents",
		Long:    "List the knowledge bases of an app, or the documents of one knowledge base.",
		Example: "  edge-node knowledge list demo\n  edge-node knowledge list demo help --json",
		Args: func(cmd *cobra.Command, args []string) error {
			return cli.RequireArgs([]string{"APP", "KB"}[:min(max(len(args), 1), 2)]...)(cmd, args)
		},
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) == 2 {
				return a.listSources(ctx, c, admin.KnowledgeSourcesArgs{App: args[0], Base: args[1]})
			}
			bases, err := call(ctx, c, admin.KnowledgeBases, admin.AppArgs{App: args[0]})
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(bases)
			}
			return cli.PrintTable(a.App, bases, "NAME DOCUMENTS TEXT", func(b admin.KnowledgeBase) []any {
				return []any{b.Name, b.Documents, cli.FormatBytes(int64(b.Bytes))}
			})
		}),
	}
}

func (a *app) listSources(ctx context.Context, c admin.Caller, args admin.KnowledgeSourcesArgs) error {
	sources := []admin.KnowledgeSource{}
	for {
		page, err := call(ctx, c, admin.KnowledgeSources, args)
		if err != nil {
			return err
		}
		if sources = append(sources, page.Sources...); !page.More {
			break
		}
		args.After = sources[len(sources)-1].Source
	}
	if a.JSON {
		return a.PrintJSON(sources)
	}
	return cli.PrintTable(a.App, sources, "SOURCE TEXT PASSAGES ADDED", func(s admin.KnowledgeSource) []any {
		return []any{cli.Printable(s.Source), cli.FormatBytes(int64(s.Bytes)), s.Passages, time.UnixMilli(s.AddedMs).Format(time.DateTime)}
	})
}

func (a *app) removeCommand() *cobra.Command {
	all := false
	cmd := &cobra.Command{
		Use: "remove APP KB [SOURCE...]", Aliases: []string{"delete"}, Short: "Remove documents or a knowledge base",
		Long: `Remove documents by the sources that "edge-node knowledge list APP KB" shows. A folder's
name removes the documents below it. --all removes the knowledge base itself.`,
		Example: "  edge-node knowledge remove demo help faq.md docs/old\n  edge-node knowledge remove demo help --all",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) >= 2 && all == (len(args) > 2) {
				return cli.Usagef("give either the sources to remove, or --all; usage: %s", cmd.UseLine())
			}
			return atLeast("APP", "KB")(cmd, args)
		},
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			batches := [][]string{nil}
			if !all {
				batches = slices.Collect(slices.Chunk(slices.Compact(slices.Sorted(slices.Values(args[2:]))), removeBatch))
			}
			var total admin.KnowledgeRemoved
			var missing []string
			for _, sources := range batches {
				r, err := call(ctx, c, admin.RemoveKnowledge, admin.RemoveKnowledgeArgs{App: args[0], Base: args[1], Sources: sources, All: all})
				if err != nil {
					return err
				}
				for _, i := range r.Missing {
					missing = append(missing, sources[i])
				}
				total.Removed += r.Removed
			}
			var err error
			if a.JSON {
				err = a.PrintJSON(total)
			} else {
				_, err = fmt.Fprintf(a.Stdout, "%s: %d removed\n", args[1], total.Removed)
			}
			if missing != nil {
				return wire.Errorf(wire.CodeNotFound, "knowledge base %q has no document %s", args[1], strings.Trim(fmt.Sprintf("%q", missing), "[]"))
			}
			return err
		}),
	}
	cmd.Flags().BoolVar(&all, "all", false, "remove the knowledge base with all its documents")
	return cmd
}

func (a *app) searchCommand() *cobra.Command {
	limit := 0
	cmd := &cobra.Command{
		Use: "search APP KB QUERY", Short: "Search a knowledge base",
		Long: `Print the passages that match a query best, as a bot would find them. With --json, each
hit is one line with source, score and text. Without a hit, the output is empty.`,
		Example: "  edge-node knowledge search demo help 'How do refunds work?'\n  edge-node knowledge search demo help refunds --limit 3 --json",
		Args: func(cmd *cobra.Command, args []string) error {
			if limit < 1 {
				return cli.Usagef("invalid --limit %d: must be at least 1", limit)
			}
			return atLeast("APP", "KB", "QUERY")(cmd, args)
		},
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			query := strings.ToValidUTF8(strings.Join(args[2:], " "), " ")
			result, err := call(ctx, c, admin.SearchKnowledge, admin.SearchKnowledgeArgs{App: args[0], Base: args[1], Query: query, Limit: limit})
			if result.Warning != "" {
				a.Warn(cli.Printable(result.Warning))
			}
			for i := 0; i < len(result.Hits) && err == nil; i++ {
				if h := result.Hits[i]; a.JSON {
					err = a.PrintJSON(h)
				} else {
					_, err = fmt.Fprintf(a.Stdout, "%d. %s (%.2f)\n   %s\n", i+1, cli.Printable(h.Source), h.Score, cli.Printable(strings.Join(strings.Fields(h.Text), " ")))
				}
			}
			return err
		}),
	}
	cmd.Flags().IntVar(&limit, "limit", 10, "maximum number of hits, up to 100")
	return cmd
}

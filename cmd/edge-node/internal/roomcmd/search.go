package roomcmd

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// maxGapsShown limits the unreachable rooms that an error names.
const maxGapsShown = 10

func (a *app) searchCommand() *cobra.Command {
	var u cli.UserFlags
	s, nearest := client.Search{Limit: 50}, false
	cmd := &cobra.Command{
		Use: "search QUERY...", Short: "Search messages", Annotations: map[string]string{cli.DashArgs: ""},
		Long: `Search the text and the file names of messages, newest first.

With --as, the command searches that user's rooms and the app's open and live rooms.
Without it, the command searches the whole app. A message must match all parts of QUERY:

  word  "a phrase"  prefix*  -excluded
  from:USER  mentions:USER  in:ROOM    (USER can be me)
  has:link  has:file  is:pinned  is:thread  is:dm  is:mention
  before:DAY  after:DAY  on:DAY        (DAY is YYYY-MM-DD)

Symbols count if the query has them, as in C++ or #harvest. Standard error names what
the query excludes, and filters that cannot match.

If nothing matches, the output is empty and the exit status is 0. If some rooms cannot be
reached, the command prints the other hits, names those rooms and exits with status 1.`,
		Example: "  edge-node messages search deploy --as alice\n  edge-node messages search '\"release notes\" from:bob after:2025-01-31' --as alice --json\n  edge-node messages search '-from:ci fail*' --room ops",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.RequireArgs("QUERY")(cmd, args)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			s.Query, s.TimeZone, s.Linearizable = strings.Join(args, " "), cmp.Or(s.TimeZone, localZone()), !nearest
			if _, err := fulltext.Parse(s.Query, time.UTC); err != nil {
				return cli.Usagef("invalid QUERY: %v", err)
			}
			if s.Limit < 1 {
				return cli.Usagef("invalid --limit %d: must be 1 or more", s.Limit)
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			result, err := c.Search(cmd.Context(), s)
			if err = cmp.Or(a.printHits(result.Hits), err); err != nil {
				return err
			}
			a.explainSearch(result)
			if result.Cursor != "" {
				fmt.Fprintf(a.Stderr, "edge-node: there may be more results: use %s\n",
					shellcmd.Format("--cursor %s", result.Cursor))
			}
			if result.RoomsLimited {
				a.Warn("there are more rooms than one search covers: name the others with in: or --room")
			}
			stale := func(gap client.SearchGap) bool { return gap.Code == wire.CodeStale }
			if slices.ContainsFunc(result.Unreachable, stale) {
				a.Warn("a region or a site is offline, so its recent changes may be missing")
				result.Unreachable, result.MoreUnreachable = slices.DeleteFunc(result.Unreachable, stale), 0 // a page lists stale gaps last
			}
			return gapsError(result)
		},
	}
	u.AddActorFlags(a.App, cmd)
	f := cmd.Flags()
	f.StringVar(&s.Room, "room", "", "search only this room")
	f.IntVar(&s.Limit, "limit", s.Limit, "maximum number of messages")
	f.StringVar(&s.Cursor, "cursor", "", "continue the same search from this cursor")
	f.StringVar(&s.TimeZone, "time-zone", "", "time zone of the query's days, such as Europe/Berlin or +02:00 (default: this machine's)")
	f.BoolVar(&nearest, "nearest", false, "search the nearest replicas, which may lag, instead of the leaders")
	return cmd
}

// explainSearch reports what a query has excluded, and its parts that cannot match.
func (a *app) explainSearch(result client.SearchResult) {
	if len(result.Excluded) > 0 {
		fmt.Fprintf(a.Stderr, "edge-node: excluded: %s (to search for a minus, use double quotes inside the query)\n", cli.Printable(strings.Join(result.Excluded, ", ")))
	}
	for _, w := range result.Warnings {
		a.Warn(cli.Printable(w.Filter + ": " + w.Message))
	}
}

// localZone returns the name of this machine's time zone, or its current offset if the name is unknown.
func localZone() string {
	name, set := os.LookupEnv("TZ")
	if !set {
		name, _ = os.Readlink("/etc/localtime")
	}
	if _, after, found := strings.Cut(name, "zoneinfo/"); found {
		name = after
	}
	if _, err := time.LoadLocation(name); err == nil && name != "" && name != "Local" {
		return name
	}
	return time.Now().Format("-07:00")
}

// exportedHit is the JSON form of a hit.
type exportedHit struct {
	cli.ExportedEvent
	Highlights []exportedHighlight `json:"highlights,omitempty"`
	Truncated  bool                `json:"truncated,omitempty"`
}

// exportedHighlight is the JSON form of a highlight. Only that of an attachment has an index.
type exportedHighlight struct {
	Field string `json:"field"`
	Index *int   `json:"index,omitempty"`
	Start int    `json:"start"`
	End   int    `json:"end"`
}

func exportHighlights(highlights []client.Highlight) (exported []exportedHighlight) {
	for _, h := range highlights {
		e := exportedHighlight{Field: h.Field, Start: h.Start, End: h.End}
		switch h.Field {
		case "content":
			e.Field = "text" // its key in cli.ExportedEvent
		case "attachment":
			e.Index = &h.Index
		}
		exported = append(exported, e)
	}
	return exported
}

func (a *app) printHits(hits []client.SearchHit) error {
	out := bufio.NewWriter(a.Stdout)
	for _, hit := range hits {
		if err := a.printHit(out, hit); err != nil {
			return err
		}
	}
	return out.Flush()
}

func (a *app) printHit(w io.Writer, hit client.SearchHit) error {
	if a.JSON {
		return cli.WriteJSONLine(w, exportedHit{cli.ExportEvent(hit.Event), exportHighlights(hit.Highlights), hit.Truncated})
	}
	_, err := fmt.Fprintf(w, "%s  %s %d  %s\n", hit.Time.Local().Format("2006-01-02 15:04"), cli.Printable(hit.Room), hit.Seq, cli.EventLine(hit.Event))
	return err
}

// gapsError returns an error that names what a search could not reach, or nil.
func gapsError(result client.SearchResult) error {
	var names []string
	for _, gap := range result.Unreachable[:min(len(result.Unreachable), maxGapsShown)] {
		if gap.Room == "" {
			names = append(names, fmt.Sprintf("the rooms of group %d (%s)", gap.Group, gap.Code))
		} else {
			names = append(names, fmt.Sprintf("room %q (%s)", gap.Room, gap.Code))
		}
	}
	if more := len(result.Unreachable) - len(names) + result.MoreUnreachable; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the results are incomplete: cannot search %s", strings.Join(names, ", "))
}

package datacmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

const importLong = `Import message history from another chat system, with the original authors and
timestamps. Imported messages do not trigger webhooks or count as unread.

FILE can be a Slack or Mattermost export: the ZIP archive, its unpacked folder, or
Mattermost's JSONL file. Private channels and conversations stay private. Choose the user
IDs with --user-id or --users, and check with --dry-run who will be able to read what.
--download also fetches Slack's files and avatars. A later export, with the same flags,
updates the rooms, and keeps what users have changed or deleted there since. Messages
that it lacks stay: --dry-run lists them, and --delete-missing deletes them.
--invite then mails an invitation to each active member who has never signed in, and lists
whom it skipped and why. Repeat the command to retry failed mails.

Any other FILE has one JSON event per line, or a JSON array. It can be compressed with
gzip, and "-" means standard input. The events of each room must be in time order. You
can import the output of "edge-node export --json", or a file like this:

  {"room":"team","kind":"create","access":"group","user":"ann","ts":1101000000000,"client_msg_id":"r1"}
  {"room":"team","kind":"join","user":"bob","ts":1101000000100,"client_msg_id":"j1"}
  {"room":"team","user":"ann","text":"hi","ts":1101000060000,"client_msg_id":"m1","seq":7}
  {"room":"team","user":"bob","text":"yes?","ts":1101000061000,"client_msg_id":"m2","seq":8,"detail":{"reply_to":7}}

"ts" is a Unix time in seconds, milliseconds, microseconds or nanoseconds, or an RFC 3339
date. "kind" defaults to "message". An event needs "seq" only if a later event refers to
it; any string or number that is unique in the room works. Convert the exports of
other systems, such as Telegram or Discord, to this format: see docs/guide/migration.md.
A room that does not exist needs "access" on its first line, unless it is a direct
conversation.

The command validates all lines before it sends any, and warns of unknown keys. Use
--dry-run to see the warnings first, because an import cannot be corrected afterwards.
Events are deduplicated by user and client_msg_id, so you can safely repeat an
interrupted import.

Import such a file before users send messages to its rooms, because a room rejects
events that are older than its latest event. If a room rejects a line, the room's later
lines are skipped, except for up to --window lines already in flight. Other rooms
continue, and the exit status is 1.`

// importOptions are the flags of import.
type importOptions struct {
	cli.UserFlags
	window int
	zone   string
	dryRun bool
	export exportFlags
}

func (a *app) importCommand() *cobra.Command {
	var o importOptions
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Import message history from another chat system", GroupID: cli.GroupChat, Long: importLong,
		Example:           "  edge-node import slack.zip --user-id email --dry-run\n  edge-node import history.jsonl.gz --app demo\n  edge-node import team.jsonl --dry-run\n  ./convert.sh | edge-node import - --json",
		Args:              cli.RequireArgs("FILE"),
		ValidArgsFunction: cli.CompleteFile("jsonl", "json", "gz", "zip"),
		RunE:              func(cmd *cobra.Command, args []string) error { return a.importFile(cmd.Context(), &o, args[0]) },
	}
	o.AddFlags(a.App, cmd)
	o.export.add(cmd)
	cmd.Flags().IntVar(&o.window, "window", 1024, "maximum unacknowledged events")
	cmd.Flags().StringVar(&o.zone, "time-zone", "", "time zone of dates that have no UTC offset, such as UTC or Europe/Berlin")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "validate the file and send nothing")
	cli.Must(cmd.RegisterFlagCompletionFunc("time-zone", cobra.NoFileCompletions))
	return cmd
}

func (a *app) importFile(ctx context.Context, o *importOptions, path string) (err error) {
	if o.window < 1 || o.window > cli.MaxWindow {
		return cli.Usagef("invalid --window %d: must be between 1 and %d", o.window, cli.MaxWindow)
	}
	if by := o.export.userID; by != "" && !slices.Contains(userIDSources, by) {
		return cli.Usagef("invalid --user-id %q: must be username, email or id", by)
	}
	var opts importer.Options
	if o.zone != "" {
		if opts.Zone, err = time.LoadLocation(o.zone); err != nil {
			return cli.Usagef("invalid --time-zone %q: must be UTC or a zone that this machine knows, such as Europe/Berlin", o.zone)
		}
	}
	mesh, with, err := a.UserConnection(ctx, &o.UserFlags, edge.Claims{User: cli.ServerUser, ActAs: "*"})
	if err != nil {
		return err
	}
	with.InFlight = o.window
	var c *client.Client
	connect := func() (_ *client.Client, err error) { // as late as possible, so that an invalid file needs no running cluster
		if c == nil {
			c, err = a.Dial(ctx, mesh, with)
		}
		return c, err
	}
	defer func() {
		if c != nil {
			c.Close()
		}
	}()
	src, export, err := a.openImport(ctx, path)
	if err != nil {
		return fmt.Errorf("nothing was imported: %w", err)
	}
	if src != nil {
		defer src.Close()
	}
	opts.App, opts.Now = o.AppOf(mesh), time.Now()
	opts.RoomExists = func(room string) (bool, error) {
		if _, err := connect(); err != nil {
			return false, err
		}
		ctx, cancel := context.WithTimeout(ctx, importer.LookupTimeout)
		defer cancel()
		_, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: room})
		return wire.Code(err) != wire.CodeNotFound, nil // after another error, the room itself decides
	}
	if export != nil {
		return a.importExport(ctx, o, export, opts, connect)
	}
	if o.export != (exportFlags{}) {
		return cli.Usagef("--users, --user-id, --room-prefix, --delete-missing, --invite, --download, --skip-failed-downloads, --public-teams and --private need a complete Slack or Mattermost export, but %s is not one", path)
	}
	return a.importEvents(ctx, o, src, opts, connect)
}

func (a *app) importEvents(ctx context.Context, o *importOptions, src *importer.Source, opts importer.Options, connect func() (*client.Client, error)) error {
	summary, err := a.validateImport(ctx, src, opts)
	if err != nil {
		return fmt.Errorf("nothing was imported: %w", err)
	}
	if summary.NeedsCheck() {
		warning, err := checkCluster(ctx, o.dryRun, connect, func(c *client.Client) error {
			var checked atomic.Value
			checked.Store(0.0)
			defer a.ShowProgress("import", func() (string, float64) { return "checking rooms", checked.Load().(float64) })()
			return summary.CheckRooms(ctx, c, func(share float64) { checked.Store(share) })
		})
		if err != nil {
			return err
		}
		if warning != "" {
			summary.Warnings = append(summary.Warnings, warning)
			a.Warn(cli.Printable(warning))
		}
	}
	switch {
	case o.dryRun && a.JSON:
		return a.PrintJSON(summary)
	case o.dryRun:
		return a.printValid(summary)
	}
	c, err := connect()
	if err != nil {
		return err
	}
	return a.sendImport(ctx, c, src, opts)
}

func (a *app) printValid(summary importer.Summary) error {
	_, err := fmt.Fprintf(a.Stdout, "valid: %s in %s\n", cli.Plural(summary.Events, "event"), cli.Plural(summary.Rooms, "room"))
	return err
}

// validateImport validates a file, and prints its warnings or its invalid lines.
func (a *app) validateImport(ctx context.Context, src *importer.Source, opts importer.Options) (importer.Summary, error) {
	stop := a.ShowProgress("import", func() (string, float64) { return "validating", src.Progress() })
	summary, err := importer.Validate(ctx, src, opts)
	stop()
	for _, warning := range summary.Warnings {
		a.Warn(cli.Printable(warning))
	}
	invalid, ok := errors.AsType[*importer.InvalidError](err)
	if !ok {
		return summary, err
	}
	if len(invalid.Problems) == 1 {
		return summary, errors.New(cli.Printable(err.Error()))
	}
	for _, problem := range invalid.Problems {
		fmt.Fprintln(a.Stderr, cli.Printable(problem.Error()))
	}
	if invalid.Truncated {
		return summary, fmt.Errorf("validation stopped after %d invalid lines", len(invalid.Problems))
	}
	return summary, fmt.Errorf("%d lines are invalid", len(invalid.Problems))
}

// sendImport sends a validated file and prints the result.
func (a *app) sendImport(ctx context.Context, c *client.Client, src *importer.Source, opts importer.Options) error {
	sender, start := importer.NewSender(c), time.Now()
	stop := a.ShowProgress("import", func() (string, float64) {
		result := sender.Result()
		n := result.Events + result.Present
		return fmt.Sprintf("%d events, %.0f/s", n, float64(n)/time.Since(start).Seconds()), src.Progress()
	})
	err := sender.Run(ctx, src, opts)
	stop()
	return a.reportImport(sender.Result(), err)
}

// reportImport prints the result of an import that ended with err.
func (a *app) reportImport(result importer.Result, err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("import interrupted after %s; run the same command again to resume", cli.Plural(result.Events+result.Present, "event"))
	case err != nil:
		return fmt.Errorf("%w (run the same command again to resume)", err)
	}
	if a.JSON {
		err = a.PrintJSON(result)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "imported: %s in %s\n", cli.Plural(result.Events, "event"), cli.Plural(result.Rooms, "room"))
		if result.Present > 0 {
			fmt.Fprintf(a.Stdout, "already present: %s\n", cli.Plural(result.Present, "event"))
		}
		for _, f := range result.Failed {
			if f.Line > 0 {
				fmt.Fprintf(a.Stdout, "line %d, ", f.Line)
			}
			fmt.Fprintf(a.Stdout, "room %s: %s\n", cli.Printable(f.Room), f.Why)
		}
	}
	if err == nil && result.Failures > 0 {
		err = errors.New(cli.PluralIs(result.Failures, "room") + " not fully imported")
	}
	return err
}

package appcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/shellcmd"
)

func (a *app) usersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "users", Short: "Manage users' profiles, block lists and data", GroupID: cli.GroupMesh,
		Long:    "Set and find users' profiles, block or suspend users, export a user's data, or erase a user from an app.",
		Example: "  edge-node users set bob --name 'Bob Smith'\n  edge-node users export bob --app demo --json\n  edge-node users erase bob --app demo --yes",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.blockCommands()...)
	cmd.AddCommand(a.devicesCommand())
	cmd.AddCommand(a.suspensionCommands()...)
	cmd.AddCommand(a.usersListCommand(), a.usersShowCommand(), a.usersSetCommand(), a.usersHomeCommand(), a.usersImportCommand(), a.exportUserCommand(), a.eraser(eraser{
		use: "erase USER", arg: "USER", short: "Erase a user and the user's messages",
		long: `Erase a user from all rooms of an app and purge the data from all disks. Another member
becomes the owner of each room that the user owns. The user's sessions end, and their
tokens are revoked.

Erased: the user's messages and forwarded copies of them; edits, reactions and member
metadata; the profile, block list, push devices and inbox; titles and other
descriptive settings that the user set; previews in other inboxes; bots' and functions' answers to
the user; and reports by or about the user. The user's files are deleted too.
Caches keep them for up to an hour.

Kept: a placeholder for each message, with the user ID, client_msg_id, mentions and a
hash of the text (salted from feature level 3, so that it cannot confirm a guess); the
names of rooms and settings; the outcomes of other users' reports that the user closed;
bans by or of the user; a suspension, and audit log entries without a reason;
text or files that other users or bots put into their own
messages; and the state of functions, their logs for an hour and the results of calls
for a day. The guide "Deletion and erasure" has the full list.

The app records the erasure, so restoring an older backup does not restore the user's
messages. Importing an older export does restore them.`,
		example: "  edge-node users erase bob --app demo --yes",
		what:    "all messages of %s",
		run: func(ctx context.Context, m erase.Mesh, app, user string) (erase.Report, error) {
			return erase.User(ctx, m, app, user)
		},
	}))
	return cmd
}

// eraser describes a command that permanently erases data.
type eraser struct {
	use, arg, short, long, example, what string
	run                                  func(ctx context.Context, m erase.Mesh, app, what string) (erase.Report, error)
}

func (a *app) eraser(x eraser) *cobra.Command {
	var app string
	var yes bool
	within := 2 * time.Minute
	cmd := &cobra.Command{
		Use: x.use, Short: x.short, Example: x.example, Args: cli.RequireArgs(x.arg),
		Long: x.long + `

You cannot undo this command. The output lists rooms that were kept because of the
"hold" setting. It also lists offline nodes; they purge their disks when they return. If
a group does not respond, the command exits with status 1. After a failure or
interruption, run the command again, unless it says that the cluster continues.

Existing backups, and later backups that build on them, still contain the data (see
"edge-node backup list"). Run "edge-node backup create --full --keep 1" when the other
backups are a day old: younger objects stay in the archive until it is pruned again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !yes {
				return cli.Usagef("this permanently deletes "+x.what+"; pass --yes to confirm", args[0])
			}
			mesh, err := a.LoadContext()
			if err != nil {
				return err
			}
			c, err := a.DialOperator(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), within)
			defer cancel()
			if app == "" && x.arg == "USER" {
				app = mesh.App
			}
			var ended *cli.AccessReport
			if x.arg == "USER" {
				ended = a.BeforeEnding(ctx, accessend.Erasure, app)
			}
			report, err := x.run(ctx, c, app, args[0])
			if ended != nil && (err == nil || report.Noted > 0) {
				ended.Print(cmd.Context())
				ended.PrintOwners(report.Owners)
			}
			if err != nil && report.Ranges+report.Rooms+len(report.Unreached)+len(report.Held)+len(report.Waiting) == 0 {
				return err
			}
			return errors.Join(a.printErased(&report, err != nil, app, args[0]), err)
		},
	}
	f := cmd.Flags()
	if x.arg == "USER" {
		f.StringVar(&app, "app", "", "app of the user (default: the context's app)")
		cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	}
	f.BoolVar(&yes, "yes", false, "confirm the deletion")
	f.DurationVar(&within, "within", within, "how long to wait for all nodes to purge their disks")
	return cmd
}

func (a *app) printErased(r *erase.Report, failed bool, app, what string) error {
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(r)
	}
	if app == "" {
		a.printDeletedApp(r)
	} else {
		a.printErasedUser(r, failed, app, what)
	}
	return nil
}

// printErasedUser says what is purged and what remains. failed means that the erasure returned an error.
func (a *app) printErasedUser(r *erase.Report, failed bool, app, user string) {
	for _, room := range r.Held {
		fmt.Fprintf(a.Stdout, "kept because of the hold setting: room %s\n", cli.Printable(room))
	}
	for _, room := range r.Untitled {
		fmt.Fprintf(a.Stdout, "room %s has lost the title that the user had set; run: %s\n", cli.Printable(room),
			shellcmd.Format("edge-node rooms set --app %s %s title TITLE", app, room))
	}
	for _, room := range r.Leaving {
		fmt.Fprintf(a.Stdout, "not purged yet: the deleted room %s, until inboxes and webhooks have its events; new backups contain it\n", cli.Printable(room))
	}
	if r.Active {
		fmt.Fprintln(a.Stdout, "not purged yet: content of the user was still arriving")
	}
	a.printUnpurged(&r.Left)
	if !failed && r.Ranges+r.Rooms+len(r.Held)+len(r.Leaving) == 0 {
		fmt.Fprintf(a.Stdout, "no messages from %s found in app %s; unless this is a repetition, check --app\n", cli.Printable(user), cli.Printable(app))
	}
	switch {
	case r.Continues:
		fmt.Fprintln(a.Stdout, `the erasure is not complete; the cluster continues, and "edge-node doctor" lists it`)
	case failed || r.Active || len(r.Leaving)+len(r.Waiting) > 0:
		fmt.Fprintln(a.Stdout, "the purge is not complete; run the command again to continue and to check on it")
	case len(r.Outdated) > 0:
		fmt.Fprintln(a.Stdout, "the user's data is deleted and purged from all current replicas")
	case len(r.Held) > 0:
		fmt.Fprintln(a.Stdout, "the user's profile, inbox and all other messages are deleted and purged from all disks")
	default:
		fmt.Fprintln(a.Stdout, "the user's profile, inbox and messages are deleted and purged from all disks")
	}
	fmt.Fprintln(a.Stdout, "caches keep attachments for up to an hour; offline nodes and earlier releases delete them later")
	if r.Ranges > 0 {
		fmt.Fprintln(a.Stdout, `placeholders, quotations and what functions have stored remain: see "edge-node users erase --help"`)
	}
	if r.Noted > 0 {
		fmt.Fprintf(a.Stdout, "backups started before %s, and backups that build on them, contain the data until you delete them\n", time.UnixMilli(r.Noted).UTC().Format(time.RFC3339))
	}
}

// printUnpurged lists the disks that have not been purged yet.
func (a *app) printUnpurged(left *erase.Left) {
	for _, w := range left.Waiting {
		what := fmt.Sprint("group ", w.Group)
		if w.Group == 0 {
			what = "former replicas and local records"
		}
		fmt.Fprintf(a.Stdout, "not purged yet: node %s, %s\n", w.Node, what)
	}
	if len(left.Waiting) > 0 {
		fmt.Fprintln(a.Stdout, "an offline node purges its disk when it is back; the others wait a minute for it")
	}
	for _, node := range left.Outdated {
		fmt.Fprintf(a.Stdout, "not confirmed: node %s purges its former replicas once it is upgraded\n", node)
	}
	for _, node := range left.Revoked {
		fmt.Fprintf(a.Stdout, "node %s is revoked and purges nothing: wipe its disk if it still exists\n", node)
	}
}

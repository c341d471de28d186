package appcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/erase"
)

func (a *app) usersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "users", Short: "Export or remove what is known of a user", GroupID: cli.GroupMesh,
		Long:    "Export what an app knows of a user, or remove them and what they have said, everywhere.",
		Example: "  edge-node users export bob --app demo --json\n  edge-node users erase bob --app demo --yes",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.exportUserCommand(), a.eraser(eraser{
		use: "erase USER", arg: "USER", short: "Remove a user from all rooms, and all that they have said",
		long: `Have a user leave all rooms of an app; one that they own gets another member for its owner.
End their sessions first, or their devices may come back. Remove all that
they have said there: messages with their edits, reactions, titles and other settings that are no
rules, what is shown of these in the inboxes of others, reports that they made or that are about
them, the user's own inbox, and then from the disks of all nodes. Their files follow within a
quarter of an hour, and within an hour more from caches.

What stays: the places of their messages, with their name, the client_msg_id, who was mentioned
and a hash of the text; the names of rooms and settings; the outcome of others' reports that were
closed in their name; and what others have made their own, a quotation or a file that they have
sent on. Exports are files of yours: to import an older one brings back what it has.

The app remembers who was erased, so that an older backup does not bring it back: who restores
one leaves out what they had said until then.`,
		example: "  edge-node users erase bob --app demo --yes",
		what:    "all that %s has said",
		run: func(ctx context.Context, m erase.Mesh, app, user string) (erase.Report, error) {
			return erase.User(ctx, m, app, user)
		},
	}))
	return cmd
}

func (a *app) appsDeleteCommand() *cobra.Command {
	var evenHeld bool
	cmd := a.eraser(eraser{
		use: "delete APP", arg: "APP", short: "Delete an app with all of its rooms",
		long: `Delete an app: its tokens are good for nothing any more, all of its rooms, inboxes and
messages are removed, and then the disks of all nodes are scrubbed of them. While a room of
it is under hold, by its setting of that name, that is refused unless you say --even-held.`,
		example: "  edge-node apps delete demo --yes",
		what:    "the app %s with all that it has",
		run: func(ctx context.Context, m erase.Mesh, _, app string) (erase.Report, error) {
			if evenHeld {
				return erase.App(ctx, m, app, "even-held")
			}
			return erase.App(ctx, m, app)
		},
	})
	cmd.Flags().BoolVar(&evenHeld, "even-held", false, "delete it though a room has to keep all that was said")
	return cmd
}

// eraser is a command that removes something for good.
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

Nodes that are away do it once they are back; who they are is said at the end, as are rooms that
keep everything by their setting hold. Groups that do not answer are named, and make the exit
status 1: the same command goes on with them, as it does after an interruption.

Backups are files of yours, and still have what was removed: those from before, and later ones that
build on them, as edge-node backup list shows. Make a full one (edge-node backup create --full), and delete the others. There is no
way back from here.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !yes {
				return cli.Usagef("this removes "+x.what+", for good. Say --yes if you mean it", args[0])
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
			report, err := x.run(ctx, c, app, args[0])
			if err != nil && report.Ranges+report.Rooms+len(report.Unreached)+len(report.Held)+len(report.Waiting) == 0 {
				return err
			}
			return errors.Join(a.printErased(&report, app, args[0]), err)
		},
	}
	f := cmd.Flags()
	if x.arg == "USER" {
		f.StringVar(&app, "app", "", "app (tenant) of the user (default: that of the context)")
		cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	}
	f.BoolVar(&yes, "yes", false, "do it")
	f.DurationVar(&within, "within", within, "how long to wait for the disks of all nodes")
	return cmd
}

func (a *app) printErased(r *erase.Report, app, what string) error {
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(r)
	}
	for _, room := range r.Held {
		fmt.Fprintf(a.Stdout, "kept by its setting hold: room %s\n", cli.Printable(room))
	}
	for _, room := range r.Leaving {
		fmt.Fprintf(a.Stdout, "room %s was deleted before: all that was said there goes by itself, once everyone has heard that\n", cli.Printable(room))
	}
	a.printLeft(&r.Left)
	switch {
	case app != "" && r.Ranges+r.Rooms+len(r.Held)+len(r.Leaving)+len(r.Unreached) == 0:
		fmt.Fprintf(a.Stdout, "nothing that %s has said was found in app %s: is it the right --app?\n", cli.Printable(what), cli.Printable(app))
	case len(r.Held)+len(r.Waiting)+len(r.Unreached)+len(r.Shown) == 0:
		fmt.Fprintln(a.Stdout, "removed, also from all disks")
	case len(r.Waiting)+len(r.Unreached)+len(r.Shown) == 0:
		fmt.Fprintln(a.Stdout, "all else is removed, also from all disks")
	}
	if app != "" && r.Ranges > 0 {
		fmt.Fprintln(a.Stdout, "files that were attached follow within a quarter of an hour, and within an hour more from caches")
	}
	if r.Noted > 0 {
		fmt.Fprintf(a.Stdout, "backups that were begun before %s still have it, and so have those that build on them, until you delete them\n", time.UnixMilli(r.Noted).UTC().Format(time.RFC3339))
	}
	return nil
}

// printLeft says which disks are not done yet.
func (a *app) printLeft(left *erase.Left) {
	for _, w := range left.Waiting {
		fmt.Fprintf(a.Stdout, "not done yet: the disk of %s, group %d; it is as soon as the node is back\n", w.Node, w.Group)
	}
}

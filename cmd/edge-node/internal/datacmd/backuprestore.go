package datacmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

func (a *app) backupRestoreCommand() *cobra.Command {
	var f archiveFlags
	var o backup.RestoreOptions
	at, homes := "", ""
	cmd := &cobra.Command{
		Use: "restore", Short: "Put the rooms of a backup into the mesh",
		Long: `Put the rooms of a backup into the mesh of the context, and apps that it lacks. They go on
with their seqs, ids and members, in another epoch, by which clients know that they may
have seen more.

Nothing is overwritten. A room that is there with another history stays as it is, is
named, and makes the exit status 1; the others are restored. One that was restored before
counts as there: so a restore that was interrupted is finished by another one. Of a damaged
backup the rooms that are whole are restored.

What a user had said who was erased later (edge-node users erase) does not come back: the mesh
knows of it, or a later backup in the archive.

If an app is there already without a rule that kept rooms in some regions, nothing is
restored: make the groups and the rule first, or say --anywhere.

The newest backup is taken that has all apps, or the one of --app. --at names another one,
or a moment such as 2026-01-31T12:00:00Z: then the first backup after it is taken, without
what was said later.`,
		Example: `  edge-node backup restore --from backups
  edge-node backup restore --from s3://bucket/starling --key backup.key --app demo
  edge-node backup restore --from backups --at 2026-01-31T12:00:00Z`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			archive, m, err := f.findAt(cmd.Context(), at, &o)
			if err != nil {
				return err
			}
			mesh, err := a.backupMesh(cmd.Context())
			if err != nil {
				return err
			}
			defer mesh.Close()
			mesh.homes = homes
			tell, stop := a.tellBackup("restore", m)
			o.Progress = tell
			done, err := archive.Restore(cmd.Context(), mesh, m, o)
			stop()
			switch keyed := withKey(err); {
			case keyed != err:
				return keyed
			case errors.Is(err, backup.ErrUnbound):
				return fmt.Errorf("%w: make it first (edge-node groups add, edge-node apps rules put), or say --anywhere", err)
			case err != nil:
				return fmt.Errorf("%w (the same command goes on from here)", err)
			}
			return a.showRestored(m, done)
		},
	}
	f.flags(cmd, "from", "ARCHIVE to restore from")
	cmd.Flags().StringVar(&at, "at", "", "name of a backup, or a moment such as 2026-01-31T12:00:00Z (default: the newest backup)")
	cmd.Flags().StringVar(&o.App, "app", "", "restore this app alone")
	cmd.Flags().BoolVar(&o.Anywhere, "anywhere", false, "restore rooms that rules kept in some regions without these rules")
	cmd.Flags().StringVar(&homes, "homes", "", "regions for apps whose own are not in this mesh, such as fra,iad")
	cli.Must(cmd.RegisterFlagCompletionFunc("homes", a.CompleteFromContext((*home.Context).Regions)))
	return cmd
}

// findAt finds the backup that --at means. For a moment that is the first one which began
// after it, and o says what to leave out of that.
func (f *archiveFlags) findAt(ctx context.Context, at string, o *backup.RestoreOptions) (*backup.Archive, *backup.Manifest, error) {
	good := func(m *backup.Manifest) bool { return m.App == "" || m.App == o.App }
	moment, err := time.Parse(time.RFC3339, at)
	if err != nil {
		return f.find(ctx, at, good)
	}
	archive, err := f.open()
	if err != nil {
		return nil, nil, err
	}
	all, _, err := archive.List(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range all {
		if !m.Began.Before(moment) && good(m) {
			o.Until = moment
			return archive, m, nil
		}
	}
	return nil, nil, fmt.Errorf("no backup in %s was begun after %s: name one that edge-node backup list shows", f.at, at)
}

func (a *app) showRestored(m *backup.Manifest, done *backup.Restored) error {
	if a.JSON {
		if err := a.PrintJSON(done); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(a.Stdout, "restored from backup %s: %s, %s\n", m.Name, cli.Plural(done.Rooms, "room"), cli.Plural(int(done.Events), "event"))
		if done.Present > 0 {
			fmt.Fprintf(a.Stdout, "there already, and left as they are: %s\n", cli.Plural(done.Present, "room"))
		}
		for _, x := range done.Unknown {
			fmt.Fprintf(a.Stdout, "users who were erased later may be back: %s\n", x)
		}
		for _, x := range done.Failed {
			fmt.Fprintf(a.Stdout, "not restored: %s of %s: %s\n", cli.Printable(x.Room), cli.Printable(x.App), x.Why)
		}
	}
	if done.Failures > 0 {
		return errors.New(cli.PluralIs(done.Failures, "room") + " not restored")
	}
	if len(done.Unknown) > 0 {
		return errors.New("not all later backups could be read: erase again who was erased since then (edge-node users erase)")
	}
	return nil
}

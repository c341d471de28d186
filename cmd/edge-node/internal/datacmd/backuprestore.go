package datacmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/internal/shellcmd"
)

const restoreLong = `Restore the apps, rooms and files of a backup into the cluster. Rooms keep their sequence
numbers, message IDs and members. Each room gets a new epoch, which tells clients that
newer messages may be gone.

By default, the command uses the newest backup that contains all apps. With --app, it
uses the newest backup that contains that app. --at selects a backup by name or by time.
With a time, the command uses the first backup after that time and skips later messages.

A missing app is created. An app that has no rooms and is unchanged since setup takes the
backup's identity, keys and settings, and its own key stays valid. Any other app keeps
its keys and settings; --merge-settings adds those that it lacks, except retention.

A restore never overwrites data. It lists the settings and rooms that it leaves out,
restores the rest and exits with status 1. --dry-run shows that list first. If the backup
is damaged, the command restores the intact rooms.

Bots, functions, scheduled messages and retention wait until the restore is complete.
If it is interrupted, run it again, or give it up with "edge-node backup abandon-restore".

If an app that is new to the cluster would push, mail or call out, the restore needs --live
or --rehearse. Pass --live if this cluster replaces the original, and --rehearse while the
original is in use. A rehearsal has no outgoing effects until "edge-node backup end-rehearsal":
it sends no push and no scheduled message, calls no hook, runs no bot, and changes no bucket.

Deleted keys, and the messages and files of erased users, are not restored if the cluster
or a later backup records their deletion. What a legal hold has kept is restored, and a
room that has a hold in the newest backup gets it, whichever backup or time you restore.
Deleted rooms are left out and listed; --undelete restores one into a cluster that never
had it, and fails in any other.

A restore signs the restored users' devices out, because no backup can know of later
sign-outs. --keep-sign-ins keeps the devices that no backup knows to be signed out.

A backup can contain rules that restrict an app's rooms to certain regions. If the app
would lack these rules, nothing is restored. Create the groups and the rules first, or
pass --anywhere.`

const keepSignInsHelp = "keep devices signed in; this undoes the sign-outs after the newest backup"

func (a *app) backupRestoreCommand() *cobra.Command {
	var f archiveFlags
	var o backup.RestoreOptions
	var undelete []string
	at, live := "", false
	cmd := &cobra.Command{
		Use: "restore", Short: "Restore apps, rooms and files from a backup",
		Long: restoreLong,
		Example: `  edge-node backup restore --from backups --live
  edge-node backup restore --from s3://bucket/starling --key backup.key --app demo --live
  edge-node backup restore --from backups --rehearse --context spare
  edge-node backup restore --from backups --at 2026-01-31T12:00:00Z --live`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := chooseEffects(&o, live); err != nil {
				return err
			}
			o.Undelete = strings.Join(undelete, "\n")
			archive, m, err := f.findAt(cmd.Context(), at, &o)
			if err != nil {
				return err
			}
			done, err := a.restore(cmd.Context(), archive, m, o)
			if err == nil && a.JSON {
				err = a.PrintJSON(done)
			}
			if err != nil {
				return err
			}
			return a.reportRestore(m, o, done)
		},
	}
	f.flags(cmd, "from", "archive to restore from: a folder or s3://BUCKET/PREFIX")
	cmd.Flags().StringVar(&at, "at", "", "backup name, or a time such as 2026-01-31T12:00:00Z (default: the newest backup)")
	cmd.Flags().StringVar(&o.App, "app", "", "restore only this app")
	cmd.Flags().StringArrayVar(&undelete, "undelete", nil, "restore this room although it was deleted after the backup; can be repeated")
	cli.Must(cmd.RegisterFlagCompletionFunc("undelete", cobra.NoFileCompletions))
	cmd.Flags().BoolVar(&o.Rehearse, "rehearse", false, rehearseHelp)
	cmd.Flags().BoolVar(&live, "live", false, liveHelp)
	cmd.Flags().BoolVar(&o.NoFiles, "no-files", false, "leave out attachments; a later restore can add them")
	cmd.Flags().BoolVar(&o.Anywhere, "anywhere", false, "restore region-restricted rooms even if their placement rules are missing")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "change nothing, and list the settings and rooms that would not be restored")
	cmd.Flags().BoolVar(&o.MergeSettings, "merge-settings", false, "add to an existing app the keys and settings that only the backup has")
	cmd.Flags().BoolVar(&o.IntoNewApp, "into-new-app", false, "restore a deleted app's rooms into the new app that has its name")
	cmd.Flags().BoolVar(&o.KeepSignIns, "keep-sign-ins", false, keepSignInsHelp)
	cmd.Flags().StringVar(&o.Homes, "homes", "", "home regions for apps whose original regions are not in this cluster, such as fra,iad")
	cli.Must(cmd.RegisterFlagCompletionFunc("homes", a.CompleteFromContext((*home.Context).Regions)))
	return cmd
}

// restore runs a restore with a progress report. An error means that it stopped early.
func (a *app) restore(ctx context.Context, archive *backup.Archive, m *backup.Manifest, o backup.RestoreOptions) (*backup.Restored, error) {
	mesh, err := a.backupMesh(ctx)
	if err != nil {
		return nil, err
	}
	defer mesh.Close()
	mesh.homes, o.Starting = o.Homes, a.warnStarting
	var stop func()
	o.Progress, stop = a.backupProgress("restore", m)
	done, err := archive.Restore(ctx, mesh, m, o)
	stop()
	if refusal, ok := errors.AsType[*backup.EffectsError](err); ok {
		return nil, needsChoice(refusal.Effects)
	}
	switch keyed := withKey(err); {
	case err == nil || keyed != err:
		return done, keyed
	case errors.Is(err, backup.ErrUnbound):
		return nil, fmt.Errorf("%w: create the rule first (edge-node groups add, edge-node apps rules put), or pass --anywhere", err)
	case o.DryRun || len(done.Settings) == 0:
		return nil, err
	}
	for _, app := range done.Settings {
		if app.Paused {
			a.Warn(fmt.Sprintf(
				"the bots, functions and scheduled messages of app %s wait until you finish the restore, or run: %s",
				cli.Printable(app.App), shellcmd.Format("edge-node backup abandon-restore %s", app.App)))
		}
	}
	return nil, fmt.Errorf("%w (run backup restore again to resume)", err)
}

// findAt finds the backup that --at selects. For a time, that is the first backup that began
// later, and findAt sets o to omit the newer events.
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
	return nil, nil, fmt.Errorf(`no backup in %s started after %s; choose a backup from "edge-node backup list"`, f.at, at)
}

func (a *app) backupAbandonCommand() *cobra.Command {
	return &cobra.Command{
		Use: "abandon-restore APP", Short: "Resume an app after a restore that will not be finished",
		Long: `Give up an interrupted restore of an app. Its bots, functions and scheduled messages run
again, and fully restored rooms stay. The app may then create rooms that the backup
has, which a later restore must skip. Retention starts too, also in rooms whose later legal
hold is not restored yet. To finish the restore instead, run it again.`,
		Example: "  edge-node backup abandon-restore demo",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ended, err := cli.CallOp(cmd.Context(), a.App, admin.EndRestore, admin.EndRestoreArgs{App: args[0]})
			switch {
			case err != nil:
			case a.JSON:
				err = a.PrintJSON(map[string]any{"app": args[0], "abandoned": ended})
			case ended:
				_, err = fmt.Fprintf(a.Stdout, "the bots, functions and scheduled messages of app %s run again\n", args[0])
			default:
				_, err = fmt.Fprintf(a.Stdout, "app %s has no unfinished restore\n", args[0])
			}
			return err
		},
	}
}

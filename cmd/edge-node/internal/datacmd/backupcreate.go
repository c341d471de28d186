package datacmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/wire"
)

// createFlags are the flags of backup create.
type createFlags struct {
	archiveFlags
	backup.CreateOptions
	every   time.Duration
	keep    int
	metrics string
	region  string
	// unencrypted accepts a new archive without a key for an app that requires encryption at rest.
	unencrypted bool
}

func (a *app) backupCreateCommand() *cobra.Command {
	var f createFlags
	cmd := &cobra.Command{
		Use: "create", Short: "Create an incremental backup",
		Long: `Back up all changes since the last backup in the archive. The first backup is a full
backup.

A backup contains every message that was acknowledged before the backup started. All
rooms of a group are copied at the same point in time. An interrupted backup leaves only
unused objects, which --keep deletes one day later.

Attachments are included, and each is stored once. If one is lost or unreachable and not
yet in the archive, the backup is incomplete and the exit status is 1.

If a group's leader is unreachable, the command copies the most recent reachable replica
and prints its age. Such a backup is also incomplete, unless the group belongs to an
offline site.

If a placement policy restricts rooms to certain regions, set --region to the archive's
region. The backup skips rooms that are not allowed there. If that region is not part of
the cluster, the backup skips all restricted rooms. The data passes through the node
that you connect to, so choose a node in an allowed region.

A backup contains decrypted messages. So the first backup of an app that is encrypted at
rest needs --key, or --unencrypted if the archive's storage is protected in another way.

With --every, the command runs until you stop it and reports failures on standard error.
--metrics writes the time and size of the last successful backup for the textfile
collector of the Prometheus node_exporter.`,
		Example: `  edge-node backup create --to backups
  edge-node backup create --to s3://bucket/starling --key backup.key --app demo
  edge-node backup create --to backups --every 1h --keep 48 --metrics /var/lib/node_exporter/starling.prom`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case f.every < 0 || f.keep < 0:
				return cli.Usagef("--every and --keep must not be negative")
			case f.metrics != "" && filepath.Ext(f.metrics) != ".prom":
				return cli.Usagef("invalid --metrics %q: the file name must end in .prom", f.metrics)
			case f.unencrypted && f.key != "":
				return cli.Usagef("--unencrypted and --key cannot be used together")
			case f.every == 0:
				return a.createBackup(cmd.Context(), &f)
			}
			return a.scheduleBackups(cmd.Context(), &f)
		},
	}
	f.flags(cmd, "to", "archive to write: a folder or s3://BUCKET/PREFIX")
	cmd.Flags().StringVar(&f.App, "app", "", "back up only this app")
	cmd.Flags().BoolVar(&f.Full, "full", false, "create a full backup that does not depend on earlier backups")
	cmd.Flags().BoolVar(&f.NoFiles, "no-files", false, "leave out attachments, for example if they are in a replicated bucket")
	cmd.Flags().BoolVar(&f.AllowCiphertext, "allow-ciphertext", false, "accept messages that a node cannot decrypt; --keep may then delete their last readable backup")
	cmd.Flags().BoolVar(&f.unencrypted, "unencrypted", false,
		"start an archive without --key, although an app is encrypted at rest")
	cmd.Flags().DurationVar(&f.every, "every", 0, "repeat at this interval, such as 1h, until stopped")
	cmd.Flags().IntVar(&f.keep, "keep", 0, "keep only this many backups and delete older ones (default: keep all)")
	cmd.Flags().StringVar(&f.region, "region", "", "region of the archive; rooms that are not allowed there are skipped")
	cmd.Flags().StringVar(&f.metrics, "metrics", "", "write Prometheus metrics to this file (must end in .prom)")
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	cli.Must(cmd.RegisterFlagCompletionFunc("region", a.CompleteFromContext((*home.Context).Regions)))
	return cmd
}

// scheduleBackups creates backups until ctx ends. The schedule does not depend on how long a
// backup takes.
func (a *app) scheduleBackups(ctx context.Context, f *createFlags) error {
	for next := time.Now(); ; {
		if err := a.createBackup(ctx, f); err != nil && ctx.Err() == nil {
			fmt.Fprintln(a.Stderr, "edge-node: backup failed, retrying at the next interval:", cli.ErrorLine(err))
		}
		for !next.After(time.Now()) {
			next = next.Add(f.every)
		}
		select {
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return nil
		}
	}
}

func (a *app) createBackup(ctx context.Context, f *createFlags) error {
	m, err := a.newBackup(ctx, f)
	f.Full = f.Full && m == nil // the next one can build on it
	whole := err == nil
	if m != nil && f.keep > 0 {
		archive, pruneErr := f.open()
		if pruneErr == nil {
			_, pruneErr = archive.KeepAfter(ctx, m, f.keep)
		}
		if pruneErr != nil {
			err = errors.Join(err, fmt.Errorf("created backup %s, but cannot delete old backups: %w", m.Name, pruneErr))
		}
	}
	if whole && f.metrics != "" {
		err = errors.Join(err, writeMetrics(f.metrics, f.App, m))
	}
	return err
}

func (a *app) newBackup(ctx context.Context, f *createFlags) (*backup.Manifest, error) {
	archive, err := f.open()
	if err != nil {
		return nil, err
	}
	mesh, err := a.backupMesh(ctx)
	if err != nil {
		return nil, err
	}
	defer mesh.Close()
	mesh.region = f.region
	if err := f.checkEncrypted(ctx, archive, mesh); err != nil {
		return nil, err
	}
	o := f.CreateOptions
	var stop func()
	o.Progress, stop = a.backupProgress("backup", nil)
	m, err := archive.Create(ctx, mesh, o)
	stop()
	if err != nil {
		return nil, err
	}
	i := infoOf(m)
	if a.JSON {
		err = a.PrintJSON(i)
	} else {
		fmt.Fprintf(a.Stdout, "backup %s: %s, %s; added %s from %s (%s)\n",
			i.Name, cli.Plural(i.Rooms, "room"), cli.Plural(int(i.Events), "event"), cli.Plural(int(i.AddedEvents), "event"), cli.Plural(i.AddedRooms, "room"), cli.FormatBytes(i.Added))
	}
	a.reportBackupFiles(m, f.NoFiles)
	a.warnReplaced(m)
	a.warnOfflineSites(m)
	if left := slices.Sorted(maps.Keys(mesh.barred)); len(left) > 0 {
		fmt.Fprintf(a.Stderr, "edge-node: skipped rooms that are not allowed in %s (groups %s)\n", f.region, strings.Trim(fmt.Sprint(left), "[]"))
	}
	if len(i.Lacks) > 0 {
		err = fmt.Errorf("backup %s is incomplete; missing: %s", i.Name, strings.Join(i.Lacks, "; "))
	} else if f.App == "" { // even if it is restricted: residency rules may allow no archive of all rooms
		a.recordBackup(ctx, mesh)
	}
	return m, err
}

// checkEncrypted refuses to begin writing the plain text of an app that is encrypted at rest. An archive that
// has the app already goes on, because a scheduled backup must not stop when an app gets its first key.
func (f *createFlags) checkEncrypted(ctx context.Context, archive *backup.Archive, mesh backup.Mesh) error {
	if f.key != "" || f.unencrypted {
		return nil
	}
	apps, err := mesh.Apps(ctx)
	if err != nil {
		return err
	}
	earlier, _, err := archive.List(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the earlier backups: %w", err)
	}
	for _, app := range apps {
		covers := func(only string) bool { return only == "" || only == app.Name }
		isArchived := slices.ContainsFunc(earlier, func(m *backup.Manifest) bool { return covers(m.App) })
		if app.Sealed && covers(f.App) && !isArchived {
			return cli.Usagef(`app %q is encrypted at rest, and its messages would be readable in %s: `+
				`pass --key with a key from "edge-node backup key", or --unencrypted`, app.Name, f.at)
		}
	}
	return nil
}

// recordBackup updates the nodes' backup metric. Nodes of 0.3.0 and earlier have none.
func (a *app) recordBackup(ctx context.Context, cluster admin.Caller) {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	if _, err := admin.RecordBackup.Call(ctx, cluster, admin.NoArgs{}); err != nil && wire.Code(err) != wire.CodeNotFound {
		a.Warn("the backup is complete, but the nodes' metrics do not show it: " + cli.ErrorLine(err))
	}
}

// warnOfflineSites names the sites whose copy a backup has taken, and the age of each copy.
func (a *app) warnOfflineSites(m *backup.Manifest) {
	for _, g := range m.Stale {
		if g.Site == "" {
			continue
		}
		age := "whose age is unknown"
		if !g.LastChange.IsZero() {
			age = fmt.Sprintf("whose newest change was %v old", max(0, m.Began.Sub(g.LastChange)).Round(time.Second))
		}
		a.Warn(fmt.Sprintf("site %s was offline: the backup has the copy of group %d, %s", g.Site, g.Group, age))
	}
}

// backupProgress reports progress until stop is called: in one line on a terminal, otherwise
// every 10 s. The totals come from of, which may be nil.
func (a *app) backupProgress(what string, of *backup.Manifest) (tell func(backup.Progress), stop func()) {
	_, onTerminal := cli.Terminal(a.Stderr)
	every, end := cli.LineInterval, "\n"
	if onTerminal {
		every, end = cli.BarInterval, "\r"
	}
	var mu sync.Mutex
	began := time.Now()
	last, told := began, false
	tell = func(p backup.Progress) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(last) < every {
			return
		}
		last, told = time.Now(), true
		share := ""
		if of != nil && of.Events > 0 {
			share = progressText(p.Events, of.Events, time.Since(began))
		}
		fmt.Fprintf(a.Stderr, "%s: %s%d rooms, %d events, %s/s   %s", what, share, p.Rooms, p.Events, cli.FormatBytes(int64(float64(p.Bytes+p.FileBytes)/time.Since(began).Seconds())), end)
	}
	return tell, func() {
		mu.Lock()
		defer mu.Unlock()
		if told && onTerminal {
			fmt.Fprintln(a.Stderr)
		}
	}
}

// progressText returns the share of the events that is done, and the time left at the rate so far.
func progressText(done, total uint64, elapsed time.Duration) string {
	text := fmt.Sprintf("%d %%, ", 100*done/total)
	if done == 0 || done >= total {
		return text
	}
	left := time.Duration(min(float64(elapsed)*float64(total-done)/float64(done), float64(1000*time.Hour)))
	if left >= 10*time.Minute {
		left = left.Round(time.Minute)
	}
	return fmt.Sprintf("%sabout %v left, ", text, left.Round(time.Second))
}

// writeMetrics writes the metrics of a complete backup. Until then, the file keeps those of the
// previous one.
func writeMetrics(file, app string, m *backup.Manifest) error {
	i := infoOf(m)
	text := ""
	for _, x := range []struct {
		name, help string
		value      float64
	}{
		{"last_success_timestamp_seconds", "Start time of the last successful backup.", float64(i.Began.UnixMilli()) / 1000},
		{"duration_seconds", "Duration of the last successful backup.", i.Ended.Sub(i.Began).Seconds()},
		{"rooms", "Number of rooms in the last successful backup.", float64(i.Rooms)},
		{"events", "Number of events in the last successful backup.", float64(i.Events)},
		{"size_bytes", "Size of the last successful backup in the archive.", float64(i.Size)},
		{"added_bytes", "Bytes that the last successful backup added to the archive.", float64(i.Added)},
	} {
		name := "starling_backup_" + x.name
		text += fmt.Sprintf("# HELP %s %s\n# TYPE %s gauge\n%s{app=%q} %s\n", name, x.help, name, name, app, strconv.FormatFloat(x.value, 'f', -1, 64))
	}
	part := file + ".part"
	if err := os.WriteFile(part, []byte(text), 0o644); err != nil {
		return err
	}
	return os.Rename(part, file)
}

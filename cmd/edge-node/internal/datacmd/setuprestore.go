package datacmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

// SetupRestore is the part of setup --restore that reads and restores a backup.
type SetupRestore struct {
	flags archiveFlags
	at    string
	live  bool

	archive  *backup.Archive
	manifest *backup.Manifest
	options  backup.RestoreOptions
}

// AddFlags adds --restore and its options to the setup command.
func (r *SetupRestore) AddFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&r.flags.at, "restore", "", "restore a backup from this archive: a folder or s3://BUCKET/PREFIX")
	f.StringVar(&r.flags.key, "restore-key", "", "key file for an encrypted archive")
	f.StringVar(&r.flags.endpoint, "restore-endpoint", "", "URL of the archive's S3-compatible object store (default: AWS)")
	f.StringVar(&r.at, "restore-at", "", "backup name, or a time such as 2026-01-31T12:00:00Z (default: the newest backup)")
	f.BoolVar(&r.options.KeepSignIns, "keep-sign-ins", false, "with --restore: "+keepSignInsHelp)
	f.BoolVar(&r.options.Rehearse, "rehearse", false, "with --restore: "+rehearseHelp)
	f.BoolVar(&r.live, "live", false, "with --restore: "+liveHelp)
	cli.Must(cmd.MarkFlagDirname("restore"))
}

// Requested reports whether any of the flags is set.
func (r *SetupRestore) Requested() bool {
	hasOptions := r.options.KeepSignIns || r.options.Rehearse || r.live
	return r.flags != archiveFlags{} || r.at != "" || hasOptions
}

// Open finds the backup and returns its apps. It uses a backup of the given app only if the archive has
// none of all apps.
func (r *SetupRestore) Open(ctx context.Context, app string) (apps []directory.App, err error) {
	if r.flags.at == "" {
		return nil, cli.Usagef(
			"--restore-key, --restore-endpoint, --restore-at, --rehearse, --live and --keep-sign-ins need --restore")
	}
	if err := chooseEffects(&r.options, r.live); err != nil {
		return nil, err
	}
	if r.archive, r.manifest, err = r.flags.findAt(ctx, r.at, &r.options); err != nil && app != "" {
		r.options.App = app
		r.archive, r.manifest, err = r.flags.findAt(ctx, r.at, &r.options)
	}
	if err != nil {
		return nil, err
	}
	if apps, err = r.archive.Apps(ctx, r.manifest); withKey(err) != err {
		return nil, fmt.Errorf("%w: check --restore-key", err)
	}
	if err != nil || !r.options.RefuseEffects {
		return apps, err
	}
	r.options.RefuseEffects = false // this check comes first, so that a refusal leaves no data folder
	effects, err := r.archive.Effects(ctx, r.manifest, r.options)
	if err == nil && effects != (backup.Effects{}) {
		err = needsChoice(effects)
	}
	return apps, err
}

// OpenRegion returns the region that had the rooms of a home region when the backup was made: that region, or
// its successor if it was closed. Call it after Open.
func (r *SetupRestore) OpenRegion(home string) string {
	return cmp.Or(r.manifest.Successors[home], home)
}

// Run restores the backup into a cluster of one region, and reports as backup restore does. The result
// is nil unless the restore ran to its end.
func (r *SetupRestore) Run(ctx context.Context, shared *cli.App, region string) (*backup.Restored, error) {
	a := &app{shared}
	r.options.Homes = region
	done, err := a.restore(ctx, r.archive, r.manifest, r.options)
	if err != nil {
		return nil, err
	}
	return done, a.reportRestore(r.manifest, r.options, done)
}

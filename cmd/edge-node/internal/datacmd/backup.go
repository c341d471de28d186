package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

func (a *app) backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "backup", Short: "Back up and restore rooms", GroupID: cli.GroupMesh,
		Long: `Back up the rooms of all apps, or of one app, while the cluster runs. You can restore a
backup into the same cluster or another cluster.

Backups are stored in an archive. They are incremental, and you can restore any one of
them. A backup contains all room events and attachments, and the apps with their keys,
home regions and rules. It does not contain nodes, groups or join tokens.

ARCHIVE is a folder or s3://BUCKET/PREFIX. Use --endpoint for an object store other than
AWS. Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, the AWS
credentials file, or the machine's IAM role.`,
		Example: "  edge-node backup create --to backups\n  edge-node backup list --from backups\n  edge-node backup restore --from backups",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.backupCreateCommand(), a.backupListCommand(), a.backupShowCommand(), a.backupDeleteCommand(), a.backupVerifyCommand(), a.backupRestoreCommand(), a.backupAbandonCommand(), a.backupKeyCommand())
	cmd.AddCommand(a.backupEndRehearsalCommand())
	return cmd
}

// archiveFlags locate an archive and its key.
type archiveFlags struct{ at, endpoint, key string }

func (f *archiveFlags) flags(cmd *cobra.Command, at, usage string) {
	cmd.Flags().StringVar(&f.at, at, "", usage)
	cli.Must(cmd.MarkFlagRequired(at))
	cli.Must(cmd.MarkFlagDirname(at))
	cmd.Flags().StringVar(&f.endpoint, "endpoint", "", "URL of the S3-compatible object store (default: AWS)")
	cmd.Flags().StringVar(&f.key, "key", "", `key file for an encrypted archive; see "edge-node backup key"`)
}

func (f *archiveFlags) open() (*backup.Archive, error) {
	var key *backup.Key
	if f.key != "" {
		lines, err := textfile.Lines(f.key)
		if err != nil {
			return nil, err
		}
		if key, err = backup.ReadKey(strings.Join(lines, "\n")); err != nil {
			return nil, fmt.Errorf(`%s does not contain a key from "edge-node backup key": %w`, f.key, err)
		}
	}
	if strings.Contains(f.at, "://") {
		bucket, err := blob.NewBucket(f.at, f.endpoint)
		if err != nil {
			return nil, &cli.UsageError{Problem: err.Error()}
		}
		return backup.Open(bucket, key), nil
	}
	return backup.Open(blob.Folder(f.at), key), nil
}

// find opens the archive and returns the newest backup whose name begins with name. If name is
// empty, it returns the newest backup that good accepts. It fails if a damaged backup may be
// newer, so that nobody restores older data unknowingly.
func (f *archiveFlags) find(ctx context.Context, name string, good func(*backup.Manifest) bool) (*backup.Archive, *backup.Manifest, error) {
	archive, err := f.open()
	if err != nil {
		return nil, nil, err
	}
	all, harms, err := archive.List(ctx)
	if err != nil {
		return nil, nil, err
	}
	var m *backup.Manifest
	for _, x := range slices.Backward(all) {
		if name != "" && strings.HasPrefix(x.Name, name) || name == "" && good(x) {
			m = x
			break
		}
	}
	for _, h := range harms {
		of := strings.TrimPrefix(h.Object, "backups/")
		switch {
		case !strings.HasPrefix(of, name):
		case m == nil:
			return nil, nil, fmt.Errorf("%s is damaged: %s", h.Object, h.Problem)
		case of > m.Name:
			return nil, nil, fmt.Errorf("%s is damaged: %s; to use the previous backup, specify %s", h.Object, h.Problem, m.Name)
		}
	}
	switch {
	case m != nil:
		return archive, m, nil
	case name != "":
		return nil, nil, fmt.Errorf(`backup %s not found in %s; run "edge-node backup list" to see the backups`, name, f.at)
	case len(all) > 0:
		return nil, nil, fmt.Errorf(`%s contains only single-app backups; select an app with --app (see "edge-node backup list")`, f.at)
	}
	return nil, nil, fmt.Errorf("no backups found in %s", f.at)
}

// withKey adds a hint to an error about the encryption key.
func withKey(err error) error {
	switch {
	case errors.Is(err, backup.ErrNoKey), errors.Is(err, backup.ErrOtherKey):
		return fmt.Errorf("%w: pass the key file with --key", err)
	case errors.Is(err, backup.ErrPlain):
		return fmt.Errorf("%w; omit --key if you created the archive without a key", err)
	}
	return err
}

// BackupInfo is the JSON form of a backup.
type BackupInfo struct {
	Name      string    `json:"name"`
	Began     time.Time `json:"began"`
	Ended     time.Time `json:"ended"`
	App       string    `json:"app,omitempty"`
	Encrypted bool      `json:"encrypted"`
	Rooms     int       `json:"rooms"`
	Events    uint64    `json:"events"`
	// Bytes is the stored size of the events in the cluster. Size is the backup's size in the
	// archive, and Added is the part of it that this backup added.
	Bytes       int64  `json:"bytes"`
	Size        int64  `json:"size"`
	Added       int64  `json:"added"`
	AddedRooms  int    `json:"added_rooms"`
	AddedEvents uint64 `json:"added_events"`
	// Since is the oldest backup with which this one shares events.
	Since string `json:"since"`
	// Lacks lists what could not be copied.
	Lacks []string `json:"lacks"`
	// Files counts the attachments. It is absent if the backup was made without them.
	Files *int `json:"files,omitempty"`
	// Incomplete reports that Lacks is not empty. For Stale and Restricted, see backup.Manifest.
	Incomplete bool                `json:"incomplete"`
	Stale      []backup.StaleGroup `json:"stale,omitempty"`
	Restricted bool                `json:"restricted,omitempty"`
}

// status says what a backup lacks, by accident or on purpose.
func (b BackupInfo) status() string {
	var marks []string
	if b.Incomplete {
		marks = append(marks, "incomplete")
	}
	if slices.ContainsFunc(b.Stale, func(g backup.StaleGroup) bool { return g.Site != "" }) {
		marks = append(marks, "site-copy")
	}
	if b.Files == nil {
		marks = append(marks, "no-files")
	}
	if b.Restricted {
		marks = append(marks, "restricted")
	}
	return cmp.Or(strings.Join(marks, ","), "complete")
}

func infoOf(m *backup.Manifest) BackupInfo {
	return BackupInfo{
		Name: m.Name, Began: m.Began, Ended: m.Ended, App: m.App, Encrypted: m.Encrypted, Rooms: m.Rooms, Events: m.Events, Files: fileCount(m),
		Bytes: m.Bytes(), Size: m.Size(), Added: m.Added(), AddedRooms: m.New.Rooms, AddedEvents: m.New.Events, Since: m.Since(), Lacks: append([]string{}, m.Lacks...),
		Incomplete: len(m.Lacks) > 0, Stale: m.Stale, Restricted: m.Restricted,
	}
}

func (a *app) backupListCommand() *cobra.Command {
	var f archiveFlags
	cmd := &cobra.Command{
		Use: "list", Short: "List the backups in an archive",
		Long: `List the backups in an archive, oldest first.

SIZE is the space that a backup uses in the archive. ADDED is the new part of that
space. SINCE is the oldest backup whose data it reuses. If a user was erased after the backup in the SINCE column, their messages
are still in the archive.

STATUS is "complete", or says what the backup lacks: "incomplete" if data was unreachable
("edge-node backup show" names it), "no-files" if it has no attachments, and "restricted"
if some rooms are not allowed in the archive's region. "site-copy" means that it has the
copy of an offline site.`,
		Example: "  edge-node backup list --from backups\n  edge-node backup list --from s3://bucket/starling --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			archive, err := f.open()
			if err != nil {
				return err
			}
			all, harms, err := archive.List(cmd.Context())
			if err != nil {
				return err
			}
			infos := make([]BackupInfo, len(all))
			for i, m := range all {
				infos[i] = infoOf(m)
			}
			if len(all)+len(harms) == 0 {
				fmt.Fprintf(a.Stderr, "edge-node: no backups found in %s\n", f.at)
			}
			if err := a.showBackups(infos); err != nil || len(harms) == 0 {
				return err
			}
			return fmt.Errorf("%s is damaged: %s", harms[0].Object, harms[0].Problem)
		},
	}
	f.flags(cmd, "from", "archive to read: a folder or s3://BUCKET/PREFIX")
	return cmd
}

func (a *app) showBackups(all []BackupInfo) error {
	if a.JSON {
		return a.PrintJSON(all)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "BACKUP\tAGE\tAPP\tROOMS\tEVENTS\tSIZE\tADDED\tSINCE\tSTATUS")
	for _, b := range all {
		app := b.App
		if app == "" {
			app = "(all)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\n", b.Name, cli.FormatAgo(time.Since(b.Began)), app, b.Rooms, b.Events, cli.FormatBytes(b.Size), cli.FormatBytes(b.Added), b.Since, b.status())
	}
	return w.Flush()
}

func (a *app) backupVerifyCommand() *cobra.Command {
	var f archiveFlags
	cmd := &cobra.Command{
		Use: "verify [BACKUP]", Short: "Verify the integrity of a backup",
		Long: `Read a whole backup (by default, the newest) and report damaged objects and the affected
rooms.

The command checks the hash of each object, including those of attachments. It also
checks that the events of each room reproduce the room's saved state.`,
		Example: "  edge-node backup verify --from backups\n  edge-node backup verify 20260131T120000.000Z --from s3://bucket/starling",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			archive, m, err := f.find(cmd.Context(), strings.Join(args, ""), func(*backup.Manifest) bool { return true })
			if err != nil {
				return err
			}
			tell, stop := a.backupProgress("verify", m)
			harms, err := archive.Verify(cmd.Context(), m, tell)
			stop()
			if err != nil {
				return withKey(err)
			}
			return a.showHarms(m, harms)
		},
	}
	f.flags(cmd, "from", "archive to read: a folder or s3://BUCKET/PREFIX")
	return cmd
}

// maxRoomsShown limits the rooms that are listed for each damaged object.
const maxRoomsShown = 10

func (a *app) showHarms(m *backup.Manifest, harms []backup.Harm) error {
	if a.JSON {
		if err := a.PrintJSON(map[string]any{"backup": m.Name, "rooms": m.Rooms, "events": m.Events, "harms": append([]backup.Harm{}, harms...)}); err != nil {
			return err
		}
	}
	if len(harms) == 0 {
		if !a.JSON {
			fmt.Fprintf(a.Stdout, "backup %s is intact: %s, %s\n", m.Name, cli.Plural(m.Rooms, "room"), cli.Plural(int(m.Events), "event"))
		}
		return nil
	}
	for _, h := range harms {
		if a.JSON {
			break
		}
		fmt.Fprintf(a.Stdout, "%s: %s\n", h.Object, h.Problem)
		for i, id := range h.Rooms {
			if i == maxRoomsShown {
				fmt.Fprintf(a.Stdout, "  and %s more\n", cli.Plural(len(h.Rooms)-i, "room"))
				break
			}
			fmt.Fprintf(a.Stdout, "  affects room %s of app %s\n", cli.Printable(id.Room), cli.Printable(id.App))
		}
	}
	return errors.New("the backup is damaged; create a full backup (edge-node backup create --full) or restore another backup")
}

func (a *app) backupKeyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "key", Short: "Generate a backup encryption key",
		Long: `Generate a backup encryption key and write it to standard output. The key has the same
format as a key from age-keygen.

Anyone with the key can read the backups, and you cannot restore them without it. Store
the key separately from the archive.`,
		Example: "  edge-node backup key > backup.key",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			key, err := backup.NewKey()
			if err == nil {
				_, err = fmt.Fprint(a.Stdout, key)
			}
			return err
		},
	}
}

package datacmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) backupShowCommand() *cobra.Command {
	var f archiveFlags
	cmd := &cobra.Command{
		Use: "show [BACKUP]", Short: "Show the details of one backup",
		Long:    "Show the details of one backup. BACKUP is a name, or the start of a name. The default is the\nnewest backup.",
		Example: "  edge-node backup show --from backups",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			_, m, err := f.find(cmd.Context(), strings.Join(args, ""), func(*backup.Manifest) bool { return true })
			if err != nil {
				return withKey(err)
			}
			return a.PrintRecord(infoOf(m))
		},
	}
	f.flags(cmd, "from", "ARCHIVE that contains the backup")
	return cmd
}

func (a *app) backupDeleteCommand() *cobra.Command {
	var f archiveFlags
	cmd := &cobra.Command{
		Use: "delete BACKUP", Short: "Delete one backup from an archive",
		Long: `Delete one backup from an archive. BACKUP is the full name that backup list prints.
All other backups can still be restored. Data that no backup uses is deleted too, if it
is older than a day.

You cannot delete the newest backup, because the next backup builds on it. To delete old
backups automatically, use backup create --keep.`,
		Example: "  edge-node backup delete BACKUP --from backups",
		Args:    cli.RequireArgs("BACKUP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			archive, err := f.open()
			if err != nil {
				return err
			}
			if err := archive.Delete(cmd.Context(), args[0]); err != nil {
				return withKey(err)
			}
			if a.JSON {
				return a.PrintJSON(map[string]string{"deleted": args[0]})
			}
			_, err = fmt.Fprintln(a.Stdout, "deleted backup", args[0])
			return err
		},
	}
	f.flags(cmd, "from", "ARCHIVE that contains the backup")
	return cmd
}

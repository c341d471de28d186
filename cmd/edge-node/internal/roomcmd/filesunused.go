package roomcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// unusedFlags select unused files.
type unusedFlags struct {
	admin.UnusedFilesArgs
	olderThan time.Duration
	problems  []string // why the result is incomplete
}

func (a *app) addUnusedFlags(cmd *cobra.Command, f *unusedFlags, olderThan time.Duration) {
	cmd.Args, cmd.ValidArgsFunction = cli.RequireArgs("APP"), a.CompleteFromContext(cli.AppsOf)
	cmd.Flags().StringVar(&f.Room, "room", "", "only the files of this room")
	cmd.Flags().StringVar(&f.Uploader, "uploader", "", "only the files that this user uploaded last")
	cmd.Flags().DurationVar(&f.olderThan, "older-than", olderThan, "only files that were uploaded at least this long ago")
}

func (a *app) unusedFilesCommand() *cobra.Command {
	var f unusedFlags
	cmd := &cobra.Command{
		Use: "unused APP", Short: "List the files that no message refers to",
		Long: `List an app's files that no message refers to, oldest first. They count against the app's
quota until they expire, a day after their upload. Requires operator credentials.

The exit status is 1 if a node or a room is unreachable, so that the list may be incomplete.`,
		Example: "  edge-node files unused demo\n  edge-node files unused demo --uploader mallory --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			all := []admin.UnusedFile{}
			err := a.eachUnusedFile(cmd.Context(), args[0], &f, func(_ *client.Client, file admin.UnusedFile) error {
				all = append(all, file)
				return nil
			})
			if err != nil {
				return err
			}
			slices.SortFunc(all, func(x, y admin.UnusedFile) int { return cmp.Compare(x.UploadedMs, y.UploadedMs) })
			if a.JSON {
				return errors.Join(a.PrintJSON(all), f.incomplete())
			}
			return errors.Join(cli.PrintTable(a.App, all, "ROOM FILE_ID UPLOADER SIZE AGE", func(x admin.UnusedFile) []any {
				return []any{cli.Printable(x.Room), x.FileID, cli.Printable(x.Uploader), cli.FormatBytes(x.Size), cli.FormatAgo(time.Since(time.UnixMilli(x.UploadedMs)))}
			}), f.incomplete())
		},
	}
	a.addUnusedFlags(cmd, &f, 0)
	return cmd
}

func (a *app) pruneFilesCommand() *cobra.Command {
	var f unusedFlags
	cmd := &cobra.Command{
		Use: "prune APP", Short: "Delete the files that no message refers to",
		Long: `Delete the files that "edge-node files unused" lists, without waiting for them to expire.
Requires operator credentials. The next cleanup frees their share of the app's quota.

A file is uploaded before its message is sent. If you delete the file of a draft, or of a send
that waits on an unreachable node, that message gets a broken attachment.`,
		Example: "  edge-node files prune demo\n  edge-node files prune demo --uploader mallory --older-than 0s",
		RunE: func(cmd *cobra.Command, args []string) error {
			var deleted, bytes int64
			err := a.eachUnusedFile(cmd.Context(), args[0], &f, func(c *client.Client, file admin.UnusedFile) error {
				result, err := callInTime(cmd.Context(), c, admin.DeleteUnusedFile, admin.DeleteUnusedFileArgs{App: args[0], Room: file.Room, FileID: file.FileID})
				if f.addProblems(result.Problems); result.Deleted {
					deleted, bytes = deleted+1, bytes+file.Size
				}
				if wire.Code(err) == wire.CodeConflict { // it has been sent meanwhile
					return nil
				}
				return err
			})
			switch {
			case err != nil:
			case a.JSON:
				err = a.PrintJSON(map[string]int64{"deleted": deleted, "bytes": bytes})
			default:
				_, err = fmt.Fprintf(a.Stdout, "deleted %s (%s)\n", cli.Plural(int(deleted), "file"), cli.FormatBytes(bytes))
			}
			return cmp.Or(err, f.incomplete())
		},
	}
	a.addUnusedFlags(cmd, &f, time.Hour)
	return cmd
}

// eachUnusedFile calls do for the files that the flags select.
func (a *app) eachUnusedFile(ctx context.Context, app string, f *unusedFlags, do func(*client.Client, admin.UnusedFile) error) error {
	if f.olderThan < 0 {
		return cli.Usagef("invalid --older-than %v: must not be negative", f.olderThan)
	}
	c, err := a.DialOperator(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for f.App = app; ; {
		page, err := callInTime(ctx, c, admin.UnusedFiles, f.UnusedFilesArgs)
		f.addProblems(page.Problems)
		for _, file := range page.Files {
			if err == nil && max(0, time.Since(time.UnixMilli(file.UploadedMs))) >= f.olderThan {
				err = do(c, file)
			}
		}
		if f.After = page.Next; err != nil || page.Next == "" {
			return err
		}
	}
}

func callInTime[A, R any](ctx context.Context, c *client.Client, op admin.Op[A, R], args A) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	return op.Call(ctx, c, args)
}

func (f *unusedFlags) addProblems(more []string) {
	f.problems = append(f.problems, more...)
	slices.Sort(f.problems)
	f.problems = slices.Compact(f.problems)
}

func (f *unusedFlags) incomplete() error {
	if len(f.problems) == 0 {
		return nil
	}
	return fmt.Errorf("there may be more unused files: %s", strings.Join(f.problems, "; "))
}

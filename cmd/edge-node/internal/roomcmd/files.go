package roomcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) filesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "files", Short: "Upload, download and manage attachments", GroupID: cli.GroupChat,
		Long: `Upload and download attachments. A file belongs to the room that it was sent to. It is
deleted with the last message that refers to it.`,
		Example: "  edge-node files put lobby photo.jpg --as alice\n  edge-node files get lobby FILE_ID --as bob",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.listFilesCommand(), a.showFileCommand(), a.putFileCommand(), a.getFileCommand(), a.unusedFilesCommand(), a.pruneFilesCommand(), a.fileStatusCommand())
	return cmd
}

func (a *app) putFileCommand() *cobra.Command {
	u, stripLocation := cli.UserFlags{}, false
	cmd := &cobra.Command{
		Use: "put ROOM FILE", Short: "Upload a file and send it to a room", Args: cli.RequireArgs("ROOM", "FILE"), ValidArgsFunction: a.CompleteRoom,
		Long: `Upload a file, send it to a room and print the file ID. To resume an interrupted upload,
run the same command again.`,
		Example: "  edge-node files put lobby photo.jpg --as alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			content, err := openUpload(args[1])
			if err != nil {
				return err
			}
			defer content.Close()
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			f, err := a.upload(cmd.Context(), c, args[0], content, stripLocation)
			if err != nil {
				return err
			}
			m := f.Message(args[0])
			if u.Token != "" {
				m.ActAs = u.Name
			}
			ack, err := c.Publish(cmd.Context(), m)
			var rejected *client.Rejected
			if errors.As(err, &rejected) {
				err = rejected.Err
			}
			if err != nil {
				return err
			}
			return a.printFile(f, ack.Seq, "")
		},
	}
	u.AddActorFlags(a.App, cmd)
	addStripLocationFlag(cmd, &stripLocation)
	return cmd
}

func addStripLocationFlag(cmd *cobra.Command, to *bool) {
	cmd.Flags().BoolVar(to, "strip-location", true,
		"remove the GPS position from photos and videos; --strip-location=false uploads the exact bytes")
}

// openUpload opens a file that is to be uploaded.
func openUpload(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil, fmt.Errorf("cannot upload %s: it is a folder", path)
	}
	return os.Open(path)
}

// upload uploads a file to a room, and shows the progress.
func (a *app) upload(ctx context.Context, c *client.Client, room string, file *os.File, stripLocation bool) (_ client.File, err error) {
	var content io.ReadSeeker = file
	if stripLocation {
		if content, err = client.StripLocation(file); err != nil {
			return client.File{}, fmt.Errorf("cannot upload %s: %w; --strip-location=false uploads it unchanged",
				file.Name(), err)
		}
	}
	progress, stop := a.transferProgress("sent")
	defer stop()
	return c.Upload(ctx, room, filepath.Base(file.Name()), mime.TypeByExtension(filepath.Ext(file.Name())), content, progress)
}

func (a *app) getFileCommand() *cobra.Command {
	u, to := cli.UserFlags{}, ""
	cmd := &cobra.Command{
		Use: "get ROOM FILE_ID", Short: "Download a file from a room", Args: cli.RequireArgs("ROOM", "FILE_ID"), ValidArgsFunction: a.CompleteRoom,
		Long: `Download a file by the ID in its message. By default, the file is saved in the current
folder under its original name, or under its ID if that name is taken. The file appears
only when the download is complete.`,
		Example: "  edge-node files get lobby FILE_ID --to photo.jpg --as bob",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			part, err := os.CreateTemp(filepath.Dir(to), ".edge-node-")
			if err != nil {
				return err
			}
			defer os.Remove(part.Name())
			progress, stop := a.transferProgress("received")
			f, err := c.Download(cmd.Context(), args[0], args[1], part, progress)
			stop()
			if err = errors.Join(err, part.Close()); err != nil {
				return err
			}
			if to == "" {
				to = localFileName(f)
			}
			if err := os.Rename(part.Name(), to); err != nil {
				return err
			}
			return a.printFile(f, 0, to)
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().StringVar(&to, "to", "", "output file (default: the original name, in the current folder)")
	cli.Must(cmd.MarkFlagFilename("to"))
	return cmd
}

// localFileName returns the file's name if it is safe and not in use, otherwise its ID.
func localFileName(f client.File) string {
	name := f.Name[strings.LastIndexAny(f.Name, `/\`)+1:]
	if _, err := os.Lstat(name); err == nil || name == "" || name[0] == '.' || !filepath.IsLocal(name) {
		return f.ID
	}
	return name
}

// printFile prints a file that was uploaded as message seq, or downloaded to the path at.
func (a *app) printFile(f client.File, seq uint64, at string) error {
	if a.JSON {
		return a.PrintJSON(struct {
			client.File
			Seq uint64 `json:"seq,omitempty"`
			At  string `json:"at,omitempty"`
		}{f, seq, at})
	}
	text := f.ID
	if at != "" {
		text = fmt.Sprintf("saved %s (%d bytes, original name %s)", at, f.Size, cli.Printable(f.Name))
	}
	_, err := fmt.Fprintln(a.Stdout, text)
	return err
}

// transferProgress shows the transferred bytes until stop is called.
func (a *app) transferProgress(verb string) (progress func(done, all int64), stop func()) {
	var done, all atomic.Int64
	stop = a.ShowProgress("files", func() (string, float64) {
		n := float64(done.Load())
		return fmt.Sprintf("%.1f MiB %s", n/(1<<20), verb), n / float64(max(all.Load(), 1))
	})
	return func(n, of int64) { all.Store(of); done.Store(n) }, stop
}

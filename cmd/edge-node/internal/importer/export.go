package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/download"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/mattermost"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/slack"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/textfile"
)

// ExportOptions configure the import of a Slack or Mattermost export.
type ExportOptions struct {
	Options
	Users      usermap.Rules
	RoomPrefix string
	Private    bool // public channels become private too
	// PublicTeams is "all", "none" or names with commas; see decideTeams.
	PublicTeams string
	Downloads   *download.Folder // nil leaves out what the export only links to
	// SkipFailedDownloads goes on although many downloads in a row fail.
	SkipFailedDownloads bool
	// DeleteMissing deletes the messages of earlier imports that the export lacks.
	DeleteMissing bool
}

// Export is a Slack or Mattermost export. Call Plan, Check and Send in this order.
type Export struct {
	system string
	zip    *archive.Archive // nil if the export is not a ZIP archive
	files  *archive.Archive // what workspace.File.Path refers to
	read   func(context.Context) error

	opts      ExportOptions
	spool     *Source
	workspace *workspace.Workspace
	users     *usermap.Map
	rooms     []*Room
	plan      *Plan
	planned   losses // before the conversion of messages

	// Check sets these.
	later     bool                          // an earlier import has filled some of the rooms
	outdated  bool                          // and had newer messages
	erased    map[string]bool               // the IDs of the users to leave out
	placed    map[*workspace.Channel]string // room IDs that differ from the names; "" leaves a channel out
	claim     *client.Message               // records the user IDs; see checkMapping
	downloads []workspace.File

	cannotArchive bool // Check has found a feature level below 7

	mu    sync.Mutex
	stage string
	share float64
}

// OpenFolder opens an unpacked export.
func OpenFolder(folder string) (*Export, error) {
	a, err := archive.FromFolder(folder)
	if err != nil {
		return nil, err
	}
	x, err := detectArchive(a.Unwrap())
	if x == nil && err == nil {
		err = fmt.Errorf("%s is a folder without Slack's users.json or Mattermost's JSONL file", folder)
	}
	return x, err
}

// OpenExport returns nil if src is not a Slack or Mattermost export.
func OpenExport(src *Source) (*Export, error) {
	if magic, _ := io.ReadAll(io.LimitReader(src.rewind(), 4)); string(magic) == "PK\x03\x04" {
		a, err := archive.FromZip(src.file, src.size)
		if err != nil {
			return nil, err
		}
		x, err := detectArchive(a.Unwrap())
		if x != nil {
			x.zip = a
		}
		return x, err
	}
	if head, _ := sniff(src); !mattermost.Detect(head) || startsWithEvent(src, head) {
		return nil, nil
	}
	files := &archive.Archive{}
	if src.file.Name() == src.name { // not a pipe
		var err error
		files, err = archive.FromFolder(filepath.Join(filepath.Dir(src.name), mattermost.DataFolder))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return mattermostExport(src.name, src.size, files, func(string) (io.ReadCloser, error) { return io.NopCloser(src.rewind()), nil }), nil
}

func detectArchive(a *archive.Archive) (x *Export, _ error) {
	if slack.Detect(a) {
		x = &Export{system: "slack", files: a}
		x.read = func(ctx context.Context) error { return slack.Read(ctx, a, x.workspace, x.setShare) }
		return x, nil
	}
	for _, name := range a.Names() {
		if strings.Contains(name, "/") || !strings.Contains(name, ".json") {
			continue
		}
		f, err := a.Open(name)
		if err != nil {
			return nil, err
		}
		head, _ := io.ReadAll(io.LimitReader(textfile.Transcode(f), sniffBytes)) // Plan reports read errors
		_ = f.Close()
		if !mattermost.Detect(head) {
			continue
		}
		if x != nil {
			return nil, fmt.Errorf("%.200q is one of several Mattermost exports: import one file at a time", name)
		}
		x = mattermostExport(name, a.Size(name), a.Sub(mattermost.DataFolder), a.Open)
	}
	return x, nil
}

func mattermostExport(name string, size int64, files *archive.Archive, open func(string) (io.ReadCloser, error)) *Export {
	x := &Export{system: "mattermost", files: files}
	x.read = func(ctx context.Context) error {
		f, err := open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		text, err := textfile.NewReader(name, io.TeeReader(f, progressWriter{x, size}))
		if err != nil {
			return err
		}
		return mattermost.Read(ctx, text, files, x.workspace)
	}
	return x
}

// load verifies and reads the whole export.
func (x *Export) load(ctx context.Context) (err error) {
	if x.zip != nil {
		x.begin("verifying the archive")
		if err := x.zip.Verify(ctx, x.setShare); err != nil {
			return err
		}
	}
	if x.spool, err = temporary("the messages"); err != nil {
		return err
	}
	x.begin("reading")
	x.workspace = workspace.New(x.spool.file, x.opts.Now)
	if err := x.read(ctx); err != nil {
		return err
	}
	if err := x.decideTeams(); err != nil {
		return err
	}
	return x.workspace.Finish()
}

// Close removes the temporary copy of the messages.
func (x *Export) Close() error {
	if x.spool == nil {
		return nil
	}
	return x.spool.Close()
}

// Progress returns the current stage and its completed fraction. It is safe for concurrent use.
func (x *Export) Progress() (stage string, share float64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.stage, min(x.share, 1)
}

func (x *Export) begin(stage string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.stage, x.share = stage, 0
}

func (x *Export) setShare(share float64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.share = share
}

func (x *Export) advance(n, total int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.share += float64(n) / float64(max(total, 1))
}

type progressWriter struct {
	export *Export
	total  int64
}

func (w progressWriter) Write(p []byte) (int, error) {
	w.export.advance(int64(len(p)), w.total)
	return len(p), nil
}

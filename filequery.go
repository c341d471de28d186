package starling

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// UploadInfo is the answer to the query "upload.begin".
type UploadInfo struct {
	FileID string `json:"file_id"`
	// URL is relative to the address of any node. What it takes is tus 1.0, or a PUT.
	URL     string `json:"url"`
	UntilMs int64  `json:"until_ms"`
}

// FileInfo is the answer to the query "files.show": what a room has of a file.
type FileInfo struct {
	FileID string `json:"file_id"` // its SHA-256, in hex
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Mime   string `json:"mime"`
	Width  int    `json:"w,omitempty"`
	Height int    `json:"h,omitempty"`
	// URL and Thumbnail are relative to the address of any node, and good until UntilMs.
	URL       string `json:"url"`
	Thumbnail string `json:"thumbnail,omitempty"`
	UntilMs   int64  `json:"until_ms"`
}

const (
	queryUpload    = "upload.begin" // ROOM NAME SIZE SHA256 [TYPE]
	queryFile      = "files.show"   // ROOM FILE_ID
	queryFilesHere = "files.here"   // ROOM FILE_ID, of an app
)

var fileQueries = map[string]arity{queryUpload: {4, 5}, queryFile: {2, 2}, queryFilesHere: {2, 2}}

// fileQuery answers what is asked about files; ok is false if it is nothing of this.
func (n *Node) fileQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	bounds, ok := fileQueries[q.What]
	if !ok {
		return nil, false, nil
	}
	if err := bounds.count(q); err != nil {
		return nil, true, err
	}
	var result any
	switch q.What {
	case queryUpload:
		result, err = n.beginUpload(ctx, p, append(q.Args, "")[:5])
	case queryFile:
		result, err = n.showFile(ctx, p, q.Args[0], q.Args[1])
	case queryFilesHere:
		result = n.files.here(ctx, room.ID{App: q.App, Room: q.Args[0]}, q.Args[1])
	}
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(result)
	return answer, true, err
}

// readable returns the head of a room that the peer may read. One that comes to be at first use need not be
// there yet; of any other it says the same whether it is not there or not for the peer.
func (n *Node) readable(ctx context.Context, p relay.Peer, id room.ID) (head uint64, err error) {
	if err := n.mayHave(id, false); err != nil {
		return 0, err
	}
	app, _ := n.dir.state().App(id.App)
	private, _ := room.Private(id.Room, "")
	missing := func(page *wire.Page) bool { return page.Barred || page.HeadSeq == 0 && !app.Open && !private }
	page, err := n.pageOf(ctx, id, &wire.History{Limit: headOnly, User: p.Reader()}, 0)
	if err == nil && missing(page) { // or the replica lags
		page, err = n.pageOf(ctx, id, &wire.History{Limit: headOnly, User: p.Reader(), Linearizable: true}, 0)
	}
	switch {
	case err != nil:
		return 0, err
	case page.Deleted:
		return 0, deleted(id)
	case missing(page):
		return 0, wire.Errorf(wire.CodeNotFound, "room %s does not exist", id.Room)
	}
	return page.HeadSeq, nil
}

// beginUpload says where a file for a room is to be uploaded.
func (n *Node) beginUpload(ctx context.Context, p relay.Peer, a []string) (*UploadInfo, error) {
	size, err := strconv.ParseInt(a[2], 10, 64)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "%q is no size in bytes", a[2])
	}
	l := files.Signed{App: p.App, User: p.User, Room: a[0], Name: a[1], Size: size, File: a[3], Type: a[4], Share: p.Reader()}
	if err := l.Check(); err != nil {
		return nil, refusedChange(err)
	}
	id := room.ID{App: p.App, Room: l.Room}
	if l.After, err = n.readable(ctx, p, id); err != nil {
		return nil, err
	}
	if err := n.quotas.file(p.App, size); err != nil {
		return nil, err
	}
	l.Node = n.files.store()
	if holder, _ := n.files.holder(ctx, id, l.File); holder != "" {
		l.Node = holder
	}
	url, until := n.files.Upload(l)
	return &UploadInfo{l.File, url, until.UnixMilli()}, nil
}

// showFile tells who may read a room of a file there, and how to get it.
func (n *Node) showFile(ctx context.Context, p relay.Peer, name, file string) (*FileInfo, error) {
	id := room.ID{App: p.App, Room: name}
	if _, err := n.readable(ctx, p, id); err != nil {
		return nil, err
	}
	node, r := n.files.holder(ctx, id, file)
	if r == nil {
		return nil, wire.Errorf(wire.CodeNotFound, "room %q has no file %q, or none that can be reached", name, file)
	}
	url, small, until := n.files.Download(node, p.Reader(), *r)
	return &FileInfo{r.File, r.Name, r.Size, r.Type, r.Width, r.Height, url, small, until.UnixMilli()}, nil
}

// fileHeld is what a node has of a file.
type fileHeld struct {
	Node string `json:"node"`
	// Record is that of the room; without it another room of the app has the file.
	Record *files.Record `json:"record,omitempty"`
}

// here returns what this node has of a file.
func (f *fileKeeper) here(ctx context.Context, id room.ID, file string) []fileHeld {
	if r, err := f.Record(ctx, f.store(), id, file); err == nil {
		return []fileHeld{{f.store(), &r}}
	}
	if f.Has(ctx, id.App, file) {
		return []fileHeld{{f.store(), nil}}
	}
	return []fileHeld{}
}

// holder returns the node that has a file of an app, if one does, and what the room has of it.
func (f *fileKeeper) holder(ctx context.Context, id room.ID, file string) (node string, r *files.Record) {
	all := f.here(ctx, id, file)
	if f.store() != "" && (len(all) == 0 || all[0].Record == nil) {
		all = gather(ctx, f.node, &wire.Query{What: queryFilesHere, App: id.App, Args: []string{id.Room, file}}, all)
	}
	slices.SortStableFunc(all, func(a, b fileHeld) int { // those that have it in the room first
		switch {
		case a.Record != nil && b.Record == nil:
			return -1
		case a.Record == nil && b.Record != nil:
			return 1
		}
		return 0
	})
	if len(all) == 0 {
		return "", nil
	}
	return all[0].Node, all[0].Record
}

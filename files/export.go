package files

import (
	"bytes"
	"context"
	"io"
	"slices"

	"github.com/starling-im/starling/room"
)

// Portable returns a record without its object names, and with only the uploads that are still
// needed: those that a message refers to, and those that await their message. keepUnsent
// filters the latter. If the result has no Uploads, the file is not needed.
func (f *Files) Portable(ctx context.Context, r Record, keepUnsent func(Upload) bool) (Record, error) {
	out := Record{App: r.App, Room: r.Room, File: r.File, Size: r.Size, Since: r.Since, After: r.After, Trimmed: r.Trimmed, Version: recordVersion}
	found, err := f.cfg.Find(ctx, r)
	if err != nil {
		return out, ignoreNotExist(err)
	}
	var kept []Upload
	for _, u := range r.uploads() {
		u, sent, waits, err := f.trackWaiting(ctx, r, u, keepUnsent)
		if err != nil {
			return out, ignoreNotExist(err)
		}
		if u.Said = sent; sent || waits {
			kept = append(kept, u)
		}
	}
	if found.Seq > 0 {
		out.After, out.Said = found.Seq-1, true
		if !slices.ContainsFunc(kept, func(u Upload) bool { return u.Said }) {
			kept = slices.Insert(kept, 0, uploadOf(r, found))
		}
	}
	if out.Uploads = kept; len(kept) > 0 {
		out = out.as(kept[len(kept)-1])
	}
	return out, nil
}

// Revision returns an opaque value that changes with the users, names and types of a record's
// uploads.
func (f *Files) Revision(r Record) string {
	words := []string{"revision", r.App, r.Room, r.File}
	for _, u := range r.uploads() {
		words = append(words, u.User, u.Name, u.Type)
	}
	return f.hashed(words...)
}

// ReadRange returns up to limit bytes of a file in a node's store, starting at offset.
func (f *Files) ReadRange(ctx context.Context, node string, r Record, offset, limit int64) ([]byte, error) {
	data := make([]byte, max(0, min(limit, r.Size-offset)))
	copies := &failover{files: f, id: room.ID{App: r.App, Room: r.Room}, file: r.File}
	copies.use(node, r)
	c := copies.content(ctx)
	c.offset = offset
	_, err := io.ReadFull(c, data)
	return data, err
}

// ReadThumbnail returns the thumbnail of an image in a node's store.
func (f *Files) ReadThumbnail(ctx context.Context, node string, r Record) ([]byte, error) {
	copies := &failover{files: f, id: room.ID{App: r.App, Room: r.Room}, file: r.File}
	copies.use(node, r)
	return copies.thumbnail(ctx)
}

// Import stores a piece of a file from another cluster, and returns the offset of the next piece. It
// ignores data at any other offset, so a call without data finds out where to resume. Once the
// result is r.Size, the room has the file. r comes from Portable and must have an upload. Quotas do
// not apply.
func (f *Files) Import(ctx context.Context, r Record, offset int64, data []byte) (next int64, _ error) {
	claims := make([]Signed, len(r.Uploads))
	for i, u := range r.Uploads {
		claims[i] = Signed{App: r.App, Room: r.Room, File: r.File, Size: r.Size, User: u.User, Name: u.Name, Type: u.Type, After: min(u.After, r.After)}
		if u.Inferred {
			claims[i].After, claims[i].inferred = min(claims[i].After, u.Head), true
		}
		if err := claims[i].Check(); err != nil {
			return 0, err
		}
	}
	stored, err := f.findDuplicate(ctx, claims[0])
	if err == nil && stored.File == "" {
		if next, err = f.importContent(ctx, claims[0], offset, data); err != nil || next < r.Size {
			return next, err
		}
		stored, err = f.read(ctx, f.cfg.Store, r.App, f.record(r.App, r.Room, r.File))
		claims = claims[1:]
	}
	for i := 0; i < len(claims) && err == nil; i++ {
		err = f.addUpload(ctx, stored, claims[i], "")
	}
	return r.Size, err
}

func (f *Files) importContent(ctx context.Context, l Signed, offset int64, data []byte) (next int64, _ error) {
	l.Parts = f.uploadFolder(l, "import")
	u, err := f.loadUpload(ctx, l)
	if err != nil {
		return 0, err
	}
	if u.imported = true; u.offset() == offset {
		err = u.receive(ctx, bytes.NewReader(data))
	}
	if err == nil && u.offset() == l.Size {
		err = u.finish(ctx)
	}
	return u.offset(), err
}

package files

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"reflect"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// recordVersion is the version of a Record with Uploads.
	recordVersion = 2
	// maxUploads limits the uploads of the same content that a room remembers. Beyond it, each
	// of up to maxUploaders users keeps one, because scheduled messages are found through them.
	maxUploads, maxUploaders = 16, 64
)

// Upload is one user's use of a file in a room. The name and the type belong to the
// upload, so the same bytes can have several of each.
type Upload struct {
	User string `json:"user"`
	Name string `json:"name"`
	Type string `json:"type"`
	// Head is the room's last event at the time of the upload.
	Head uint64 `json:"head"`
	// Since, After and Said are as in Record, for the message of this upload.
	Since int64  `json:"since"`
	After uint64 `json:"after"`
	Said  bool   `json:"said,omitzero"`
	// Inferred means that the user has only named the file in a message, which does not show that
	// they could open it. Head is then that of the file's arrival in the room.
	Inferred bool `json:"inferred,omitzero"`
}

// uploads returns a copy of the uploads of a record of any version, oldest first.
func (r Record) uploads() []Upload {
	if len(r.Uploads) > 0 {
		return slices.Clone(r.Uploads)
	}
	u := Upload{User: r.User, Name: r.Name, Type: r.Type, Since: r.Since, After: r.After, Said: r.Said}
	if !r.Said { // otherwise After has moved on to any message that names the file
		u.Head = r.After
	}
	return []Upload{u}
}

// HasUpload reports whether a user has uploaded the file under a name; "" means any name.
func (r Record) HasUpload(user, name string) bool {
	return slices.ContainsFunc(r.uploads(), func(u Upload) bool { return u.User == user && (name == "" || u.Name == name) })
}

// as returns the record with the user, name and type of one upload.
func (r Record) as(u Upload) Record {
	r.User, r.Name, r.Type = u.User, u.Name, u.Type
	return r
}

// withUploads returns the record with a list of uploads, which must not be empty.
func (f *Files) withUploads(r Record, uploads []Upload) Record {
	if r.Version == recordVersion || f.tracksUploads() {
		r.Version, r.Uploads = recordVersion, trimUploads(uploads)
		if slices.ContainsFunc(uploads, func(u Upload) bool { return !r.HasUpload(u.User, "") }) {
			r.Trimmed = f.cfg.Now().UnixMilli()
		}
	}
	return r.as(uploads[len(uploads)-1])
}

// trimUploads drops uploads beyond maxUploads. The newest uploader's own go first, so that
// one user cannot push out the name that another user gave the file.
func trimUploads(uploads []Upload) []Upload {
	uploads = slices.Clone(uploads)
	for len(uploads) > maxUploads {
		last := len(uploads) - 1
		drop := -1
		for i := last; i > 0 && drop < 0; i-- {
			drop = slices.IndexFunc(uploads[:i], func(u Upload) bool { return u.User == uploads[i].User })
		}
		if drop < 0 && len(uploads) <= maxUploaders {
			break
		}
		if drop < 0 {
			drop = max(0, slices.IndexFunc(uploads[:last], func(u Upload) bool { return u.Said }))
		}
		uploads = slices.Delete(uploads, drop, drop+1)
	}
	return uploads
}

func (f *Files) tracksUploads() bool { return f.cfg.TrackUploads != nil && f.cfg.TrackUploads() }

// addUpload records an upload in its room. content is a record of the same bytes, from
// any room, or without a room if its parts are new. The earlier uploads of the user replaces are dropped.
func (f *Files) addUpload(ctx context.Context, content Record, l Signed, replaces string) error {
	begin, err := f.beginning(ctx, content)
	if content.Room != "" && errors.Is(err, fs.ErrNotExist) {
		return errRemoved
	} else if err != nil {
		return err
	}
	name := f.record(l.App, l.Room, l.File)
	defer f.lock(name)()
	old, err := f.read(ctx, f.cfg.Store, l.App, name)
	if err != nil && !isDamage(err) {
		return err
	}
	live := err == nil && !old.Leaving
	borrows := content.Room != "" && (!live || old.Folder != content.Folder)
	if borrows && content.Room == l.Room {
		return errRemoved
	}
	u := Upload{User: l.User, Name: l.Name, Type: typeOf(begin, l.Type), Head: l.After, Since: f.cfg.Now().UnixMilli(), After: l.After, Inferred: l.inferred}
	r := Record{
		App: l.App, Room: l.Room, File: l.File, Size: content.Size, Width: content.Width, Height: content.Height, Thumb: content.Thumb,
		Folder: content.Folder, Parts: content.Parts, Since: u.Since, After: l.After,
	}
	var uploads []Upload
	if live {
		r.Version, r.After, r.Trimmed = old.Version, min(r.After, old.After), old.Trimmed
		for _, earlier := range old.uploads() {
			switch {
			case earlier.User == u.User && earlier.Name == u.Name:
				u.After = min(u.After, earlier.After)
			case earlier.User != replaces || replaces == "":
				uploads = append(uploads, earlier)
			}
		}
	}
	r = f.withUploads(r, append(uploads, u))
	if err = f.announce(ctx, r); err == nil && borrows {
		if !live {
			old = r
			old.Leaving = true
		}
		err = f.confirmSource(ctx, content, old)
	}
	if err != nil || !f.tracksUploads() {
		return err
	}
	return f.cfg.Store.Put(ctx, f.indexEntry(l.App, l.User, name), nil)
}

// errRemoved means that the stored content on which an upload or a link builds is being deleted.
var errRemoved = wire.Errorf(wire.CodeUnavailable, "the stored file was deleted or moved meanwhile: try again").After(time.Second)

// confirmSource follows the write of a record that shares the parts of source. A deletion marks its
// record before it looks for others, so it will find the new one if source is still unmarked. If not,
// confirmSource replaces the new record by undo.
func (f *Files) confirmSource(ctx context.Context, source, undo Record) error {
	now, err := f.read(ctx, f.cfg.Store, source.App, f.record(source.App, source.Room, source.File))
	if ignoreNotExist(err) != nil || !now.Leaving && now.Folder == source.Folder {
		return err
	}
	return cmp.Or[error](f.announce(ctx, undo), errRemoved)
}

// beginning returns the bytes of a file that decide its type.
func (f *Files) beginning(ctx context.Context, r Record) ([]byte, error) {
	return io.ReadAll(io.LimitReader(&content{ctx: ctx, files: f, source: f.cfg.Store, record: r}, sniffBytes))
}

// lock serializes this node's changes of an object. A caller holds one lock at a time.
func (f *Files) lock(record string) (unlock func()) {
	mu := &f.locks[crc32.ChecksumIEEE([]byte(record))%uint32(len(f.locks))]
	mu.Lock()
	return mu.Unlock
}

// errChanged means that a record changed since it was read, usually by another upload.
var errChanged = errors.New("the file's record has changed")

// ifUnchanged calls do if the stored record still equals r.
func (f *Files) ifUnchanged(ctx context.Context, r Record, do func(name string) error) error {
	name := f.record(r.App, r.Room, r.File)
	defer f.lock(name)()
	stored, err := f.read(ctx, f.cfg.Store, r.App, name)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(stored, r) {
		return errChanged
	}
	return do(name)
}

// update replaces the record old by next, unless the stored one has changed.
func (f *Files) update(ctx context.Context, old, next Record) error {
	if reflect.DeepEqual(old, next) {
		return nil
	}
	write := f.write
	if next.Leaving {
		write = f.announce
	}
	return f.ifUnchanged(ctx, old, func(string) error { return write(ctx, next) })
}

// Describe returns a record with the name and type that a user should see: those of
// the user's own upload, or else of the newest upload whose message still exists.
func (f *Files) Describe(ctx context.Context, r Record, user string) Record {
	uploads := r.uploads()
	if !slices.ContainsFunc(uploads, func(u Upload) bool { return u.Name != r.Name || u.Type != r.Type }) {
		return r
	}
	for _, own := range []bool{true, false} {
		for _, u := range slices.Backward(uploads) {
			if own != (u.User == user) {
				continue
			}
			u, sent, err := f.track(ctx, r, u)
			if err == nil && sent || own && !u.Said {
				return r.as(u)
			}
		}
	}
	return r
}

// track looks for the message of an upload. It returns the upload with the progress
// of the search, and whether the message exists.
func (f *Files) track(ctx context.Context, r Record, u Upload) (_ Upload, sent bool, err error) {
	found, err := f.cfg.FindUpload(ctx, r, u)
	switch {
	case err != nil:
	case found.Seq > 0:
		u.After, u.Said = found.Seq-1, true
	default:
		u.After, u.Said = found.Upto, u.Said || found.Gone
	}
	return u, found.Seq > 0, err
}

// expired reports whether an upload without a message has waited long enough for one.
func (f *Files) expired(since int64, sent bool) bool {
	age := f.cfg.Earliest().Sub(time.UnixMilli(since))
	if !sent {
		return age > UploadLife
	}
	return age > uploadGracePeriod || f.datedAhead(since)
}

// datedAhead reports whether an upload was dated by a clock that has since proved to be ahead.
// Waiting for that date could keep the file of a deleted message for years.
func (f *Files) datedAhead(since int64) bool {
	now := f.cfg.Now()
	timeIsKnown := now.Sub(f.cfg.Earliest()) < uploadGracePeriod
	return timeIsKnown && time.UnixMilli(since).Sub(now) > uploadGracePeriod
}

// uploadOf returns an upload for a message that refers to a file without having one.
func uploadOf(r Record, found Found) Upload {
	head := found.Seq - 1
	for _, u := range r.uploads() {
		head = min(head, u.Head, u.After)
	}
	return Upload{User: found.User, Name: found.Name, Type: r.Type, Since: r.Since, Head: head, After: found.Seq - 1, Said: true, Inferred: true}
}

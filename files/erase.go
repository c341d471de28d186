package files

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/starling-im/starling/blob"
)

const (
	// eraseBatch is the number of files that EraseUser handles between deadline checks.
	eraseBatch = 64
	// eraseAttempts limits the attempts to change a record that others change too.
	eraseAttempts = 3
)

// The index lists the records in which a user has an upload, so that an erasure need
// not read all records. An entry is an empty object, written after its record. Tidy
// adds missing entries and deletes obsolete ones.
func (f *Files) index() string { return path.Join(f.hashed("cluster"), "users") }

// userFolder is the folder of a user, in the index and among the parts.
func (f *Files) userFolder(app, user string) string {
	return path.Join(f.appFolder(app), f.hashed("user", app, user))
}

func (f *Files) indexEntry(app, user, record string) string {
	return path.Join(f.index(), f.userFolder(app, user), lastTwo(record))
}

// lastTwo returns the hashes of the file and the room, which end the name of a record
// and of its index entries.
func lastTwo(name string) string { return path.Join(path.Base(path.Dir(name)), path.Base(name)) }

// EraseUser deletes the files and unfinished uploads of a user whose messages have
// been erased. A file stays while a message refers to it, but loses the user's name
// for it. After the deadline, EraseUser stops and reports that there is more to do.
func (f *Files) EraseUser(ctx context.Context, app, user string, deadline time.Time) (more bool, err error) {
	entries, err := f.cfg.Store.List(ctx, path.Join(f.index(), f.userFolder(app, user)))
	if err != nil {
		return false, err
	}
	errs, progress := []error{f.eraseUnfinished(ctx, app, user)}, false
	for batch := range slices.Chunk(entries, eraseBatch) {
		if more = progress && time.Now().After(deadline); more {
			break
		}
		// All records of a batch are marked first: no upload builds on a marked record.
		records := make([]Record, len(batch))
		errs = append(errs, forEach(ctx, len(batch), func(i int) (err error) {
			name := path.Join(f.records(), f.appFolder(app), lastTwo(batch[i].Name))
			records[i], err = f.eraseUploads(ctx, app, user, name)
			if err == nil && !records[i].Leaving && !records[i].HasUpload(user, "") {
				if err = f.deleteOldVersions(ctx, path.Dir(name)); err == nil {
					err = ignoreNotExist(f.cfg.Store.Delete(ctx, batch[i].Name))
				}
			}
			return err
		})...)
		errs = append(errs, forEach(ctx, len(batch), func(i int) error {
			if !records[i].Leaving {
				return nil
			}
			if err := f.deleteFile(ctx, records[i]); err != nil {
				return err
			}
			return ignoreNotExist(f.cfg.Store.Delete(ctx, batch[i].Name))
		})...)
		progress = progress || slices.ContainsFunc(records, func(r Record) bool { return r.Leaving || !r.HasUpload(user, "") })
	}
	return more, f.summarize(errs)
}

// eraseUploads removes a user's uploads from a record, and returns the new record.
// That is the zero value if there is no record.
func (f *Files) eraseUploads(ctx context.Context, app, user, name string) (Record, error) {
	for range eraseAttempts {
		r, err := f.read(ctx, f.cfg.Store, app, name)
		if err != nil {
			return Record{}, ignoreNotExist(err)
		}
		if r.Leaving || !r.HasUpload(user, "") {
			return r, nil
		}
		next, err := f.without(ctx, r, user)
		if err == nil {
			err = f.update(ctx, r, next)
		}
		if err == nil && next.Leaving {
			err = f.confirmErasure(ctx, next, user)
		}
		if err == nil {
			return next, nil
		}
		if !errors.Is(err, errChanged) {
			return Record{}, ignoreNotExist(err)
		}
	}
	return Record{}, errChanged
}

// confirmErasure repeats the search after the mark, because another user's send may have found the file
// just before. Unless the file is still unneeded, it removes the mark and returns an error.
func (f *Files) confirmErasure(ctx context.Context, marked Record, user string) error {
	again, err := f.without(ctx, marked, user)
	if err == nil && again.Leaving {
		return nil
	}
	return cmp.Or(f.Reinstate(ctx, marked), err, errChanged)
}

// without returns a record without the uploads of an erased user. It is Leaving if
// no message refers to the file and no other user is about to send it.
func (f *Files) without(ctx context.Context, r Record, user string) (Record, error) {
	found, err := f.cfg.Find(ctx, r)
	if err != nil {
		r.Leaving = errors.Is(err, fs.ErrNotExist)
		return r, ignoreNotExist(err)
	}
	r.Leaving = false
	var kept []Upload
	for _, u := range r.uploads() {
		u, sent, waits, err := f.trackWaiting(ctx, r, u, func(u Upload) bool { return u.User != user })
		if err != nil {
			return r, err
		}
		// The user's own message still exists only in a room under hold.
		if sent || waits {
			kept = append(kept, u)
		}
	}
	switch {
	case len(kept) > 0:
		return f.withUploads(r, kept), nil
	case found.Seq > 0:
		return f.withUploads(r, []Upload{uploadOf(r, found)}), nil
	}
	r.Leaving = true
	return r, nil
}

// deleteFile deletes a record that is Leaving, and its parts unless another room uses them.
func (f *Files) deleteFile(ctx context.Context, r Record) error {
	copies, err := f.cfg.Store.List(ctx, f.recordFolder(r.App, r.File))
	if err != nil {
		return err
	}
	shared := false
	for i := 0; i < len(copies) && !shared; i++ {
		other, err := f.read(ctx, f.cfg.Store, r.App, copies[i].Name)
		if ignoreNotExist(err) != nil {
			return err
		}
		shared = other.Folder == r.Folder && !other.Leaving
	}
	if !shared {
		parts, err := f.cfg.Store.List(ctx, path.Join(f.parts(), r.Folder))
		if err := cmp.Or(err, errors.Join(f.deleteAll(ctx, parts)...)); err != nil {
			return err
		}
	}
	return f.deleteRecord(ctx, r)
}

// deleteRecord deletes a record, unless the file was uploaded again in the meantime.
func (f *Files) deleteRecord(ctx context.Context, r Record) error {
	err := f.ifUnchanged(ctx, r, func(name string) error { return f.cfg.Store.Delete(ctx, name) })
	if errors.Is(err, errChanged) {
		return nil
	}
	return ignoreNotExist(err)
}

// eraseUnfinished deletes the parts of the uploads that a user has not finished.
func (f *Files) eraseUnfinished(ctx context.Context, app, user string) error {
	parts, err := f.cfg.Store.List(ctx, path.Join(f.parts(), f.userFolder(app, user)))
	if err != nil {
		return err
	}
	finished := map[string]bool{}
	for _, part := range parts {
		if path.Base(part.Name) == doneMarker {
			finished[path.Dir(part.Name)] = true
		}
	}
	parts = slices.DeleteFunc(parts, func(part blob.Listed) bool { return finished[path.Dir(part.Name)] })
	return cmp.Or(f.deleteAll(ctx, parts)...)
}

package files

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An Entry is a record in a listing.
type Entry struct {
	// Key orders the listing. It is the same in all stores of a cluster.
	Key string
	// Record is the zero value if the file is being deleted, or if Err is set.
	Record Record
	Err    error
}

// Key returns the Entry.Key of a room's file.
func (f *Files) Key(id room.ID, file string) string { return lastTwo(f.record(id.App, id.Room, file)) }

// listing holds the sorted keys of the latest unfinished List, so that a page does not cost a
// listing of the store.
type listing struct {
	mu     sync.Mutex
	folder string
	keys   []string
}

// List returns up to limit records of an app whose keys follow after, and whether there are more.
// Files that are stored after the first page was read may be left out.
func (f *Files) List(ctx context.Context, app, after string, limit int) (page []Entry, more bool, _ error) {
	folder, l := path.Join(f.records(), f.appFolder(app)), &f.listing
	l.mu.Lock()
	keys, cached := l.keys, l.folder == folder && after != ""
	l.mu.Unlock()
	if !cached {
		listed, err := f.cfg.Store.List(ctx, folder)
		if err != nil {
			return nil, false, err
		}
		keys = make([]string, len(listed))
		for i, object := range listed {
			keys[i] = lastTwo(object.Name)
		}
		slices.Sort(keys)
	}
	first, _ := slices.BinarySearch(keys, after+"\x00")
	page, more = make([]Entry, min(limit, len(keys)-first)), len(keys)-first > limit
	l.mu.Lock()
	if more && !cached {
		l.folder, l.keys = folder, keys
	} else if !more && l.folder == folder {
		l.folder, l.keys = "", nil
	}
	l.mu.Unlock()
	forEach(ctx, len(page), func(i int) error {
		r, err := f.read(ctx, f.cfg.Store, app, path.Join(folder, keys[first+i]))
		if page[i] = (Entry{Key: keys[first+i], Err: ignoreNotExist(err)}); err == nil && !r.Leaving {
			page[i].Record = r
		}
		return nil
	})
	return page, more, ctx.Err()
}

// Unused reports whether no message refers to a file, including those that wait outside its room.
func (f *Files) Unused(ctx context.Context, r Record) (bool, error) {
	sent := r
	sent.Said = true // an upload alone is no reason to keep it
	found, err := f.cfg.Find(ctx, r)
	if err == nil && found.Seq == 0 && f.cfg.Awaited != nil {
		if slices.ContainsFunc(r.uploads(), func(u Upload) bool { return f.cfg.Awaited(ctx, sent, u.User) }) {
			return false, ctx.Err()
		}
		found, err = f.cfg.Find(ctx, r)
	}
	return err == nil && found.Seq == 0 || errors.Is(err, fs.ErrNotExist), ignoreNotExist(err)
}

// DeleteUnused deletes a room's file from this store, and reports whether the store had it. It
// fails with wire.CodeConflict if a message refers to the file.
func (f *Files) DeleteUnused(ctx context.Context, id room.ID, file string) (bool, error) {
	r, err := f.read(ctx, f.cfg.Store, id.App, f.record(id.App, id.Room, file))
	if err != nil {
		return false, ignoreNotExist(err)
	}
	inUse := wire.Errorf(wire.CodeConflict, "a sent or waiting message in room %q refers to file %s: delete the message instead", id.Room, file)
	if unused, err := f.Unused(ctx, r); !unused {
		return false, cmp.Or[error](err, inUse)
	}
	marked := r
	marked.Leaving = true
	if err := f.update(ctx, r, marked); err != nil {
		return false, ignoreNotExist(err)
	}
	if unused, err := f.Unused(ctx, marked); !unused { // a send may have found the file before the mark
		if !r.Leaving {
			err = cmp.Or(err, f.Reinstate(ctx, r))
		}
		return false, cmp.Or[error](err, inUse)
	}
	return true, f.deleteFile(ctx, marked)
}

package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/blob"
)

// A message may be on its way when another one with the same file goes: justSent is for how long a
// file stays after it was uploaded.
const justSent = 10 * time.Minute

// tidying is one pass over a store.
type tidying struct {
	files *Files
	apps  map[string]string // their names, by those in the store

	mu      sync.Mutex
	used    map[string]bool // folders of parts that must stay
	leaving []Record        // records that an earlier pass has marked
	entries map[string]bool // index entries that should exist
	// unreadable holds the apps and files, by their hashes, with a record that could
	// not be read. Such a record may use any folder of its file.
	unreadable map[string]bool
}

// Tidy removes what is there for no message any more, and of uploads what was not finished. A file
// is first served no more, and goes at the next time, so that nothing is built upon it meanwhile.
// apps are those that there are: of others all goes. A failure does not stop the pass: the error
// counts the failures, and the next pass retries them.
func (f *Files) Tidy(ctx context.Context, apps []string) error {
	t := &tidying{files: f, apps: f.named(apps), used: map[string]bool{}, entries: map[string]bool{}, unreadable: map[string]bool{}}
	// The index is listed first, so that the records of all listed entries are listed too.
	index, indexErr := f.cfg.Store.List(ctx, f.index())
	records, err := f.cfg.Store.List(ctx, f.records())
	if err != nil {
		return f.summarize([]error{err})
	}
	errs := forEach(ctx, len(records), func(i int) error { return t.record(ctx, records[i].Name) })
	if ctx.Err() != nil { // some records were not read
		return ctx.Err()
	}
	errs = append(errs, t.deleteUnused(ctx)...)
	if indexErr == nil {
		errs = append(errs, t.repairIndex(ctx, index)...)
	}
	return f.summarize(append(errs, indexErr))
}

// named returns the names of apps by those that they have in the store.
func (f *Files) named(apps []string) map[string]string {
	names := map[string]string{}
	for _, app := range apps {
		names[f.hashed("app", app)] = app
	}
	return names
}

// appOf is what stands for the app in the name of a record.
func appOf(record string) string { return path.Base(path.Dir(path.Dir(record))) }

// fileOf is what stands for the file in the name of a record or an index entry.
func fileOf(name string) string { return path.Base(path.Dir(name)) }

// record looks at one record.
func (t *tidying) record(ctx context.Context, name string) error {
	f := t.files
	app, ok := t.apps[appOf(name)]
	if !ok {
		return there(f.cfg.Store.Delete(ctx, name))
	}
	var r Record
	sealed, err := f.cfg.Store.Get(ctx, name)
	if err == nil {
		r, err = f.recordIn(app, name, sealed)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	t.note(name, r, err)
	if err != nil {
		return fmt.Errorf("cannot read the record %s of app %s: %w", name, app, err)
	}
	if r.Leaving {
		return nil
	}
	var renewErr error
	if f.cfg.Old(app, sealed) {
		renewErr = there(f.renew(ctx, r, name))
	}
	next, err := f.judge(ctx, r)
	if err != nil {
		f.cfg.Log.Debug("cannot check whether a file is in use", "app", app, "room", r.Room, "err", err)
		return renewErr // it stays
	}
	if renewErr != nil && !next.Leaving { // a new record would hide that parts have the old key
		return renewErr
	}
	if err = f.update(ctx, r, next); errors.Is(err, errChanged) {
		return nil
	}
	return there(err)
}

// note remembers what a record needs, or that it could not be read.
func (t *tidying) note(name string, r Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err != nil:
		t.unreadable[appOf(name)], t.unreadable[fileOf(name)] = true, true
	case r.Leaving:
		t.leaving = append(t.leaving, r)
	default:
		t.used[r.Folder] = true
		t.keepEntries(r)
	}
}

func (t *tidying) keepEntries(r Record) {
	for _, u := range r.uploads() {
		t.entries[t.files.indexEntry(r.App, u.User, t.files.record(r.App, r.Room, r.File))] = true
	}
}

// judge looks for the message that has a file, and drops the uploads whose messages are gone.
func (f *Files) judge(ctx context.Context, r Record) (Record, error) {
	found, err := f.cfg.Find(ctx, r)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		r.Leaving = true
	case err != nil:
		return r, err
	case found.Seq > 0:
		r.After, r.Said = found.Seq-1, true
		return f.dropExpired(ctx, r, found)
	default:
		r.After, r.Said = found.Upto, r.Said || found.Gone
		r.Leaving = f.expired(r.Since, r.Said)
	}
	return r, nil
}

// dropExpired removes the uploads without a message from the record of a file that is in use.
func (f *Files) dropExpired(ctx context.Context, r Record, found Found) (Record, error) {
	if len(r.Uploads) < 2 {
		return r, nil
	}
	var kept []Upload
	for _, u := range r.Uploads {
		u, sent, err := f.track(ctx, r, u)
		if err != nil {
			return r, err
		}
		if sent || !f.expired(u.Since, u.Said) {
			kept = append(kept, u)
		}
	}
	if len(kept) == 0 {
		kept = []Upload{uploadOf(r, found)}
	}
	return f.withUploads(r, kept), nil
}

// deleteUnused deletes the parts that no record needs, and then the records that are
// Leaving. A record stays while one of its parts does, so that the next pass retries.
func (t *tidying) deleteUnused(ctx context.Context) []error {
	f := t.files
	all, err := f.cfg.Store.List(ctx, f.parts())
	if err != nil {
		return []error{err}
	}
	gone, remains := map[string]bool{}, map[string]bool{}
	for _, r := range t.leaving {
		remains[r.Folder] = t.unreadable[f.hashed("file", r.App, r.File)]
		gone[r.Folder] = !remains[r.Folder]
	}
	unused := t.unusedParts(all, gone)
	errs := f.deleteAll(ctx, unused)
	for i, err := range errs {
		if err != nil {
			remains[f.folderOf(unused[i].Name)] = true
		}
	}
	return append(errs, forEach(ctx, len(t.leaving), func(i int) (err error) {
		r := t.leaving[i]
		if !remains[r.Folder] {
			err = f.deleteRecord(ctx, r)
		}
		if remains[r.Folder] || err != nil {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.keepEntries(r)
		}
		return err
	})...)
}

// unusedParts returns the parts of files that have gone, and of uploads that were begun long ago.
// It counts the others.
func (t *tidying) unusedParts(all []blob.Listed, gone map[string]bool) (unused []blob.Listed) {
	f := t.files
	newest := map[string]time.Time{}
	for _, l := range all {
		if folder := path.Dir(l.Name); l.Changed.After(newest[folder]) {
			newest[folder] = l.Changed
		}
	}
	stored := map[string]int64{}
	for _, l := range all {
		folder := f.folderOf(l.Name)
		hashed, _, _ := strings.Cut(folder, "/")
		app, ok := t.apps[hashed]
		abandoned := !t.unreadable[hashed] && f.cfg.Now().Sub(newest[path.Dir(l.Name)]) > UploadLife+time.Hour
		if !ok || !t.used[folder] && (gone[folder] || abandoned) {
			unused = append(unused, l)
			continue
		}
		stored[app] += l.Size
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stored = stored
	return unused
}

// repairIndex deletes obsolete index entries, and adds those of records that an earlier
// release wrote or another node handed off.
func (t *tidying) repairIndex(ctx context.Context, index []blob.Listed) []error {
	f := t.files
	var obsolete []blob.Listed
	for _, entry := range index {
		if !t.entries[entry.Name] && !t.unreadable[fileOf(entry.Name)] {
			obsolete = append(obsolete, entry)
		}
		delete(t.entries, entry.Name)
	}
	errs := f.deleteAll(ctx, obsolete)
	if !f.tracksUploads() {
		return errs
	}
	missing := slices.Collect(maps.Keys(t.entries))
	return append(errs, forEach(ctx, len(missing), func(i int) error { return f.cfg.Store.Put(ctx, missing[i], nil) })...)
}

// renew seals a file again, since the app has another key by now. The record is the last, and so says
// whether all was.
func (f *Files) renew(ctx context.Context, r Record, name string) error {
	for _, object := range f.objects(r, name) {
		if err := f.reencrypt(ctx, r.App, object); err != nil {
			return err
		}
	}
	return nil
}

func (f *Files) reencrypt(ctx context.Context, app, name string) error {
	defer f.lock(name)()
	data, err := f.cfg.Store.Get(ctx, name)
	if err == nil {
		data, err = f.cfg.Open(app, name, data)
	}
	if err != nil {
		return err
	}
	return f.replace(ctx, app, name, data)
}

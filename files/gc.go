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

	"github.com/starling-im/starling/blob"
)

// gcPass is one garbage collection pass over a store.
type gcPass struct {
	files *Files
	apps  map[string]string // app names, by hash
	lost  map[string]bool   // by hash; see spareLostApps
	visit func(Record)      // see Sweep

	mu      sync.Mutex
	used    map[string]bool // folders of parts that must stay
	leaving []Record        // records that an earlier pass has marked
	entries map[string]bool // index entries that should exist
	// unreadable holds the apps and files, by their hashes, with a record that could
	// not be read. Such a record may use any folder of its file.
	unreadable map[string]bool
}

// Tidy garbage-collects abandoned uploads and files that no message refers to, and re-encrypts
// files that use an old key. One pass marks a file as Leaving and the next deletes it, so that no
// concurrent upload reuses parts that are being deleted.
//
// apps must list all existing apps: the files of any other app are deleted. A failure does not stop
// the pass: the error counts the failures, and the next pass retries them.
func (f *Files) Tidy(ctx context.Context, apps []string) error { return f.Sweep(ctx, apps, nil) }

// Sweep is Tidy for a caller that decides when to Review and Release the files of the given apps.
// It passes their records to visit, concurrently, including those that are Leaving.
func (f *Files) Sweep(ctx context.Context, apps []string, visit func(Record)) error {
	t := &gcPass{files: f, visit: visit, apps: f.appsByHash(apps), used: map[string]bool{}, entries: map[string]bool{}, unreadable: map[string]bool{}}
	// The index is listed first, so that the records of all listed entries are listed too.
	index, indexErr := f.cfg.Store.List(ctx, f.index())
	records, err := f.cfg.Store.List(ctx, f.records())
	if err == nil && len(records) > 0 {
		err = t.refreshApps(ctx, f.records(), records)
	}
	if err != nil {
		return f.summarize([]error{err})
	}
	records = t.spareLostApps(ctx, records)
	errs := forEach(ctx, len(records), func(i int) error { return t.visitRecord(ctx, records[i].Name) })
	if ctx.Err() != nil { // some records were not read
		return ctx.Err()
	}
	errs = append(errs, t.deleteUnused(ctx)...)
	if indexErr == nil {
		errs = append(errs, t.repairIndex(ctx, index)...)
	}
	return f.summarize(append(errs, indexErr))
}

// refreshApps follows each listing, which may have objects of an app that is newer than the pass.
func (t *gcPass) refreshApps(ctx context.Context, folder string, listed []blob.Listed) error {
	f := t.files
	if t.visit != nil && !slices.ContainsFunc(listed, func(l blob.Listed) bool {
		hashed, _, _ := strings.Cut(strings.TrimPrefix(l.Name, folder+"/"), "/")
		return t.apps[hashed] == ""
	}) {
		return nil // nothing will be deleted for lack of its app
	}
	if f.cfg.CheckApps != nil {
		if err := f.cfg.CheckApps(ctx); err != nil {
			return err
		}
	}
	if f.cfg.Apps != nil {
		t.apps = f.appsByHash(f.cfg.Apps())
	}
	return nil
}

// appsByHash maps the hashes used in object names to app names.
func (f *Files) appsByHash(apps []string) map[string]string {
	names := map[string]string{}
	for _, app := range apps {
		names[f.appFolder(app)] = app
	}
	return names
}

// appOf returns the app's hash from the name of a record.
func appOf(record string) string { return path.Base(path.Dir(path.Dir(record))) }

// fileOf returns the file's hash from the name of a record or an index entry.
func fileOf(name string) string { return path.Base(path.Dir(name)) }

// visitRecord reads one record, and updates, re-encrypts or deletes it as needed.
func (t *gcPass) visitRecord(ctx context.Context, name string) error {
	f := t.files
	app, ok := t.apps[appOf(name)]
	if !ok {
		return f.deleteObject(ctx, name)
	}
	var r Record
	sealed, err := f.cfg.Store.Get(ctx, name)
	if err == nil {
		r, err = f.decodeRecord(app, name, sealed)
	}
	// A record that is gone counts as unreadable: since the listing, another room may have linked its parts.
	t.mark(name, r, err)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the record %s of app %s: %w", name, app, err)
	}
	if t.visit != nil {
		defer t.visit(r)
		return f.renew(ctx, r, sealed)
	}
	if _, err = f.review(ctx, r, sealed); errors.Is(err, errChanged) || errors.Is(err, errUndecided) {
		return nil
	}
	return ignoreNotExist(err)
}

// mark remembers the objects that a record needs, or that the record could not be read.
func (t *gcPass) mark(name string, r Record, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err != nil:
		t.unreadable[appOf(name)], t.unreadable[fileOf(name)] = true, true
	case r.Leaving && t.visit == nil:
		t.leaving = append(t.leaving, r)
	default:
		t.used[r.Folder] = true
		t.keepEntries(r)
	}
}

func (t *gcPass) keepEntries(r Record) {
	for _, u := range r.uploads() {
		t.entries[t.files.indexEntry(r.App, u.User, t.files.record(r.App, r.Room, r.File))] = true
	}
}

// deleteUnused deletes the parts that no record needs, and then the records that are
// Leaving. A record stays while one of its parts does, so that the next pass retries.
func (t *gcPass) deleteUnused(ctx context.Context) []error {
	f := t.files
	all, err := f.cfg.Store.List(ctx, f.parts())
	if err == nil && len(all) > 0 {
		err = t.refreshApps(ctx, f.parts(), all)
	}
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

// unusedParts returns the parts of deleted files and abandoned uploads. It recomputes each app's
// usage from the remaining parts.
func (t *gcPass) unusedParts(all []blob.Listed, gone map[string]bool) (unused []blob.Listed) {
	f := t.files
	newest := f.recentWrites(t.used)
	for _, l := range all {
		if folder := f.folderOf(l.Name); l.Changed.After(newest[folder]) {
			newest[folder] = l.Changed
		}
	}
	stored := map[string]int64{}
	for _, l := range all {
		folder := f.folderOf(l.Name)
		hashed, _, _ := strings.Cut(folder, "/")
		app, ok := t.apps[hashed]
		if t.lost[hashed] || !ok && t.used[folder] { // the next pass decides about an app that has just ended
			continue
		}
		abandoned := !t.unreadable[hashed] && f.cfg.Earliest().Sub(newest[folder]) > abandonedAge
		if !ok || !t.used[folder] && (gone[folder] || abandoned) {
			unused = append(unused, l)
			continue
		}
		if f.counts(folder) {
			stored[app] += l.Size
		}
	}
	f.forgetFolders(all)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stored, f.measured = stored, true
	return unused
}

// repairIndex deletes obsolete index entries, and adds those of records that an earlier
// release wrote or another node handed off.
func (t *gcPass) repairIndex(ctx context.Context, index []blob.Listed) []error {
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

// Reencrypt gives all of an app's objects the current key. Unlike Tidy it reads every part, because
// a record can be newer than its parts, and an unfinished upload has none. It fails while a
// versioned bucket keeps earlier versions.
func (f *Files) Reencrypt(ctx context.Context, app string) error {
	var kept []error
	for _, folder := range []string{f.parts(), f.records()} {
		objects, err := f.cfg.Store.List(ctx, path.Join(folder, f.appFolder(app)))
		if err == nil {
			err = f.summarize(forEach(ctx, len(objects), func(i int) error { return ignoreNotExist(f.reencrypt(ctx, app, objects[i].Name)) }))
		}
		if err != nil {
			return err
		}
		kept = append(kept, f.deleteOldVersions(ctx, path.Join(folder, f.appFolder(app))))
	}
	return f.summarize(kept)
}

// reencryptFile encrypts a file with the app's current key. The record is rewritten last, so its
// key shows whether the work was completed.
func (f *Files) reencryptFile(ctx context.Context, r Record, name string) error {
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
	if err != nil || !f.cfg.Old(app, data) {
		return err
	}
	if data, err = f.cfg.Open(app, name, data); err != nil {
		return err
	}
	return f.replace(ctx, app, name, data)
}

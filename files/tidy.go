package files

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"
)

// A message may be on its way when another one with the same file goes: justSent is for how long a
// file stays after it was uploaded.
const justSent = 10 * time.Minute

// tidying is one look through a store.
type tidying struct {
	files *Files
	used  map[string]bool   // folders of parts that a record names
	gone  map[string]bool   // those of records that have gone now
	apps  map[string]string // their names, by those in the store
}

// Tidy removes what is there for no message any more, and of uploads what was not finished. A file
// is first served no more, and goes at the next time, so that nothing is built upon it meanwhile.
// apps are those that there are: of others all goes.
func (f *Files) Tidy(ctx context.Context, apps []string) error {
	t := &tidying{files: f, used: map[string]bool{}, gone: map[string]bool{}, apps: f.named(apps)}
	all, err := f.cfg.Store.List(ctx, f.records())
	if err != nil {
		return err
	}
	for _, l := range all {
		if err := t.record(ctx, l.Name); err != nil {
			return err // else what it uses would seem to be used by none
		}
	}
	return t.parts(ctx)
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

// record looks at one record.
func (t *tidying) record(ctx context.Context, name string) error {
	f := t.files
	app, ok := t.apps[appOf(name)]
	if !ok {
		return there(f.cfg.Store.Delete(ctx, name))
	}
	sealed, err := f.cfg.Store.Get(ctx, name)
	if err != nil {
		return there(err)
	}
	r, err := f.recordIn(app, name, sealed)
	if err != nil {
		return err
	}
	if r.Leaving {
		t.gone[r.Folder] = true
		return there(f.cfg.Store.Delete(ctx, name))
	}
	t.used[r.Folder] = true
	if f.cfg.Old(app, sealed) {
		if err := f.renew(ctx, r, name); err != nil {
			return there(err)
		}
	}
	next, err := f.judge(ctx, r)
	if err != nil {
		f.cfg.Log.Debug("cannot check whether a file is in use", "app", app, "room", r.Room, "err", err)
		return nil // it stays
	}
	if next.After == r.After && next.Said == r.Said && next.Leaving == r.Leaving {
		return nil
	}
	if is, err := f.read(ctx, f.cfg.Store, app, name); err != nil || is.Since != r.Since {
		return there(err) // it was uploaded again meanwhile
	}
	return f.write(ctx, next)
}

// judge looks for the message that has a file.
func (f *Files) judge(ctx context.Context, r Record) (Record, error) {
	found, err := f.cfg.Find(ctx, r)
	age := f.cfg.Now().Sub(time.UnixMilli(r.Since))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		r.Leaving = true
	case err != nil:
		return r, err
	case found.Seq > 0:
		r.After, r.Said = found.Seq-1, true
	default:
		r.After, r.Said = found.Upto, r.Said || found.Gone
		r.Leaving = age > UploadLife || r.Said && age > justSent
	}
	return r, nil
}

// parts removes those that no record names: of files that have gone, and of uploads that were begun
// long ago. It counts the others.
func (t *tidying) parts(ctx context.Context) error {
	f := t.files
	all, err := f.cfg.Store.List(ctx, f.parts())
	if err != nil {
		return err
	}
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
		abandoned := f.cfg.Now().Sub(newest[path.Dir(l.Name)]) > UploadLife+time.Hour
		if !ok || !t.used[folder] && (t.gone[folder] || abandoned) {
			if err := there(f.cfg.Store.Delete(ctx, l.Name)); err != nil {
				return err
			}
			continue
		}
		stored[app] += l.Size
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stored = stored
	return nil
}

// renew seals a file again, since the app has another key by now. The record is the last, and so says
// whether all was.
func (f *Files) renew(ctx context.Context, r Record, name string) error {
	for _, name := range f.objects(r, name) {
		data, err := f.cfg.Store.Get(ctx, name)
		if err == nil {
			data, err = f.cfg.Open(r.App, name, data)
		}
		if err == nil {
			err = f.put(ctx, r.App, name, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

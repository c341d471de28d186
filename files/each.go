package files

import "context"

// objects returns the names of all stored objects of a file in a room, with the record last.
func (f *Files) objects(r Record, record string) (names []string) {
	for _, part := range r.Parts {
		names = append(names, f.part(r.Folder, part))
	}
	if r.Thumb {
		names = append(names, f.part(r.Folder, thumbName))
	}
	return append(names, record)
}

// Each calls do for every file record of the given apps. It passes the names of the file's stored
// objects in a safe order for copying to another store: the record comes last.
func (f *Files) Each(ctx context.Context, apps []string, do func(r Record, objects []string) error) error {
	all, err := f.cfg.Store.List(ctx, f.records())
	names := f.appsByHash(apps)
	for _, l := range all {
		app, ok := names[appOf(l.Name)]
		if !ok {
			continue
		}
		r, err := f.read(ctx, f.cfg.Store, app, l.Name)
		if err == nil {
			err = do(r, f.objects(r, l.Name))
		}
		if ignoreNotExist(err) != nil {
			return err
		}
	}
	return err
}

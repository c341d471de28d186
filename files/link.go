package files

import (
	"cmp"
	"context"
	"errors"

	"github.com/starling-im/starling/room"
)

// Rooms returns up to limit rooms of an app that have a file in this store.
func (f *Files) Rooms(ctx context.Context, app, file string, limit int) ([]string, error) {
	all, err := f.cfg.Store.List(ctx, f.recordFolder(app, file))
	if err != nil {
		return nil, err
	}
	records := make([]Record, min(len(all), limit))
	err = errors.Join(forEach(ctx, len(records), func(i int) (err error) {
		records[i], err = f.read(ctx, f.cfg.Store, app, all[i].Name)
		return ignoreNotExist(err)
	})...)
	var rooms []string
	for _, r := range records {
		if r.Room != "" && !r.Leaving {
			rooms = append(rooms, r.Room)
		}
	}
	return rooms, err
}

// Link adds a file that is already stored for the room source to the room l.Room, without
// transferring the content again. The caller must check that l.User can read source. The name and
// type default to those that l.User sees in source.
//
// A backend that uploads a file and sends it for a user passes its own name as replaces. The upload
// then belongs to the user, and is erased with the user.
func (f *Files) Link(ctx context.Context, source string, l Signed, replaces string) error {
	r, err := f.Record(ctx, f.cfg.Node, room.ID{App: l.App, Room: source}, l.File)
	if err != nil {
		return err
	}
	if l.Check() != nil {
		l.Name, l.Type = "", ""
	}
	if l.Name == "" || l.Type == "" {
		seen := f.Describe(ctx, r, cmp.Or(replaces, l.User))
		l.Name, l.Type = cmp.Or(l.Name, seen.Name), cmp.Or(l.Type, seen.Type)
	}
	return f.addUpload(ctx, r, l, replaces)
}

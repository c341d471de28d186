package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Who was erased after a backup was made does not come back with it. Each app has a room that knows
// them, so that later backups do too, and the mesh itself.

// erased gathers who was erased, from the mesh and from the backups from m on. What cannot be read of
// later ones is no reason not to restore m: it is in Restored.Unknown.
func (r *restoration) erased(ctx context.Context, a *Archive, m *Manifest) error {
	all, harms, err := a.List(ctx)
	if err != nil {
		return err
	}
	for _, h := range harms {
		if h.Object > m.file {
			r.done.Unknown = append(r.done.Unknown, h.Object+" is damaged: "+h.Problem)
		}
	}
	read := map[string]bool{} // layers, which backups share
	for _, b := range all {
		for _, l := range b.Layers {
			if b.Name < m.Name || len(l.Index) == 0 || read[l.Index[0].Hash] {
				continue
			}
			read[l.Index[0].Hash] = true
			err := r.erasedIn(ctx, a, &Manifest{Layers: []Layer{l}})
			if d := (*Damaged)(nil); errors.As(err, &d) || errors.Is(err, ErrNoKey) || errors.Is(err, ErrOtherKey) || errors.Is(err, ErrPlain) {
				r.done.Unknown = append(r.done.Unknown, b.Name+" cannot be read: "+err.Error())
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// erasedIn adds those whom a layer knows.
func (r *restoration) erasedIn(ctx context.Context, a *Archive, layer *Manifest) error {
	wanted, err := a.objectsOf(ctx, layer, func(id room.ID) bool { return id.Room == room.ErasedRoom })
	if err != nil {
		return err
	}
	return a.scan(ctx, layer, wanted, func(p piece) error {
		for _, part := range p.parts {
			if part.Room != room.ErasedRoom {
				continue
			}
			for _, b := range part.Events {
				e, err := wire.DecodeEvent(b)
				if err != nil {
					return err
				}
				event := e.Room()
				r.gone(part.App).Note(&event)
			}
		}
		return p.err
	})
}

// gone are the users of an app who were erased.
func (r *restoration) gone(app string) room.Erased {
	if r.users[app] == nil {
		r.users[app] = room.Erased{}
	}
	return r.users[app]
}

// leaveOut leaves out rooms that were deleted, and the inboxes of these users, unless they came back
// later. Where the mesh knows of some who were erased, the room that says so goes on there.
func (r *restoration) leaveOut() {
	for app, users := range r.users {
		for name, until := range users.Rooms() {
			if id := (room.ID{App: app, Room: name}); r.have[id].state.TS <= until {
				delete(r.have, id)
				delete(r.have, room.ID{App: app, Room: room.Companion(name)})
			}
		}
	}
	for _, app := range r.knows {
		delete(r.have, room.ID{App: app, Room: room.ErasedRoom})
	}
}

// forget removes from events of a room what these users had said, and keeps in who those of them who may be
// in the room then.
func (r *restoration) forget(id room.ID, events [][]byte, who room.Erased) ([][]byte, error) {
	gone := r.users[id.App]
	if len(gone) == 0 {
		return events, nil
	}
	events = slices.Clone(events) // the part has them too
	for i, b := range events {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return nil, err
		}
		event := e.Room()
		gone.Follow(id, &event, who)
		if gone.Forget(id, &event) {
			events[i] = wire.EncodeRoomEvent(&event)
		}
	}
	return events, nil
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Harm is an object of a backup that is damaged, and the rooms that lack something by it.
type Harm struct {
	Object  string    `json:"object"`
	Problem string    `json:"problem"`
	Rooms   []room.ID `json:"rooms"`
}

// verification is a backup being verified.
type verification struct {
	a        *Archive
	m        *Manifest
	progress func(Progress)
	so       Progress
	harms    []Harm

	have map[room.ID]known      // rooms that are not at their end yet; nil = an index is damaged
	are  map[room.ID]room.State // how far they are
}

// Verify reads all of a backup, and follows each room from its first event to the state that
// it should have. It returns what is damaged; the error is of what cannot be read at all.
func (a *Archive) Verify(ctx context.Context, m *Manifest, progress func(Progress)) ([]Harm, error) {
	v := &verification{a: a, m: m, progress: progress, are: make(map[room.ID]room.State)}
	_, err := a.get(ctx, m.Apps)
	if err := v.harmed(err); err != nil {
		return nil, err
	}
	v.have, err = a.rooms(ctx, m)
	if err := v.harmed(err); err != nil {
		return nil, err
	}
	if err := a.scan(ctx, m, func(int, int) bool { return true }, func(p piece) error { return v.piece(ctx, p) }); err != nil {
		return nil, err
	}
	for id, k := range v.have {
		v.harms = append(v.harms, Harm{m.Name, fmt.Sprintf("room %s ends at event %d, expected %d", id.Room, v.are[id].Head, k.state.Head), []room.ID{id}})
	}
	return v.harms, nil
}

// harmed notes what is damaged, and returns every other error.
func (v *verification) harmed(err error, rooms ...room.ID) error {
	var d *Damaged
	if !errors.As(err, &d) {
		return err
	}
	v.harms = append(v.harms, Harm{d.Object, d.Problem, rooms})
	return nil
}

func (v *verification) piece(ctx context.Context, p piece) error {
	if p.err != nil {
		return v.lost(ctx, p)
	}
	var harmed []room.ID
	problem := ""
	for _, part := range p.parts {
		id := room.ID{App: part.App, Room: part.Room}
		v.so.add(part)
		k, ok := v.have[id]
		if !ok || !k.in(p.layer) {
			continue
		}
		is, ok := v.are[id]
		if !ok {
			is.Access = k.state.Access
		}
		is, _, err := follow(is, id, part, math.MaxInt64)
		if is.Head == k.state.Head && is.Digest != k.state.Digest {
			err = fmt.Errorf("room %s does not match its recorded state", id.Room)
		}
		switch {
		case err != nil:
			problem = err.Error()
			harmed = append(harmed, id)
			v.forget(id)
		case is.Head == k.state.Head:
			v.forget(id)
			v.so.Rooms++
		default:
			v.are[id] = is
		}
	}
	if problem != "" {
		v.harms = append(v.harms, Harm{path.Join(objects, p.Hash), problem, harmed})
	}
	if v.progress != nil {
		v.progress(v.so)
	}
	return nil
}

func (v *verification) forget(id room.ID) {
	delete(v.have, id)
	delete(v.are, id)
}

// lost notes which rooms have events in an object that cannot be read.
func (v *verification) lost(ctx context.Context, p piece) error {
	var rooms []room.ID
	if v.have != nil {
		err := v.a.index(ctx, v.m.Layers[p.layer], func(number int, part *wire.Part) error {
			if id := (room.ID{App: part.App, Room: part.Room}); number == p.number {
				if v.have[id].in(p.layer) {
					rooms = append(rooms, id)
				}
				v.forget(id)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return v.harmed(p.err, rooms...)
}

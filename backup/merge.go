package backup

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// mergeLayers is the number of consecutive small layers that triggers a merge. Each layer costs
// store requests in every backup and restore, and hourly backups would add 8,760 layers a year.
const mergeLayers = 48

// merge combines the trailing small layers of m, if there are at least mergeLayers. archived
// describes the rooms in m.
func (a *Archive) merge(ctx context.Context, m *Manifest, archived map[room.ID]archivedRoom) error {
	first := len(m.Layers)
	for first > 0 && m.Layers[first-1].size() < objectBytes {
		first--
	}
	if len(m.Layers)-first < mergeLayers {
		return nil
	}
	w := a.newWriter(ctx, m.Name)
	w.layer.Since = (&Manifest{Layers: m.Layers[first:]}).Since()
	ends := map[room.ID]*wire.Part{}
	err := a.scan(w.ctx, m, func(layer, _ int) bool { return layer >= first }, func(p dataObject) error {
		for _, part := range p.parts {
			id := room.ID{App: part.App, Room: part.Room}
			if k := archived[id]; k.in(p.layer) {
				ends[id] = &wire.Part{App: id.App, Room: id.Room, AfterSeq: k.state.Head, State: k.state.Append(nil), Region: k.region}
				if err := w.add([]*wire.Part{part}); err != nil {
					return err
				}
			}
		}
		return p.err
	})
	for some := range slices.Chunk(slices.Collect(maps.Values(ends)), indexRooms) {
		if err == nil {
			err = w.add(some)
		}
	}
	merged := &Manifest{Layers: slices.Clone(m.Layers[:first])}
	err = w.finish(merged, err)
	var d *Damaged
	switch {
	case err == nil:
		m.Layers = merged.Layers
	case errors.As(err, &d): // keep the layers unmerged: their readable objects are still useful
		return nil
	}
	return err
}

package backup

import (
	"context"
	"errors"
	"strconv"
	"sync"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// dataObject is a decoded object of Layer.Data, or the error from reading it.
type dataObject struct {
	layer, number int // indexes into Manifest.Layers and Layer.Data
	Object
	parts []*wire.Part
	err   error
}

// readAhead is the number of objects that are read concurrently.
const readAhead = 2

// scan calls each for the wanted data objects, in order, and reads ahead in the background.
func (a *Archive) scan(ctx context.Context, m *Manifest, wanted func(layer, number int) bool, each func(dataObject) error) error {
	ctx, stop := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	ahead := make(chan chan dataObject, readAhead-1)
	reading.Go(func() {
		defer close(ahead)
		for i, l := range m.Layers {
			for k, o := range l.Data {
				if !wanted(i, k) {
					continue
				}
				read := make(chan dataObject, 1)
				select {
				case ahead <- read:
				case <-ctx.Done():
					return
				}
				reading.Go(func() { read <- a.readData(ctx, dataObject{layer: i, number: k, Object: o}) })
			}
		}
	})
	for read := range ahead {
		if err := each(<-read); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (a *Archive) readData(ctx context.Context, p dataObject) dataObject {
	p.err = a.parts(ctx, p.Object, func(some *wire.Parts) error {
		p.parts = append(p.parts, some.Parts...)
		return nil
	})
	return p
}

// index calls each for every index entry of a layer, with the position of the entry's object in
// l.Data.
func (a *Archive) index(ctx context.Context, l Layer, each func(number int, p *wire.Part) error) error {
	for _, o := range l.Index {
		err := a.parts(ctx, o, func(some *wire.Parts) error {
			number, err := strconv.Atoi(some.Copy)
			for _, p := range some.Parts {
				err = errors.Join(err, each(number, p))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// archivedRoom is a room's state and location in a backup.
type archivedRoom struct {
	state  room.State
	region string // to which the room had moved, or ""
	// since is the layer with the room's first event, and last the layer with its latest state.
	// Events in layers outside this range belong to another epoch or to an incomplete copy.
	since, last int
	seen        bool // the running backup has found the room in a snapshot
	ahead       bool // and only at a replica that is behind the archive
}

// in reports whether a layer may hold events of the room's current history.
func (k archivedRoom) in(layer int) bool {
	return k.state.Head > 0 && k.since <= layer && layer <= k.last
}

// rooms reads all rooms from a backup's indexes. It needs about 200 bytes of memory per room.
func (a *Archive) rooms(ctx context.Context, m *Manifest) (map[room.ID]archivedRoom, error) {
	all := make(map[room.ID]archivedRoom, m.Rooms)
	for i, l := range m.Layers {
		begun := map[room.ID]bool{} // in this layer
		err := a.index(ctx, l, func(_ int, p *wire.Part) (err error) {
			id := room.ID{App: p.App, Room: p.Room}
			if p.AfterSeq == 0 {
				begun[id] = true
			}
			if p.State == nil {
				return nil
			}
			k := all[id]
			if k.last = i; begun[id] {
				k.since = i
			}
			k.state, err = room.DecodeState(p.State)
			k.region = p.Region
			all[id] = k
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// replay applies the events of p up to the time until, in Unix milliseconds, and returns the new
// state and the applied events. They must continue the room's history. Events up to state.Head are
// skipped: an incomplete earlier backup may have stored them too.
func replay(state room.State, id room.ID, p *wire.Part, until int64) (after room.State, applied [][]byte, err error) {
	if p.AfterSeq > state.Head {
		return state, nil, wire.Errorf(wire.CodeConflict, "room %s has a gap: event %d follows event %d", id.Room, p.AfterSeq+1, state.Head)
	}
	applied = p.Events[min(state.Head-p.AfterSeq, uint64(len(p.Events))):]
	for i, b := range applied {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return state, nil, err
		}
		event := e.Room()
		if event.CommitTime() > until {
			return state, applied[:i], nil
		}
		state, err = state.Next(id, &event)
		if err != nil {
			return state, nil, err
		}
	}
	return state, applied, nil
}

package backup

import (
	"context"
	"errors"
	"strconv"
	"sync"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// piece is one object with events.
type piece struct {
	layer, number int // in Manifest.Layers, and in Data of that
	Object
	parts []*wire.Part
	err   error
}

// readAhead is how many objects are read at one time.
const readAhead = 2

// scan calls each for the objects with events that are wanted, in their order, while others
// are read ahead.
func (a *Archive) scan(ctx context.Context, m *Manifest, wanted func(layer, number int) bool, each func(piece) error) error {
	ctx, stop := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer stop()
	ahead := make(chan chan piece, readAhead-1)
	reading.Go(func() {
		defer close(ahead)
		for i, l := range m.Layers {
			for k, o := range l.Data {
				if !wanted(i, k) {
					continue
				}
				read := make(chan piece, 1)
				select {
				case ahead <- read:
				case <-ctx.Done():
					return
				}
				reading.Go(func() { read <- a.piece(ctx, piece{layer: i, number: k, Object: o}) })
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

func (a *Archive) piece(ctx context.Context, p piece) piece {
	p.err = a.parts(ctx, p.Object, func(some *wire.Parts) error {
		p.parts = append(p.parts, some.Parts...)
		return nil
	})
	return p
}

// index calls each for the rooms in the objects of a layer, and says in which they are.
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

// known is what a backup has of a room.
type known struct {
	state room.State
	// since is the first layer of its events, last that of its state. What others have is of
	// another epoch, or never became whole.
	since, last int
	seen        bool // since this backup began
}

// in reports whether a layer may have events of the room as it is.
func (k known) in(layer int) bool { return k.state.Head > 0 && k.since <= layer && layer <= k.last }

// rooms reads what a backup has of each room. It takes some 200 bytes of memory for each.
func (a *Archive) rooms(ctx context.Context, m *Manifest) (map[room.ID]known, error) {
	all := make(map[room.ID]known, m.Rooms)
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
			all[id] = k
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// follow returns a room after the events of a part until a time, Unix ms, and those of them
// that are new. They must fit to what was before. Some may have been there: those of a backup
// that lacked the rest.
func follow(is room.State, id room.ID, p *wire.Part, until int64) (after room.State, news [][]byte, err error) {
	if p.AfterSeq > is.Head {
		return is, nil, wire.Errorf(wire.CodeConflict, "room %s has a gap: event %d follows event %d", id.Room, p.AfterSeq+1, is.Head)
	}
	news = p.Events[min(is.Head-p.AfterSeq, uint64(len(p.Events))):]
	for i, b := range news {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return is, nil, err
		}
		if e.TsMs > until {
			return is, news[:i], nil
		}
		event := e.Room()
		is, err = is.Next(id, &event)
		if err != nil {
			return is, nil, err
		}
	}
	return is, news, nil
}

package backup

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// objectBytes is the uncompressed size at which an object is stored.
	objectBytes = 8 << 20
	// maxConcurrentPuts limits the objects that are compressed and stored concurrently.
	maxConcurrentPuts = 2
	// indexRooms is the number of index entries that fit into a frame.
	indexRooms = 4096
)

// writer builds a layer from parts. It is safe for concurrent use, but the parts of one room must
// be added in order.
type writer struct {
	a       *Archive
	ctx     context.Context
	stop    context.CancelCauseFunc
	slots   chan struct{}
	packing sync.WaitGroup

	mu    sync.Mutex
	layer Layer
	data  []byte // the next object of the layer's Data
	rooms []*wire.Part
	in    map[room.ID]int // indexes into rooms
	index []byte          // the next object of the layer's Index
}

func (a *Archive) newWriter(ctx context.Context, layer string) *writer {
	w := &writer{a: a, slots: make(chan struct{}, maxConcurrentPuts), layer: Layer{Backup: layer}, in: make(map[room.ID]int)}
	w.ctx, w.stop = context.WithCancelCause(ctx)
	return w
}

// add appends parts to the layer. The last part of a room must carry its state.
func (w *writer) add(parts []*wire.Part) error {
	stored := &wire.Parts{}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range parts {
		for _, e := range p.Events {
			w.layer.Bytes += int64(len(e))
		}
		id := room.ID{App: p.App, Room: p.Room}
		if i, ok := w.in[id]; !ok {
			w.in[id] = len(w.rooms)
			w.rooms = append(w.rooms, &wire.Part{App: p.App, Room: p.Room, AfterSeq: p.AfterSeq, State: p.State, Region: p.Region})
		} else if p.State != nil {
			w.rooms[i].State, w.rooms[i].Region = p.State, p.Region
		}
		stored.Parts = append(stored.Parts, &wire.Part{App: p.App, Room: p.Room, AfterSeq: p.AfterSeq, Events: p.Events})
	}
	w.data = frame(w.data, stored)
	if len(w.data) < objectBytes {
		return context.Cause(w.ctx)
	}
	return w.flush()
}

// flush indexes and stores the current data object. w.mu must be held.
func (w *writer) flush() error {
	for some := range slices.Chunk(w.rooms, indexRooms) {
		w.index = frame(w.index, &wire.Parts{Copy: strconv.Itoa(len(w.layer.Data)), Parts: some})
	}
	err := w.pack(&w.layer.Data, &w.data)
	w.rooms, w.in = nil, make(map[room.ID]int)
	if err == nil && len(w.index) >= objectBytes {
		err = w.pack(&w.layer.Index, &w.index)
	}
	return err
}

// pack stores *plain in the background as the next object of list, and resets *plain. w.mu must be
// held.
func (w *writer) pack(list *[]Object, plain *[]byte) error {
	select {
	case w.slots <- struct{}{}:
	case <-w.ctx.Done():
		return context.Cause(w.ctx)
	}
	data, i := *plain, len(*list)
	*plain = nil
	*list = append(*list, Object{})
	w.packing.Go(func() {
		o, err := w.a.put(w.ctx, data)
		<-w.slots
		if err != nil {
			w.stop(err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		(*list)[i] = o
	})
	return nil
}

// finish stores the buffered data and appends the layer to m, unless the layer is empty. If err is
// not nil, it abandons the layer and returns err.
func (w *writer) finish(m *Manifest, err error) error {
	defer w.stop(nil)
	if err != nil {
		w.stop(err)
	}
	w.mu.Lock()
	if err == nil && len(w.data) > 0 {
		err = w.flush()
	}
	if err == nil && len(w.index) > 0 {
		err = w.pack(&w.layer.Index, &w.index)
	}
	w.mu.Unlock()
	w.packing.Wait()
	if err == nil {
		err = context.Cause(w.ctx)
	}
	if err == nil && len(w.layer.Data) > 0 {
		m.Layers = append(m.Layers, w.layer)
	}
	return err
}

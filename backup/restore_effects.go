package backup

import (
	"encoding/json"
	"maps"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Effects counts the things in a backup that reach other systems, or act by themselves, once they
// are restored.
type Effects struct {
	PushDevices int `json:"push_devices"`
	// Webhooks includes pre-send hooks.
	Webhooks          int `json:"webhooks"`
	Bots              int `json:"bots"`
	Functions         int `json:"functions"`
	ScheduledMessages int `json:"scheduled_messages"`
}

// roomEffects is what the events of an inbox or an app's store have set up so far.
type roomEffects struct {
	devices   map[string]bool
	scheduled map[uint64]bool // by seq
	store     archivedStore
}

// noteEffects follows the events of a room, in order. Only the first pass needs it.
func (r *restoration) noteEffects(id room.ID, events [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.effects == nil {
		return
	}
	x := r.effects[id]
	if x == nil {
		x = &roomEffects{map[string]bool{}, map[uint64]bool{}, archivedStore{chunks: map[string]string{}}}
	}
	for _, encoded := range events {
		switch wire.EventKind(encoded) {
		case wire.Kind_KIND_RECORD, wire.Kind_KIND_LATER, wire.Kind_KIND_RECALL, wire.Kind_KIND_MESSAGE:
			if e, err := wire.DecodeEvent(encoded); err == nil {
				x.add(id, e)
			}
		}
	}
	if len(x.devices)+len(x.scheduled) > 0 || id.Room == room.StoreRoom { // most inboxes need no memory
		r.effects[id] = x
	}
}

func (x *roomEffects) add(id room.ID, e *wire.Event) {
	_, _, text := room.Unmarked(e.Content)
	switch {
	case id.Room == room.StoreRoom:
		if e.Kind == wire.Kind_KIND_MESSAGE {
			x.store.add(e)
		}
	case e.Kind == wire.Kind_KIND_LATER && !e.Detail.GetUndo(): // a refused one is never sent
		x.scheduled[e.Seq] = true
	case e.Kind == wire.Kind_KIND_RECALL: // the message was sent or cancelled
		first := e.Detail.GetTargetSeq()
		last := max(first, e.Detail.GetUptoSeq())
		maps.DeleteFunc(x.scheduled, func(seq uint64, _ bool) bool { return first <= seq && seq <= last })
	case e.Kind != wire.Kind_KIND_RECORD || e.Detail.GetKey() != room.RecordDevices:
	case text == "":
		delete(x.devices, e.Detail.Subject)
	default:
		x.devices[e.Detail.Subject] = true
	}
}

// countDefinitions returns the number of bots or functions in a store. The document of each kind has the
// name of the kind, and lists them under that name too.
func (s *archivedStore) countDefinitions(kind string) int {
	for _, v := range s.index.Entries {
		if v.Name != kind {
			continue
		}
		var document map[string]json.RawMessage
		var list []struct{}
		if value, ok := s.value(v); ok && json.Unmarshal(value, &document) == nil {
			_ = json.Unmarshal(document[kind], &list) // the cluster reports a damaged document
		}
		return len(list)
	}
	return 0
}

func (e *Effects) addStore(s *archivedStore) {
	e.Bots += s.countDefinitions("bots")
	e.Functions += s.countDefinitions("functions")
}

// addSettings counts what a restore adds to the settings of an app, apart from an imported store.
func (e *Effects) addSettings(app *selectedApp, action string) {
	if action == admin.AppKept && !app.resumed {
		return
	}
	for _, h := range app.Hooks {
		if h.Kind != directory.Filter && !h.Disabled {
			e.Webhooks++
		}
	}
	if app.store != nil {
		e.addStore(app.store)
	}
}

// forgetEffects leaves out a room that the cluster already has, unless an interrupted restore has
// brought it and nothing in it has started. r.mu is held.
func (r *restoration) forgetEffects(id room.ID) {
	if app := r.apps[id.App]; app == nil || !app.resumed {
		delete(r.effects, id)
	}
}

// reportEffects runs after the first pass, which has the inboxes and the stores. The apps are still paused.
func (r *restoration) reportEffects() {
	for _, x := range r.effects {
		r.done.Effects.PushDevices += len(x.devices)
		r.done.Effects.ScheduledMessages += len(x.scheduled)
		r.done.Effects.addStore(&x.store)
	}
	r.effects = nil
	if r.Starting != nil && !r.done.Rehearsal {
		r.Starting(r.done.Effects)
	}
}

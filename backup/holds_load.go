package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// loadHolds finds the legal holds that can have kept content from an erasure, or that follow the restored
// time, and then reads the history of their rooms. It precedes the import, because a hold follows the
// events that it keeps.
func (r *restoration) loadHolds(ctx context.Context, a *Archive, m *Manifest) error {
	erasing, cutOff := r.appsWithErasedUsers(), !r.Until.IsZero()
	if len(erasing) == 0 && len(r.later) == 0 && !cutOff {
		return nil
	}
	r.holds = map[room.ID]*legalHold{}
	holds := historyScan{
		r: r, kinds: []wire.Kind{wire.Kind_KIND_SET}, each: r.noteHold,
		include: func(id room.ID) bool {
			state := r.archived[id].state
			return r.apps[id.App] != nil && state.Head > 0 && state.Access != room.Inbox
		},
		onlyLater: func(id room.ID) bool { return !erasing[id.App] && !cutOff },
	}
	if err := holds.run(ctx, a, m); err != nil || len(r.holds) == 0 {
		return err
	}
	history := historyScan{
		r: r, kinds: []wire.Kind{wire.Kind_KIND_SET, wire.Kind_KIND_RECALL, wire.Kind_KIND_EXPIRE},
		each: func(id room.ID, e *room.Event) {
			if e.Kind == room.Set {
				r.noteHold(id, e)
			} else {
				r.holds[id].noteDeletion(e)
			}
		},
		include:   func(id room.ID) bool { return r.holds[id] != nil },
		onlyLater: func(room.ID) bool { return false },
	}
	return history.run(ctx, a, m)
}

func (r *restoration) appsWithErasedUsers() map[string]bool {
	apps := map[string]bool{}
	for app := range r.apps {
		for name := range r.users[app].Rooms() {
			if strings.HasPrefix(name, room.InboxID("")) {
				apps[app] = true
			}
		}
	}
	return apps
}

// noteHold records a Set event if it sets or releases a hold.
func (r *restoration) noteHold(id room.ID, e *room.Event) {
	if e.Detail.Key != room.SettingHold {
		return
	}
	h := r.holds[id]
	if h == nil {
		h = &legalHold{deletions: newDeletions(), kept: map[string]bool{}}
		r.holds[id] = h
	}
	_, _, value := room.Unmarked(e.Content)
	change := holdChange{
		at: e.CommitTime(), seq: e.Seq, set: e.Content+e.Removed != "",
		msgID: e.MsgID, value: cmp.Or(value, "restored"), // an erasure may have emptied the event
	}
	h.newest.advance(change)
	if e.Seq <= r.archived[id].state.Head && change.at <= r.until {
		h.restored.advance(change)
	}
}

// historyScan reads some kinds of events from the restored history of rooms, and from its continuation
// in later backups. It may pass an event more than once. Each has a Detail.
type historyScan struct {
	r         *restoration
	include   func(room.ID) bool
	onlyLater func(room.ID) bool // the included rooms whose restored history is skipped
	kinds     []wire.Kind
	each      func(room.ID, *room.Event)

	diverged map[room.ID]bool // the later backup has another history under this ID
}

func (s *historyScan) run(ctx context.Context, a *Archive, m *Manifest) error {
	s.diverged = map[room.ID]bool{}
	read := map[string]bool{} // layers, which backups share
	for _, b := range append([]*Manifest{m}, s.r.later...) {
		for i, l := range b.Layers {
			if len(l.Index) == 0 || read[l.Index[0].Hash] {
				continue
			}
			read[l.Index[0].Hash] = true
			var err error
			if b == m {
				err = s.readLayer(ctx, a, l, func(id room.ID) bool { return s.include(id) && !s.onlyLater(id) && s.r.archived[id].in(i) }, s.visit)
			} else {
				err = s.r.noteUnreadable(b, s.readLayer(ctx, a, l, s.include, s.visitLater))
			}
			if err != nil && !isDamaged(err) { // the import reports the rooms of a damaged object
				return err
			}
		}
	}
	return nil
}

// readLayer visits the parts of the included rooms. It returns damage only after reading the intact objects.
func (s *historyScan) readLayer(ctx context.Context, a *Archive, l Layer, include func(room.ID) bool, visit func(room.ID, *wire.Part)) (damage error) {
	layer := &Manifest{Layers: []Layer{l}}
	wanted, err := a.objectsOf(ctx, layer, include)
	if err != nil {
		return err
	}
	err = a.scan(ctx, layer, wanted, func(p dataObject) error {
		if isDamaged(p.err) {
			damage = p.err
			return nil
		}
		for _, part := range p.parts {
			if id := (room.ID{App: part.App, Room: part.Room}); include(id) {
				visit(id, part)
			}
		}
		return p.err
	})
	if err != nil {
		return err
	}
	return damage
}

func (s *historyScan) visit(id room.ID, p *wire.Part) {
	for _, b := range p.Events {
		if !slices.Contains(s.kinds, wire.EventKind(b)) {
			continue
		}
		if e, err := wire.DecodeEvent(b); err == nil { // the import reports an invalid event
			if event := e.Room(); event.Detail != nil {
				s.each(id, &event)
			}
		}
	}
}

// visitLater visits the events that follow the restored ones. If a later backup has copied the room
// anew, a matching message ID proves that it has the same history.
func (s *historyScan) visitLater(id room.ID, p *wire.Part) {
	restored, events := s.r.archived[id].state, p.Events
	if p.AfterSeq < restored.Head {
		known := restored.Head - p.AfterSeq
		if known > uint64(len(events)) {
			return
		}
		last, err := wire.DecodeEvent(events[known-1])
		s.diverged[id], events = err != nil || last.MsgId != restored.MsgID(), events[known:]
	}
	if !s.diverged[id] {
		s.visit(id, &wire.Part{Events: events})
	}
}

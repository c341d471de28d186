package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// runInOrder restores the inboxes, then the other rooms, and then opens the inboxes that have
// scheduled messages.
//
// A restored room is live at once. An expiry or the removal of an erased member updates its
// members' inboxes, and an inbox sends its overdue messages. Either creates the target if it is
// missing, and the restore would then have to skip it. A room that lacks its last part refuses
// such writes, and they are retried.
func (r *restoration) runInOrder(ctx context.Context, a *Archive, m *Manifest) error {
	for pass := range passes {
		include := func(id room.ID) bool {
			return (r.App == "" || id.App == r.App) && r.passOf(id) == pass
		}
		if err := r.run(ctx, a, m, include); err != nil {
			return err
		}
		if pass == firstPass {
			r.reportEffects()
		}
	}
	l := &restoreWorker{r: r, ctx: ctx, opening: true}
	for _, p := range r.held {
		if err := l.add(p); err != nil {
			return err
		}
	}
	return l.flush()
}

// The passes over the archive.
const (
	firstPass = iota
	mainPass
	lastPass
	passes
)

// passOf returns the pass that restores a room. The app store comes first, so that its filters apply
// at once. If the app cannot be paused it comes last, because it also starts bots and functions.
func (r *restoration) passOf(id room.ID) int {
	switch app := r.apps[id.App]; {
	case id.Room == room.StoreRoom && (app == nil || !app.paused):
		return lastPass
	case id.Room == room.StoreRoom || strings.HasPrefix(id.Room, room.InboxID("")):
		return firstPass
	}
	return mainPass
}

// hasScheduled reports whether any of the encoded events is a scheduled message.
func hasScheduled(events [][]byte) bool {
	return slices.ContainsFunc(events, func(e []byte) bool { return wire.EventKind(e) == wire.Kind_KIND_LATER })
}

// holdBack splits the last part of a room. It returns a part with the events, and keeps the part
// that opens the room for the end of the restore. That part repeats the last event, so that the
// cluster notices if an unfinished restore of another backup has left a longer history.
func (r *restoration) holdBack(p *wire.Part) *wire.Part {
	r.mu.Lock()
	defer r.mu.Unlock()
	skip := max(0, len(p.Events)-1)
	last := slices.Clone(p.Events[skip:])
	for i := range last {
		last[i] = slices.Clone(last[i]) // a copy lets the archive object be freed
	}
	r.held[room.ID{App: p.App, Room: p.Room}] = &wire.Part{
		App: p.App, Room: p.Room, AfterSeq: p.AfterSeq + uint64(skip), Events: last, State: p.State, Whole: true, Erased: p.Erased, Region: p.Region,
	}
	return &wire.Part{App: p.App, Room: p.Room, AfterSeq: p.AfterSeq, Events: p.Events, State: p.State, Region: p.Region}
}

// dropHeld forgets the last part of a room that the cluster has refused.
func (r *restoration) dropHeld(id room.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.held, id)
}

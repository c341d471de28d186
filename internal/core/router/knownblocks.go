package router

import (
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// WithoutBlocked returns the pending sends of a room without those of a user who is blocked there,
// as far as this node knows without asking another. The room will reject them.
func (rt *Router) WithoutBlocked(id room.ID, events []*wire.Event) []*wire.Event {
	users := room.Parties(id.Room)
	if len(users) != 2 {
		return events
	}
	for i, user := range users {
		by := func(e *wire.Event) bool { return e.User == user }
		if slices.ContainsFunc(events, by) && rt.knowsBlock(id, users[1-i], user) {
			events = slices.DeleteFunc(slices.Clone(events), by)
		}
	}
	return events
}

// knowsBlock reports whether user has blocked other, by the user's inbox or else by their direct room.
func (rt *Router) knowsBlock(direct room.ID, user, other string) bool {
	if !rt.cfg.Cluster.Supports(directory.LevelConsumers) {
		return false
	}
	record := &wire.History{Records: &wire.Records{Collection: room.RecordBlocks, Name: other}}
	if page := rt.readHere(room.ID{App: direct.App, Room: room.InboxID(user)}, record); page != nil {
		return len(page.Events) > 0
	}
	head := &wire.History{Limit: HeadOnly, User: other}
	page := rt.readHere(direct, head)
	if page == nil && rt.recent != nil {
		page = rt.recent.Read(direct, head, 0)
	}
	return page.GetSilenced()
}

// readHere reads a room from the local replica that has it, and returns nil if there is none.
func (rt *Router) readHere(id room.ID, h *wire.History) *wire.Page {
	state := rt.cfg.Cluster.State()
	for _, g := range state.Groups() {
		if rt.cfg.Replicas.Has(g.ID) && state.GroupHolds(g.ID, id.App) {
			if page, err := rt.readLocal(id, g.ID, h, wire.PageBytes); err == nil && page.HeadSeq > 0 {
				return page
			}
		}
	}
	return nil
}

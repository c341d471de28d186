package relay

import (
	"maps"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// EndApp ends the subscriptions to a deleted app's rooms, and forgets all about those rooms.
func (h *Hub) EndApp(app string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, t := range h.topics {
		if id.App != app || h.ctx.Err() != nil {
			continue
		}
		// A slow subscriber can hold the topic until a new app uses it.
		t.stop()
		t.mu.Lock()
		t.epoch, t.initialEpoch, t.public = 0, 0, publicRoom{}
		t.mu.Unlock()
		t.end()
		h.run(t)
	}
}

// EndApp forgets the typing, presence and ephemeral messages of a deleted app. Local sessions stay
// counted until they end.
func (x *Signals) EndApp(app string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for about, d := range x.dormant.by {
		if about.App == app {
			x.revive(d)
		}
	}
	for about, g := range x.all {
		if about.App != app {
			continue
		}
		clear(g.children)
		clear(g.state.typers)
		clear(g.state.shares)
		x.liveBytes.add(app, -g.state.batch.bytes)
		g.state.batch.reset(time.Now())
		g.state.seen, g.lookupAt = 0, time.Time{}
		if x.cfg.Seen != nil {
			g.seen = nil
		}
		x.wake(g, 0)
	}
}

// EndApp forgets the send rates of a deleted app's rooms.
func (a *Admission) EndApp(app string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, rooms := range []map[room.ID]*roomRate{a.young, a.old} {
		maps.DeleteFunc(rooms, func(id room.ID, _ *roomRate) bool { return id.App == app })
	}
}

// checkStamp applies SessionConfig.CheckStamp. Later proposals must not overtake a refused one.
func (s *Session) checkStamp(f *wire.Frame) error {
	if s.cfg.CheckStamp == nil {
		return nil
	}
	err := s.cfg.CheckStamp(f)
	if p := f.GetPropose(); p != nil && err != nil && wire.AsError(err).HoldsUp() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.proposals.failed(p.Group, p.Attempt)
	}
	return err
}

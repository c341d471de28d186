package router

import (
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// resolveVisibility prepares a command that sets a history visibility. Below the feature level it
// refuses the command, which would be stored and hide nothing.
func (rt *Router) resolveVisibility(c *room.Command) error {
	switch has, err := c.ResolveVisibility(); {
	case err != nil:
		return cluster.WireError(err)
	case has:
		if err := rt.cfg.Cluster.Require(directory.LevelLifecycle, "setting "+room.SettingHistory); err != nil {
			e := wire.AsError(err)
			e.Retryable, e.RetryAfterMs = false, 0 // an SDK's retries would hold back its later sends
			return e
		}
	}
	return nil
}

// floorOf returns the floor of a request's user, or that of its asker if that is higher.
func floorOf(r room.Reader, id room.ID, s *room.State, h *wire.History) (floor uint64) {
	for _, user := range [...]string{h.User, askerOf(r, id, s, h)} {
		if user != "" {
			floor = max(floor, s.Floor(r, id, user))
		}
	}
	return floor
}

// askerOf returns a request's asker. A bot reads the history before its trigger; if another bot wrote
// that, the user who began the chain may see less.
func askerOf(r room.Reader, id room.ID, s *room.State, h *wire.History) string {
	if h.Asker == "" || h.BeforeSeq == 0 {
		return h.Asker
	}
	for _, stored := range room.Read(r, id, h.BeforeSeq-1, 1, 0) {
		if trigger, err := replica.DecodeEvent(stored); err == nil && trigger.User == h.Asker {
			return s.ChainReader(r, replica.DecodeEvent, id, trigger)
		}
	}
	return h.Asker
}

// withhold applies the reader's floor, page.FirstSeq, to an unfolded page. settings are the events
// with the room's current settings, whose values every member can read.
func withhold(page *wire.Page, settings []room.Event, maxBytes int) {
	size := 0
	for i, e := range page.Events {
		value, d := e.Content, e.Detail
		e.Withhold(page.FirstSeq)
		if e.Seq < page.FirstSeq && slices.ContainsFunc(settings, func(s room.Event) bool { return s.Seq == e.Seq }) {
			e.Kind, e.Content, e.Removed = wire.Kind_KIND_SET, value, nil
			e.Detail = &wire.Detail{Key: d.GetKey(), Visibility: d.GetVisibility(), Role: d.GetRole()}
		}
		if size += wire.RunSize(e.SizeVT()); size > maxBytes && i > 0 { // a short event grows
			page.Events, page.HasMore = page.Events[:i], true
			return
		}
	}
}

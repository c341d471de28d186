package filter

import (
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Pending applies an app's filters to sends that local subscribers see before their room is
// reachable. It leaves out those that a filter rejects, and all of them if a pre-send hook has
// the last word.
func (s *Service) Pending(app string, p *wire.Pending) *wire.Pending {
	policy, withheld := s.Of(app), s.DecidedElsewhere(app)
	if policy.Empty() && !withheld {
		return p
	}
	filtered := &wire.Pending{Follow: p.Follow, Ended: p.Ended}
	if withheld {
		return filtered
	}
	for _, e := range p.Events {
		text, err := policy.Text(e.Content)
		if err != nil {
			continue
		}
		before := e.Detail.Room()
		if policy.CheckNames(&room.Command{ID: room.ID{App: app}, Kind: room.Kind(e.Kind), Type: e.Type, Detail: before}) != nil {
			continue
		}
		detail, err := policy.Extras(before)
		if err != nil {
			continue
		}
		if text != e.Content || detail != before {
			e = &wire.Event{User: e.User, Kind: e.Kind, Type: e.Type, TsMs: e.TsMs, ClientMsgId: e.ClientMsgId, Detail: e.Detail} // other subscribers share it
			if e.Content = text; detail != before {
				e.Detail = &wire.Detail{Metadata: detail.Metadata, Attachments: detail.Attachments, Thread: detail.Thread, AlsoInRoom: detail.AlsoInRoom}
			}
		}
		filtered.Events = append(filtered.Events, e)
	}
	return filtered
}

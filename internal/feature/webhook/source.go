package webhook

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// source gives the dispatcher access to the directory and the local replicas.
type source struct{ cfg *Config }

// Hooks implements hook.Source.
func (s source) Hooks(app string) []directory.Hook {
	a, _ := s.cfg.Cluster.State().App(app)
	return a.Hooks
}

// Owing implements hook.Source.
func (s source) Owing(group uint32, after room.ID, limit int) (backlog []room.Owed) {
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { backlog = room.OwedAfter(r, room.Webhooks, after, limit) })
	return backlog
}

// Room implements hook.Source.
func (s source) Room(group uint32, id room.ID) (offsets room.Owed, head uint64, ok bool) {
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		var state room.State
		if state, ok = room.Load(r, id); !ok {
			return
		}
		var behind bool
		if offsets, behind = room.OwedOf(r, room.Webhooks, id); !behind {
			offsets = room.Owed{ID: id, After: state.Head}
		}
		head = state.Head
	})
	return offsets, head, ok
}

// Events implements hook.Source.
func (s source) Events(group uint32, id room.ID, after uint64, limit, maxBytes int) (events []room.Event, epoch uint64, err error) {
	var decodeErr error
	err = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		if _, ok := room.Load(r, id); !ok {
			return
		}
		epoch = room.Epoch(r, id)
		dec := s.cfg.Keys.Decrypter(id)
		for _, b := range room.Read(r, id, after, limit, maxBytes) {
			e, err := dec.Decode(b)
			if decodeErr = cmp.Or(err, dec.Err()); decodeErr != nil {
				break
			}
			events = append(events, e)
		}
		events = room.Sequenced(r, replica.DecodeEvent, id, events, limit)
	})
	if len(events) > 0 { // the events before an unreadable one can be delivered
		return events, epoch, nil
	}
	return nil, epoch, cmp.Or(err, decodeErr)
}

// Keep implements hook.Source.
func (s source) Keep(group uint32, offsets room.Owed, done func(error)) {
	s.cfg.Replicas.Propose(group, offsets.Command().Append(nil), func(_ *wire.Ack, err error) { done(err) })
}

// Away implements hook.Source. A node that does not answer counts as having no
// sessions, so an offline notification can be superfluous but is never missed.
func (s source) Away(ctx context.Context, app string, users []string) map[string]bool {
	offline := map[string]bool{}
	for _, user := range users {
		offline[user] = true
	}
	for _, user := range s.cfg.Online.Confirmed(ctx, app, users) {
		delete(offline, user)
	}
	return offline
}

// Badge implements hook.Source.
func (s source) Badge(group uint32, inbox room.ID) uint64 {
	return s.cfg.Lists.Badge(s.cfg.Tasks.Context(), group, inbox)
}

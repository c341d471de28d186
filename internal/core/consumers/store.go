package consumers

import (
	"context"
	"log/slog"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

// Store implements consumer.Store on this node's replicas.
type Store struct {
	Replicas *replica.Replicas
	Router   *router.Router
	Log      *slog.Logger
	// Name selects the records of a named consumer. If it is empty, Listener selects them.
	Name     string
	Listener room.Listener
}

// Backlogs implements consumer.Store. A group that cannot be read has none until the next scan.
func (s Store) Backlogs(group uint32, after room.ID, limit int) (records []room.Owed) {
	_ = s.Replicas.Read(group, func(r consensus.Reader) {
		if s.Name != "" {
			records = room.BacklogsAfter(r, s.Name, after, limit)
		} else {
			records = room.OwedAfter(r, s.Listener, after, limit)
		}
	})
	return records
}

// Load implements consumer.Store.
func (s Store) Load(group uint32, id room.ID) (record room.Owed, head uint64, ok bool) {
	tasks.GrowStack() // most turns start here
	_ = s.Replicas.Read(group, func(r consensus.Reader) {
		state, here := room.Load(r, id)
		var backlog bool
		if s.Name != "" {
			record, backlog = room.Backlog(r, s.Name, id)
		} else {
			record, backlog = room.OwedOf(r, s.Listener, id)
		}
		if head, ok = state.Head, here; !backlog {
			record = room.Owed{ID: id, After: head}
		}
	})
	return record, head, ok
}

// Save implements consumer.Store.
func (s Store) Save(ctx context.Context, group uint32, record room.Owed, done func(head uint64, err error)) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	record.To, record.Consumer = s.Listener, s.Name
	ack, err := s.Router.ProposeWait(ctx, group, record.Command())
	if err != nil {
		s.Log.Debug("saving a consumer's checkpoint failed", "app", record.ID.App, "room", record.ID.Room, "err", err)
		done(0, err)
		return
	}
	done(ack.Seq, nil)
}

package function

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// routingTimeout limits the search for the leader of a room.
const routingTimeout = 4 * time.Second

// ledRoom is a room in a group that this node leads. The room need not exist yet.
type ledRoom struct {
	id    room.ID
	lease journal.Lease
}

// lead returns a room of a group, or a retryable error unless this node leads the group.
func (s *Service) lead(group uint32, id room.ID) (ledRoom, error) {
	term, ok := s.cfg.Replicas.LedAt(directory.LevelConsumers)[group]
	if !ok {
		return ledRoom{}, s.cfg.Replicas.NotLeader(group)
	}
	r := ledRoom{id, journal.Lease{Group: group, Term: term}}
	err := s.read(r, func(v view) { r.lease.Stay = v.state.Stay })
	return r, err
}

// view reads a room. It is valid during Service.read.
type view struct {
	store  room.Reader
	decode replica.Decoder
	id     room.ID
	state  room.State // zero if the room does not exist
	now    int64
}

// read calls fn with a consistent view. It fails if the room has left the group or cannot be decrypted.
func (s *Service) read(r ledRoom, fn func(view)) error {
	decrypter := s.cfg.Keys.Decrypter(r.id)
	var gone error
	err := s.cfg.Replicas.Read(r.lease.Group, func(store consensus.Reader) {
		state, here := room.Load(store, r.id)
		if !here {
			if _, moved := room.Moved(store, r.id); moved || room.Arriving(store, r.id) {
				gone = errElsewhere(r)
				return
			}
		}
		fn(view{store: store, decode: decrypter.Decode, id: r.id, state: state, now: s.cfg.Cluster.Now().UnixMilli()})
	})
	return cmp.Or(err, gone, decrypter.Err())
}

func errElsewhere(r ledRoom) error {
	return wire.Errorf(wire.CodeStale, "room %q is not in group %d", r.id.Room, r.lease.Group).After(cluster.RetryDelay)
}

// stored returns an event as it was committed, or the zero event.
func (v view) stored(seq uint64) room.Event {
	if seq > 0 {
		for _, b := range room.Read(v.store, v.id, seq-1, 1, 0) {
			if e, err := v.decode(b); err == nil && e.Seq == seq {
				return e
			}
		}
	}
	return room.Event{}
}

// messages returns the messages in a range that still have their text, with that text as it is now.
func (v view) messages(in room.Range) (messages []room.Event, first uint64) {
	if v.state.Deleted {
		return nil, 0
	}
	in.Now, in.Bytes = v.now, maxHistoryBytes
	said, first, _ := room.History(v.store, v.decode, v.id, in)
	for _, s := range said {
		if (s.Kind == room.Message || s.Kind == room.Action) && !s.Gone && s.Recalled == 0 {
			messages = append(messages, s.Event)
		}
	}
	return messages, first
}

// untilNewLeader returns a context that ends when this node's replica of a group, if it has one,
// learns of another leader. The link to a dead leader takes seconds longer to fail.
func (s *Service) untilNewLeader(ctx context.Context, group uint32) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if asked, err := s.cfg.Replicas.Leader(group); err == nil && s.cfg.Replicas.Assigned(group) {
		go func() {
			for backoff.Sleep(ctx, busyDelay); ctx.Err() == nil; backoff.Sleep(ctx, busyDelay) {
				if leader := s.cfg.Replicas.Host().Leader(group); leader != "" && leader != asked {
					cancel()
				}
			}
		}()
	}
	return ctx, cancel
}

// atLeader calls do with a room's group, and again while the group has no leader or the room is moving.
func atLeader[R any](ctx context.Context, s *Service, id room.ID, do func(group uint32) (R, error)) (result R, err error) {
	for attempt, start := 0, time.Now(); ; attempt++ {
		var loc router.Location
		if loc, err = s.cfg.Router.Find(ctx, id); err == nil {
			err = s.cfg.Cluster.CheckTransit(id, loc.Group)
		}
		if err == nil {
			result, err = do(loc.Group)
		}
		if code := wire.Code(err); code != wire.CodeNotLeader && code != wire.CodeStale || time.Since(start) > routingTimeout {
			return result, err
		}
		if backoff.Sleep(ctx, backoff.Exponential(cluster.RetryDelay, time.Second, attempt)); ctx.Err() != nil {
			return result, err
		}
		_, _ = s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0) // it follows a room that has moved
	}
}

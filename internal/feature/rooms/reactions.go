package rooms

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reactionsPageSize limits the reactions in one response.
const reactionsPageSize = 200

// reactions handles admin.Reactions.
func (s *Service) reactions(ctx context.Context, p relay.Peer, a admin.ReactionsArgs) ([]admin.ReactionInfo, error) {
	args := peerop.ReactionsArgs{App: p.App, Room: a.Room, Seq: a.Seq, Reader: p.Reader()}
	switch len(a.After) {
	case 0:
	case 2:
		args.AfterUser, args.AfterReaction = a.After[0], a.After[1]
	default:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid reactions cursor %q: must be a user and a reaction", a.After)
	}
	return askLeader(ctx, s, room.ID{App: p.App, Room: a.Room}, peerop.Reactions, args)
}

// reactionsAtLeader handles peerop.Reactions.
func (s *Service) reactionsAtLeader(ctx context.Context, _ relay.Peer, a peerop.ReactionsArgs) ([]admin.ReactionInfo, error) {
	id := room.ID{App: a.App, Room: a.Room}
	infos, visible := []admin.ReactionInfo{}, false
	err := s.readAsLeader(ctx, id, func(r consensus.Reader) {
		state, ok := room.Load(r, id)
		if visible = ok && !state.Deleted && mayRead(r, id, a.Reader); !visible {
			return
		}
		if message, ok := room.Folded(r, replica.DecodeEvent, id, a.Seq, room.Range{Reader: a.Reader, Now: s.cfg.Cluster.Now().UnixMilli()}); !ok || message.Gone {
			return
		}
		for _, reacted := range room.Reactions(r, id, a.Seq, room.Reacted{User: a.AfterUser, Reaction: a.AfterReaction}, reactionsPageSize) {
			infos = append(infos, admin.ReactionInfo(reacted))
		}
	})
	if err != nil {
		return nil, err
	}
	if !visible {
		return nil, noRoom(id)
	}
	return query.Fit(infos), nil
}

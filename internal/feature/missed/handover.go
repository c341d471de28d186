package missed

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// accept handles peerop.HandOverMissed. A user without an address, or who has read the messages, costs
// one local read.
func (s *Service) accept(
	ctx context.Context, _ relay.Peer, a peerop.HandOverMissedArgs,
) (answer peerop.MissedAccepted, _ error) {
	if len(a.Messages) > maxHandoverUsers {
		return answer, wire.Errorf(wire.CodeBadRequest, "a handover can name at most %d users", maxHandoverUsers)
	}
	if _, leads := s.cfg.Replicas.Led()[a.Group]; !leads {
		return answer, wire.Errorf(wire.CodeNotLeader, "node %q does not lead group %d", s.cfg.Cluster.Node, a.Group)
	}
	pace, enabled, err := s.pace(ctx, a.App)
	if err != nil || !enabled {
		return answer, err
	}
	unread := map[string][]reference{}
	var unreadable error
	err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		for user, messages := range a.Messages {
			inbox := inboxOf(a.App, user)
			if _, here := room.Load(r, inbox); !here {
				answer.Absent = append(answer.Absent, user)
			} else if room.RecordsVersion(r, inbox, room.RecordEmail) != 0 {
				view := s.viewOf(r, inbox)
				unread[user] = view.wanted(view.entry(a.Room), s.references(messages, pace))
				unreadable = cmp.Or(unreadable, view.err())
			}
		}
	})
	if err := cmp.Or(err, unreadable); err != nil {
		return answer, err
	}
	var writes errgroup.Group
	for user, references := range unread {
		if len(references) > 0 {
			writes.Go(func() error { return s.enqueue(ctx, inboxOf(a.App, user), a.Room, references) })
		}
	}
	return answer, writes.Wait()
}

// references gives the newest messages their due times.
func (s *Service) references(messages []peerop.MissedMessage, pace pace) (all []reference) {
	earliest := s.cfg.Cluster.Now().Add(pace.settle()).UnixMilli()
	for _, m := range newest(messages) {
		all = append(all, reference{m, max(earliest, m.TS+pace.delay.Milliseconds())})
	}
	return all
}

// enqueue stores references for a user who has an address.
func (s *Service) enqueue(ctx context.Context, inbox room.ID, name string, references []reference) error {
	address, err := s.cfg.Email.Address(ctx, inbox.App, ownerOf(inbox))
	if err != nil || address == "" {
		return err
	}
	return s.update(ctx, inbox, func(q *queue) { q.add(name, slices.Clone(references)) })
}

package migration

import (
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// After a recovery with loss, ordinary groups create no room until the directory confirms it: once
// revivedRooms or the realigner has searched all ordinary groups, or an operator gives up on some.

// confirmRecovery confirms a group's recovery, unless the directory has done that.
func confirmRecovery(ctx context.Context, cfg *Config, user string, r directory.Recovery) error {
	if cfg.Cluster.State().ConfirmedEpoch(r.Group) >= r.Epoch {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, directoryTimeout)
	defer cancel()
	return cfg.Directory.Change(ctx, rand.Text(), user, directory.Change{ConfirmRecovery: r})
}

// unconfirmedRecoveries handles peerop.UnconfirmedRecoveries.
func (s *Service) unconfirmedRecoveries(context.Context, relay.Peer, admin.NoArgs) (all []directory.Recovery, _ error) {
	for _, g := range append([]directory.Group{{}}, s.cfg.Cluster.OrdinaryGroups()...) {
		if epoch := s.cfg.Replicas.UnconfirmedEpoch(g.ID); epoch != 0 {
			all = append(all, directory.Recovery{Group: g.ID, Epoch: epoch})
		}
	}
	return all, nil
}

// confirmLoss handles admin.ConfirmLoss.
func (s *Service) confirmLoss(ctx context.Context, p relay.Peer, a admin.NoArgs) ([]uint32, error) {
	groups := []uint32{}
	for _, r := range query.Gather(ctx, s.cfg.Registry, peerop.UnconfirmedRecoveries, a) {
		if s.cfg.Cluster.State().ConfirmedEpoch(r.Group) < r.Epoch {
			groups = append(groups, r.Group)
		}
		if err := confirmRecovery(ctx, &s.cfg, p.User, r); err != nil {
			return nil, err
		}
	}
	return groups, nil
}

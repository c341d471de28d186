package block

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// list handles admin.Blocks.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.BlocksArgs) (admin.BlockPage, error) {
	user, err := listOwner(p, a.User)
	if err != nil {
		return admin.BlockPage{}, err
	}
	records, err := s.cfg.Router.Records(ctx, p.App, user, room.RecordBlocks, "", true)
	if err != nil {
		return admin.BlockPage{}, err
	}
	blocks := []admin.BlockInfo{}
	for _, e := range records {
		if e.Detail.Subject > a.After {
			blocks = append(blocks, admin.BlockInfo{User: e.Detail.Subject, Since: e.TS})
		}
	}
	page := query.Fit(blocks)
	return admin.BlockPage{Blocks: page, More: len(page) < len(blocks)}, nil
}

// blocked returns for each of others whether user has blocked them. The answer is at least as
// recent as the given version of the block list; 0 asks for the latest.
func (s *Service) blocked(ctx context.Context, app, user string, version uint64, others []string) ([]bool, error) {
	blocked, err := atInbox(ctx, s, inboxOf(app, user), peerop.Blocked, peerop.BlockedArgs{App: app, User: user, Version: version, Others: others})
	if err == nil && len(blocked) != len(others) {
		return nil, wire.Errorf(wire.CodeInternal, "got %d results for %d users from the block list of %q", len(blocked), len(others), user)
	}
	return blocked, err
}

// blockedHere handles peerop.Blocked.
func (s *Service) blockedHere(ctx context.Context, _ relay.Peer, a peerop.BlockedArgs) ([]bool, error) {
	name, current := "", false
	if len(a.Others) == 1 {
		name = a.Others[0]
	}
	if a.Version > 0 { // the local replica needs no leader, but may lag
		head, err := s.cfg.Router.Read(ctx, inboxOf(a.App, a.User), &wire.History{Limit: router.HeadOnly}, 0)
		current = err == nil && head.GetSeen().GetBlocksVersion() >= a.Version
	}
	records, err := s.cfg.Router.Records(ctx, a.App, a.User, room.RecordBlocks, name, !current)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(records)) // sorted, like the records
	for i := range records {
		names[i] = records[i].Detail.Subject
	}
	blocked := make([]bool, len(a.Others))
	for i, other := range a.Others {
		_, blocked[i] = slices.BinarySearch(names, other)
	}
	return blocked, nil
}

package tenant

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// countSessions handles admin.UserOnline.
func (s *Service) countSessions(ctx context.Context, p relay.Peer, a admin.ConnectionsArgs) (total int, _ error) {
	for _, n := range query.Gather(ctx, s.cfg.Registry, peerop.UserOnline, peerop.UserOnlineArgs{App: p.App, User: a.User}) {
		total += n
	}
	return total, nil
}

// countLocalSessions handles peerop.UserOnline.
func (s *Service) countLocalSessions(_ context.Context, _ relay.Peer, a peerop.UserOnlineArgs) ([]int, error) {
	return []int{s.cfg.Sessions(a.App, a.User)}, nil
}

// connectedUsers handles peerop.ConnectedUsers.
func (s *Service) connectedUsers(_ context.Context, _ relay.Peer, a peerop.ConnectedUsersArgs) ([]string, error) {
	return slices.DeleteFunc(slices.Clone(a.Users), func(user string) bool { return s.cfg.Sessions(a.App, user) == 0 }), nil
}

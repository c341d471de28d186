package tenant

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// This file completes and checks the settings that say whom an app's users and guests can find and reach.

// guestSearchToStore returns the GuestSearch of changed settings. The default is stored too if the feature
// level allows it, because nodes of release 0.7.0 let guests search all rooms without a value.
func (s *Service) guestSearchToStore(ctx context.Context, was, next directory.Settings) string {
	unchanged := next.Guests == was.Guests && next.GuestSearch == was.GuestSearch
	switch {
	case unchanged, was.GuestSearch != "", next.GuestSearch == directory.GuestSearchAll:
		return next.GuestSearch
	case s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease07):
		return directory.GuestSearchNamed
	}
	return ""
}

// userSearchToStore returns the UserSearch of changed settings; see directory.State.UserSearch.
func (s *Service) userSearchToStore(ctx context.Context, requested []string, next directory.Settings) string {
	chosen := next.UserSearch == directory.SearchByUsers && slices.Contains(requested, "user_search="+next.UserSearch)
	if chosen && next.TeamDomain != "" && s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease08) {
		return directory.SearchByUsersAlways
	}
	return next.UserSearch
}

// checkReserved refuses a new pattern of reserved rooms that would reserve nothing.
func (s *Service) checkReserved(ctx context.Context, was, next string) error {
	for pattern := range strings.SplitSeq(next, ",") {
		switch {
		case slices.Contains(strings.Split(was, ","), pattern):
		case strings.HasPrefix(pattern, room.InboxID("")):
			return wire.Errorf(wire.CodeBadRequest,
				"invalid reserved room pattern %.140q: inboxes belong to their users, so remove it", pattern)
		case !strings.HasPrefix(pattern, directory.DirectPrefix):
		case !strings.HasSuffix(pattern, "*") && room.Parties(pattern) == nil:
			return wire.Errorf(wire.CodeBadRequest,
				"invalid reserved room pattern %.140q: it names no direct conversation; use dm/* for all", pattern)
		case !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease08):
			return s.cfg.Cluster.Require(directory.LevelRelease08, "reserving direct conversations")
		}
	}
	return nil
}

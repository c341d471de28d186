package inbox

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lastSeenTimeout limits reading and updating a user's last-seen time.
const lastSeenTimeout = 3 * time.Second

// LastSeen returns the presence state in a user's inbox. If at is not 0, it first
// records that the user was seen then, in Unix ms. It creates the inbox only for a
// user who is online: that of an offline user may have been erased.
//
// It is relay.SignalsConfig.Seen.
func (s *Service) LastSeen(about relay.Subject, online bool, at int64) (*wire.Seen, error) {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), lastSeenTimeout)
	defer cancel()
	inbox := inboxOf(about.App, about.User)
	page, err := s.cfg.Router.Read(ctx, inbox, &wire.History{Limit: router.HeadOnly}, 0)
	if err != nil {
		return nil, err
	}
	exists := page.HeadSeq > 0
	if !exists && page.AgeMs == nil {
		return nil, wire.Errorf(wire.CodeUnavailable, "the replica of %s has not been contacted by its leader yet", inbox.Room)
	}
	seen := page.Seen
	if seen == nil {
		seen = new(wire.Seen)
	}
	if at <= seen.LastMs || seen.Hidden || !exists && !online {
		return seen, nil
	}
	if s.cfg.Cluster.Supports(directory.LevelChat) { // older releases cannot apply the command
		if !exists {
			err = s.recordSeen(ctx, inbox, about.User, 0)
		}
		if err == nil {
			err = s.recordSeen(ctx, inbox, about.User, at)
		}
	}
	seen.LastMs = at
	return seen, err
}

func (s *Service) recordSeen(ctx context.Context, inbox room.ID, user string, at int64) error {
	_, err := s.cfg.Router.SendWait(ctx, room.Command{
		ID: inbox, User: user, Kind: room.Seen, Rank: room.Owner, Detail: &room.Detail{Key: room.SeenByEveryone, Until: uint64(at)},
	})
	return err
}

// observeSeen refreshes a user's presence when a commit may have changed who can see it, or
// the user's profile.
func (s *Service) observeSeen(group uint32, e room.Published) {
	switch wire.EventKind(e.Data) {
	case wire.Kind_KIND_SEEN, wire.Kind_KIND_RECORD, wire.Kind_KIND_DELETE:
		s.refreshPresence(group, e.ID)
	}
}

// refreshPresence makes the node read an inbox again, and notice if it has moved.
func (s *Service) refreshPresence(_ uint32, id room.ID) {
	if users := room.Parties(id.Room); len(users) > 0 && id.Room == room.InboxID(users[0]) {
		go s.cfg.RefreshPresence(relay.Subject{App: id.App, User: users[0]}) // an observer must not block
	}
}

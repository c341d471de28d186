package relay

import (
	"context"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxListBacklog is the unsent bytes above which a client's list updates wait, and so are merged.
const maxListBacklog = 32 << 10

// listStarter is the second result of SessionConfig.WatchList.
type listStarter = func(send func(*wire.ListUpdate) bool) (stop func(), err error)

// prepareList calls SessionConfig.WatchList if f subscribes to an inbox.
func (s *Session) prepareList(ctx context.Context, f *wire.Follow) (live bool, start listStarter) {
	if s.cfg.WatchList == nil || !strings.HasPrefix(f.Room, room.InboxID("")) {
		return false, nil
	}
	id, err := s.roomID(f.App, f.Room)
	if err != nil { // attach reports it
		return false, nil
	}
	return s.cfg.WatchList(ctx, id, f)
}

// watchList keeps the conversation list of a subscription current.
func (s *Session) watchList(c *cursor, start listStarter) {
	if start == nil || c.denied {
		return
	}
	stop, err := start(func(update *wire.ListUpdate) bool {
		update.Follow = c.follow
		return s.replies.Len() <= maxListBacklog && s.replies.Push(s.encode(&wire.Frame{Body: &wire.Frame_ListUpdate{ListUpdate: update}})) == nil
	})
	if err != nil {
		s.fail(c, err)
		return
	}
	s.onEnd(c, stop)
}

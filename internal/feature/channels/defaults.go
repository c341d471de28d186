package channels

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// joinTimeout limits the attempts to join one room. The user's next connection tries again.
	joinTimeout = 10 * time.Second
	// outageInterval is how often a session checks whether a default room is reachable again.
	outageInterval = 10 * time.Second
	// joinID is the client_msg_id of all such joins, so that a room takes only one from each user.
	joinID = "default-room"
)

// errCutOff is not marked as retryable, so that the next attempt waits for outageInterval.
var errCutOff = &wire.Error{Code: wire.CodeUnavailable, Message: "the room's group is cut off"}

// JoinDefaults adds a user who has just connected to those of the app's default rooms in which the user
// has never been. It works in the background until ctx ends, with only the user's own rights.
func (s *Service) JoinDefaults(ctx context.Context, p relay.Peer) {
	app, _ := s.cfg.Cluster.State().App(p.App)
	if app.DefaultRooms == "" || app.Restoring != "" || p.Reader() == "" {
		return
	}
	s.cfg.Tasks.Go(func() {
		for waiting := strings.Split(app.DefaultRooms, ","); ctx.Err() == nil; backoff.Sleep(ctx, backoff.Jitter(outageInterval)) {
			waiting = slices.DeleteFunc(waiting, func(name string) bool { return s.joinDefault(ctx, p, room.ID{App: p.App, Room: name}) })
			if len(waiting) == 0 {
				return
			}
		}
	})
}

// joinDefault returns false if the join must wait for the end of an outage. It then sends nothing, so
// that the other rooms do not wait too.
func (s *Service) joinDefault(ctx context.Context, p relay.Peer, id room.ID) (finished bool) {
	app, _ := s.cfg.Cluster.State().App(p.App)
	isDefault := slices.Contains(strings.Split(app.DefaultRooms, ","), id.Room)
	if ctx.Err() != nil || !isDefault || grant.Authorize(p, grant.Publish(room.Join), id) != nil {
		return true
	}
	attempts, cancel := context.WithTimeout(retry.ForClient(ctx), joinTimeout)
	defer cancel()
	err := retries.Do(attempts, func() error { return s.joinOnce(attempts, id, p.User) })
	if err != nil {
		s.cfg.Log.Debug("cannot add a user to a default room", "app", p.App, "code", wire.Code(err))
	}
	return err != errCutOff
}

// joinOnce reads only the nearest replica of the inbox if the user is or was in the room.
func (s *Service) joinOnce(ctx context.Context, id room.ID, user string) error {
	entry := &wire.History{Limit: router.HeadOnly, User: user, Conversation: &wire.Conversation{Room: id.Room}}
	inbox, err := s.cfg.Router.Read(ctx, room.ID{App: id.App, Room: room.InboxID(user)}, entry, 0)
	if err != nil || inbox.Conversation.GetRole() != 0 {
		return err
	}
	if s.cfg.Router.RoomCutOff(id) {
		return errCutOff
	}
	head, err := s.cfg.Router.Read(ctx, id, entry, 0)
	if err != nil {
		return err
	}
	readable := head.HeadSeq > 0 && !head.Barred
	if !readable || head.Conversation.GetRole() >= wire.Role_ROLE_MEMBER {
		return nil
	}
	settle, err := s.cfg.Usage.AdmitSend(id, user)
	if err != nil {
		return err
	}
	join := room.Command{ID: id, User: user, Sender: user, ClientMsgID: joinID, Kind: room.Join, Access: room.Members} // it creates no room
	_, err = router.Await(ctx, func(done router.Done) { s.cfg.Router.Submit(join, s.cfg.Router.Generation(), done) })
	settle(err)
	return err
}

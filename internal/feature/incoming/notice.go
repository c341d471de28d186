package incoming

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A tool rarely shows a refusal to anyone, so the webhook's room gets a message. It names no user and no
// other room.

const (
	// otherChannel is the reason for refusing a post that is meant for other readers.
	otherChannel = "other_channel"
	// tooFast is the reason for refusing a post above a limit on the rate.
	tooFast  = "too_fast"
	takeOver = " An admin of this room can take it over or create a new one, and give the tool the new URL."
	// noticeTimeout limits the wait for one room.
	noticeTimeout = 3 * time.Second
)

var noticeTexts = map[string]string{
	admin.WebhookCreatorRevoked:  "This webhook has stopped, because its creator's access was revoked." + takeOver,
	admin.WebhookExposed:         "This webhook has stopped, because its URL may have leaked." + takeOver,
	admin.WebhookCreatorNotAdmin: "This webhook's posts are refused, because its creator is no longer an admin here." + takeOver,
	tooFast:                      "Some posts to this webhook were refused, because they came too fast. Check the tool for what is missing here.",
	otherChannel:                 "A post to this webhook was refused, because it was meant for a person or for another private room. Give that room a webhook of its own.",
}

// notify sends the notice for a reason, unless the room has one with the same key. It reports whether no
// further attempt is needed.
func (s *Service) notify(ctx context.Context, app string, h webhook, reason, key string) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	_, err := s.cfg.Router.SendWait(ctx, room.Command{
		ID: room.ID{App: app, Room: h.Room}, User: h.user(), ClientMsgID: "notice-" + h.ID + "-" + key, Kind: room.Message, Rank: room.Admin,
		Content: noticeTexts[reason], Access: room.Members, // it creates no room
	})
	return err == nil || !wire.AsError(err).Retryable && !wire.AsError(err).Unknown()
}

// notifyRefusal sends the notice for a refused post, once a day.
func (s *Service) notifyRefusal(ctx context.Context, app string, h webhook, reason string) {
	s.notify(ctx, app, h, reason, reason+"-"+s.cfg.Cluster.Now().UTC().Format(time.DateOnly))
}

// notifyRate sends the notice for posts that came too fast, at most once a minute.
func (s *Service) notifyRate(ctx context.Context, app string, h webhook) {
	_, _ = s.rateNotices.get(h.ID, func(bool) (struct{}, error) { // after an error, the next refusal tries again
		ctx := context.WithoutCancel(ctx) // the post may have used up its time by waiting for the app's quota
		minute := s.cfg.Cluster.Now().UTC().Format("2006-01-02T15:04")
		if s.checkCreator(ctx, room.ID{App: app, Room: h.Room}, h.Creator) == errNotAdmin {
			return struct{}{}, nil // its posts are refused anyway, with a notice of their own
		}
		if !s.notify(ctx, app, h, tooFast, tooFast+"-"+minute) {
			return struct{}{}, wire.Errorf(wire.CodeUnavailable, "room %q does not respond", h.Room)
		}
		return struct{}{}, nil
	})
}

package webhook

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/room"
)

// replyTimeout limits the wait for the text of a reply. The offline event is then sent without it.
const replyTimeout = 2 * time.Second

var _ hook.ThreadSource = source{}

// ThreadBadge implements hook.ThreadSource.
func (s source) ThreadBadge(group uint32, inbox room.ID) (unread uint64) {
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		unread = room.ThreadBadge(r, replica.DecodeEvent, inbox, s.cfg.Cluster.Now().UnixMilli())
	})
	return unread
}

// Muted implements hook.ThreadSource.
func (s source) Muted(group uint32, inbox room.ID, conversation string) (muted bool) {
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		c, _ := room.ConversationOf(r, replica.DecodeEvent, inbox, conversation)
		muted = c.Quiet(s.cfg.Cluster.Now().UnixMilli())
	})
	return muted
}

// Reply implements hook.ThreadSource.
func (s source) Reply(ctx context.Context, inbox room.ID, thread *room.ThreadState, seq uint64) (room.Glimpse, bool) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	id := room.ID{App: inbox.App, Room: thread.Room}
	message, err := s.cfg.Router.ReadMessage(ctx, id, room.Parties(inbox.Room)[0], thread.Root, seq, thread.Head)
	if message == nil {
		return room.Glimpse{Seq: seq}, err != nil
	}
	e := message.Room()
	reply := e.Glimpse()
	location, err := s.cfg.Router.Find(ctx, id)
	if err != nil || !s.cfg.Cluster.MayStore(location.Group, residency.Anywhere()) {
		reply.Text, reply.Preview = "", "" // residency rules keep a room's text out of offline events
	}
	return reply, true
}

// Now returns the time by which events are too old for an alert.
func (s source) Now() time.Time { return s.cfg.Cluster.Now() }

// NamedPreview returns the preview of an offline event with the names of the mentioned users.
func (s source) NamedPreview(ctx context.Context, app, preview string) string {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	preview = mention.TrimCut(preview)
	return s.cfg.Profiles.WithNames(ctx, app, preview, mention.Guess(preview))
}

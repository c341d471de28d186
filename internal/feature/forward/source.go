package forward

import (
	"context"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// source is the current state of a message that is forwarded.
type source struct {
	room.Event
	room string
	// public is set if every user of the app may read the room.
	public bool
	// keepSubject is set if a copy may name the subject of its source.
	keepSubject bool
}

// resolve returns the copy that a forward stands for.
func (s *Service) resolve(ctx context.Context, session *relay.Peer, c room.Command) (room.Command, error) {
	p := *session
	if c.User != p.User || origin.ActsAs(c.Caller) { // a backend sends for a user, with that user's access
		p.User, p.ActAs, p.Operator = c.User, false, false
	}
	from := room.ID{App: c.ID.App, Room: c.Detail.Forward.Room}
	seq := c.Detail.Forward.Seq
	if grant.Authorize(p, "History", from) != nil {
		return c, errNotFound(from.Room, seq)
	}
	switch allowed, err := s.cfg.Router.MayCopy(ctx, from, c.ID); {
	case err != nil:
		return c, err
	case !allowed:
		return c, wire.Errorf(wire.CodeForbidden, "room %q is restricted to certain regions, and room %q is less "+
			"restricted: messages cannot be forwarded there", from.Room, c.ID.Room)
	}
	src, err := s.read(ctx, p, from, seq)
	if err != nil {
		return c, err
	}
	c.Caller = router.Forwarder{Peer: session, Source: from.Room, ActsAs: origin.ActsAs(c.Caller)}
	src.keepSubject = s.cfg.Cluster.Supports(directory.LevelLifecycle)
	return src.copyInto(c, s.cfg.Cluster.Now().UnixMilli())
}

// errNotFound is the same for a message that is missing, deleted or unreadable, so it reveals nothing.
func errNotFound(roomID string, seq uint64) error {
	return wire.Errorf(wire.CodeNotFound, "cannot forward message %d of room %q: it does not exist, is deleted, is still being written, or you may not read it", seq, roomID)
}

// read returns a message as p would see it in the history.
func (s *Service) read(ctx context.Context, p relay.Peer, id room.ID, seq uint64) (source, error) {
	get := func(folded bool, thread uint64) (*wire.Page, error) {
		h := &wire.History{AfterSeq: seq - 1, Limit: 1, User: p.Reader(), Linearizable: true}
		if folded {
			h.Folded, h.BeforeSeq, h.Thread = true, seq+1, thread
		}
		return s.cfg.Inbox.History(ctx, p, id, h, wire.PageBytes)
	}
	found := func(page *wire.Page) bool { return len(page.GetEvents()) > 0 && page.Events[0].Seq == seq }
	page, err := get(true, 0)
	if err == nil && !found(page) { // a folded read finds a reply only in its thread
		if page, err = get(false, 0); found(page) {
			page, err = get(true, page.Events[0].GetDetail().GetThread())
		}
	}
	switch code := wire.Code(err); {
	case err != nil && code != wire.CodeNotFound && code != wire.CodeDeleted:
		return source{}, err
	case !found(page) || !isForwardable(page.Events[0]):
		return source{}, errNotFound(id.Room, seq)
	case page.Encrypted:
		return source{}, cluster.RoomEncrypted(id, "forwarding its messages")
	}
	// An app whose tokens list rooms controls access itself, whatever the room's type.
	return source{Event: page.Events[0].Room(), room: id.Room, public: !page.Guarded && p.Rooms == ""}, nil
}

func isForwardable(e *wire.Event) bool {
	isMessage := e.Kind == wire.Kind_KIND_MESSAGE || e.Kind == wire.Kind_KIND_ACTION
	return isMessage && len(e.Removed) == 0 && !e.GetFold().GetGone() && e.GetDetail().GetStream().GetState() != wire.StreamState_STREAM_STATE_OPEN
}

// copyInto completes a forward with the source's content. now is in Unix milliseconds.
func (src source) copyInto(c room.Command, now int64) (room.Command, error) {
	var original room.Detail
	if src.Detail != nil {
		original = *src.Detail
	}
	// Only the subject decides whether a message about them is passed on.
	if subject := original.Subject; subject != "" && subject != c.User && subject != src.User && !(src.keepSubject && original.Forward != nil) {
		return c, wire.Errorf(wire.CodeForbidden, "message %d answers or describes another user, and only that user can forward it", src.Seq)
	}
	detail := *c.Detail
	detail.Attachments, detail.Forward = original.Attachments, original.Forward
	if src.keepSubject && original.Subject != "" { // so erasing that user finds the copies of this copy too
		detail.Subject = original.Subject
	}
	if detail.Forward == nil {
		detail.Forward = &room.Forward{User: src.User, TS: uint64(src.TS)}
		if src.public {
			detail.Forward.Room, detail.Forward.Seq = src.room, src.Seq
		}
	}
	if original.TTL > 0 {
		left := (src.TS + int64(original.TTL)*1000 - now) / 1000
		if left < 1 {
			return c, errNotFound(src.room, src.Seq)
		}
		if detail.TTL == 0 || detail.TTL > uint64(left) {
			detail.TTL = min(uint64(left), original.TTL)
		}
	}
	c.Type, c.Content, c.Detail = src.Type, src.Content, &detail
	if size := len(c.Content) + len(detail.Attachments) + len(detail.Metadata); size > room.MessageBytes {
		return c, wire.TooLarge("the forwarded message with its metadata", uint64(size), room.MessageBytes)
	}
	return c, nil
}

package wire

import (
	"slices"

	"github.com/starling-im/starling/room"
)

// EncodeRoomEvent returns the protobuf encoding of e, which nodes store. They send it after
// [RedactEvent].
func EncodeRoomEvent(e *room.Event) []byte {
	var out Event // it stays on the stack
	out.set(e)
	return EncodeEvent(&out)
}

// set fills x from a room.Event.
func (x *Event) set(e *room.Event) {
	*x = Event{
		Seq: e.Seq, User: e.User, Kind: Kind(e.Kind), Type: e.Type, Content: e.Content,
		TsMs: e.TS, ClientMsgId: e.ClientMsgID, MsgId: e.MsgID, Trace: []byte(e.Trace),
		Detail: detailOf(e.Detail), Uncounted: e.Uncounted, Removed: []byte(e.Removed), Salt: []byte(e.Salt),
	}
}

// Room converts x to a [room.Event].
func (x *Event) Room() room.Event {
	return room.Event{
		Seq: x.Seq, User: x.User, Kind: room.Kind(x.Kind), Type: x.Type, Content: x.Content,
		TS: x.TsMs, ClientMsgID: x.ClientMsgId, MsgID: x.MsgId, Trace: string(x.Trace),
		Detail: x.Detail.Room(), Uncounted: x.Uncounted, Removed: string(x.Removed), Salt: string(x.Salt),
	}
}

func detailOf(d *room.Detail) *Detail {
	if d == nil {
		return nil
	}
	out := &Detail{
		TargetSeq: d.Target, UptoSeq: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: Role(d.Role),
		UntilMs: int64(d.Until), Key: d.Key, Undo: d.Undo, Silent: d.Silent, TtlS: uint32(d.TTL), SentMs: int64(d.Sent),
		Metadata: d.Metadata, Attachments: d.Attachments, ImportedMs: int64(d.ImportedAt), FileTags: []byte(d.FileTags),
		Encrypted: d.Encrypted, Mls: mlsOf(d.MLS), Users: d.Users, Erased: []byte(d.Erased),
	}
	out.Visibility = Visibility(d.Visibility)
	if f := d.Forward; f != nil {
		out.Forward = &Forward{Room: f.Room, Seq: f.Seq, User: f.User, TsMs: int64(f.TS)}
	}
	if len(d.Mentions) > 0 || d.Everyone != 0 {
		out.Mentions = &Mentions{Users: d.Mentions, Everyone: Role(d.Everyone), Here: d.Here}
	}
	out.Conversation, out.Stream = ConversationOf(d.Conversation), StreamOf(d.Stream)
	out.setThreadFields(d)
	return out
}

// Room converts d to a [room.Detail]. It returns nil if d is nil or empty.
func (d *Detail) Room() *room.Detail {
	if d.SizeVT() == 0 {
		return nil
	}
	role := func(r Role) room.Role { return room.Role(min(uint32(r), 255)) } // an invalid role must not wrap to a valid one
	m := d.Mentions
	return &room.Detail{
		Visibility: room.Visibility(min(uint32(d.Visibility), 255)),
		Target:     d.TargetSeq, Upto: d.UptoSeq, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: role(d.Role),
		Until: uint64(d.UntilMs), Key: d.Key, Undo: d.Undo, Silent: d.Silent, TTL: uint64(d.TtlS),
		Mentions: m.GetUsers(), Everyone: role(m.GetEveryone()), Here: m.GetHere(), Conversation: d.Conversation.Known(), Sent: uint64(d.SentMs),
		Stream: d.Stream.Room(), Metadata: d.Metadata, Attachments: d.Attachments, Forward: d.Forward.source(),
		AlsoInRoom: d.AlsoInRoom, ThreadState: d.ThreadState.Known(), ThreadCounts: d.threadCounts(),
		ImportedAt: uint64(d.ImportedMs), FileTags: string(d.FileTags), Encrypted: d.Encrypted, MLS: d.Mls.room(),
		Users: d.Users, Erased: string(d.Erased),
	}
}

// source returns f as package room has it. f may be nil.
func (f *Forward) source() *room.Forward {
	if f == nil {
		return nil
	}
	return &room.Forward{Room: f.Room, Seq: f.Seq, User: f.User, TS: uint64(f.TsMs)}
}

// PreviewText returns readable text for g that is never raw JSON. g may be nil.
func (g *Glimpse) PreviewText() string {
	return room.Glimpse{Type: g.GetType(), Text: g.GetText(), Preview: g.GetPreview()}.PreviewText()
}

// ConversationOf converts a [room.Conversation] to its protocol message. It returns nil for nil.
func ConversationOf(c *room.Conversation) *Conversation {
	if c == nil {
		return nil
	}
	out := &Conversation{
		Room: c.Room, Role: Role(c.Role), Epoch: c.Epoch, HeadSeq: c.Head, Messages: c.Count, Kept: c.Kept, ReadSeq: c.Read, ReadMessages: c.ReadCount,
		DeliveredSeq: c.Delivered, UnreadMessages: c.Unreads(), Mentions: c.Mentions, Own: c.Own, OwnMore: c.OwnMore, OwnUpto: c.OwnUpto,
		Unread: c.Unread, Pinned: c.Pinned, Archived: c.Archived, MutedUntilMs: int64(c.Muted), Notify: c.Notify, Hidden: c.Hidden, Deleted: c.Deleted, Access: Access(c.Access), Title: c.Title, Picture: c.Picture,
		Alerts: c.Alerts, AlertsChanged: c.AlertsChanged, ReturnAfter: c.ReturnAfter,
	}
	if l := c.Last; l.Seq != 0 {
		out.Last = &Glimpse{Seq: l.Seq, User: l.User, Type: l.Type, Text: l.Text, TsMs: int64(l.TS), Preview: l.Preview, Origin: l.Origin}
	}
	return out
}

// Known converts c to a [room.Conversation], the form that an inbox uses. It returns nil if c is
// nil or empty.
func (c *Conversation) Known() *room.Conversation {
	if c.SizeVT() == 0 {
		return nil
	}
	l := c.Last
	return &room.Conversation{
		Room: c.Room, Role: room.Role(min(uint32(c.Role), 255)), Epoch: c.Epoch, Head: c.HeadSeq, Count: c.Messages, Kept: c.Kept,
		Read: c.ReadSeq, ReadCount: c.ReadMessages, Delivered: c.DeliveredSeq, Mentions: c.Mentions, Own: c.Own, OwnMore: c.OwnMore, OwnUpto: c.OwnUpto,
		Unread: c.Unread, Pinned: c.Pinned, Archived: c.Archived, Muted: uint64(c.MutedUntilMs), Notify: c.Notify, Hidden: c.Hidden, Deleted: c.Deleted,
		Access: room.Access(min(uint32(c.Access), 255)), Title: c.Title, Picture: c.Picture, Alerts: c.Alerts, AlertsChanged: c.AlertsChanged,
		Last: room.Glimpse{Seq: l.GetSeq(), User: l.GetUser(), Type: l.GetType(), Text: l.GetText(), TS: uint64(l.GetTsMs()), Preview: l.GetPreview(), Origin: l.GetOrigin()},

		ReturnAfter: c.ReturnAfter,
	}
}

// SaidOf converts a message and its current state to a protocol Event. It sets Event.Fold only if
// there is such state, for example edits, reactions or thread replies. The event is redacted.
func SaidOf(s *room.Said) *Event {
	e := new(Event)
	e.set(&s.Event)
	e.Redact()
	fold := &Fold{
		Versions: uint32(s.Versions), EditedMs: s.Edited, RecalledBy: s.Recalled, PinnedBy: s.Pinned,
		Replies: uint32(s.Replies), LastReply: s.LastReply, Repliers: s.Repliers, Gone: s.Gone, Edits: s.Edits, RootUnavailable: s.RootUnavailable,
	}
	for _, r := range s.Reactions {
		fold.Reactions = append(fold.Reactions, &Reaction{Key: r.Key, Count: uint32(r.Count), Mine: slices.Contains(s.Mine, r.Key)})
	}
	if fold.SizeVT() > 0 {
		e.Fold = fold
	}
	return e
}

package client

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Conversation is one entry of a user's conversation list: that user's view of a room.
//
// [Client.Conversations] reads the list, and [WithConversations] keeps it current. The user's inbox
// ([InboxRoom]) can also be subscribed to like any room. The Detail of an update there has a complete
// Conversation, but that costs the cluster a write per message, and covers rooms of up to 100 members.
type Conversation struct {
	Room string
	Role Role   // the user's role; 0 if the room needs no membership, RoleOutsider after leaving
	Head uint64 // seq of the room's last event known to the inbox
	Kept bool   // the room pushes every update to the inbox
	Last *Glimpse
	// Deleted reports that the room was deleted.
	Deleted bool
	// Access is the room type. Title and Picture are the room's settings with those names.
	Access         Access
	Title, Picture string

	Unread    int      // number of messages from other users after Read
	Mentions  []uint64 // seqs of the unread messages that mention the user, at most 100
	Read      uint64   // seq up to which the user has read
	Delivered uint64   // seq up to which messages have reached any of the user's devices

	// The user sets these flags with [Marking].
	MarkedUnread, Pinned, Archived bool
	MutedUntil                     time.Time // notifications are off until then; zero if not muted
	// Hidden lists the messages that the user has hidden on all devices, as sorted pairs of first
	// and last seq. Client.Messages omits them.
	Hidden       []uint64
	readMessages uint64
	// Notify is the notification level, such as NotifyMentions; "" = the user's default.
	Notify string

	// UnreadReplies counts the unread replies in the room's followed threads, without those that
	// Unread counts. UnreadThreads counts the threads with any unread reply.
	UnreadReplies, UnreadThreads int

	// ReturnAfter, set together with Archived, lets a direct message or a mention after this seq bring
	// the conversation back. With 0, or below feature level 7, it stays archived.
	ReturnAfter uint64
	// GroupCall is the seq of the room's open group call, or 0.
	GroupCall uint64
	// Stale is set if the room or the inbox is unreachable, so that the entry is not current.
	Stale   bool
	version uint64
}

// Glimpse is the preview of a room's last message in a conversation list. Text is the beginning of
// the message's content.
type Glimpse struct {
	Seq        uint64
	User, Type string
	Text       string
	Time       time.Time
	// Preview is the text to display. Unlike Text it is never raw JSON: it names files, for example.
	Preview string
}

// Keys for [Marking]. Each selects the field of the Conversation that a message of KindMark
// updates.
const (
	MarkRead      = room.MarkRead // see ReadUpto
	MarkDelivered = room.MarkDelivered
	MarkUnread    = room.MarkUnread // sets MarkedUnread
	MarkPinned    = room.MarkPinned
	MarkArchived  = room.MarkArchived
	MarkMuted     = room.MarkMuted
	MarkNotify    = room.MarkNotify
	MarkHidden    = room.MarkHidden // see Hiding
)

// InboxRoom returns the ID of a user's inbox, the room that stores the user's conversation list.
func InboxRoom(user string) string { return room.InboxID(user) }

// ReadUpto builds a message that moves the user's read position in e.Room to e. [Client.Read] sends
// this message and a read receipt.
func ReadUpto(user string, e Event) Message {
	return Marking(user, MarkRead, Conversation{Room: e.Room, Read: e.Seq, readMessages: e.Seq - e.Uncounted})
}

// Hiding builds a "delete for me" message. Once sent, it hides the messages in upto.Room from seq
// from through upto for this user, and marks them as read. Other users still see them.
func Hiding(user string, from uint64, upto Event) Message {
	m := ReadUpto(user, upto)
	m.Detail.Key, m.Detail.Conversation.Hidden = MarkHidden, []uint64{from, upto.Seq}
	return m
}

// Read marks e.Room as read by user up to e. It updates the user's inbox, and sends a read receipt
// to the room's current subscribers that use [WithLive].
func (c *Client) Read(ctx context.Context, user string, e Event) (Ack, error) {
	m := ReadUpto(user, e)
	m.ActAs = user // a backend acts on behalf of its users
	ack, err := c.Publish(ctx, m)
	if err == nil && !ack.Duplicate {
		c.signal(&wire.Signal{Room: e.Room, ReadSeq: e.Seq, ActAs: user})
	}
	return ack, err
}

// Reader is a member's read receipt: the seq up to which the member has read a room, and the seq up
// to which its messages have reached any of the member's devices.
type Reader struct {
	User      string `json:"user"`
	Read      uint64 `json:"read_seq"`
	Delivered uint64 `json:"delivered_seq"`
	// Floor is the seq before which the member cannot see messages. The receipt does not cover them.
	Floor uint64 `json:"floor_seq,omitzero"`
}

// Readers returns the read receipts of a room's members. The room must have at most 1,000 members,
// and its setting "receipts" must not be "off".
func (c *Client) Readers(ctx context.Context, room string) (readers []Reader, err error) {
	all, err := admin.AllReaders(room, func(a admin.ReadersArgs) ([]admin.ReaderInfo, error) { return admin.Readers.Call(ctx, c, a) })
	for _, r := range all {
		readers = append(readers, Reader(r))
	}
	return readers, err
}

// Said reads the raw event with that seq from the room's leader. If seq is 0, it returns the newest
// entry of [Client.Messages] instead. The error is ErrNotFound if there is none.
func (c *Client) Said(ctx context.Context, room string, seq uint64) (Event, error) {
	var page Page
	var err error
	if seq == 0 {
		page, err = c.Messages(ctx, room, Range{Newest: true, Limit: 1}, Linearizable())
	} else {
		page, err = c.History(ctx, room, seq-1, 1, Linearizable())
	}
	if err == nil && len(page.Events) == 0 {
		err = wire.Errorf(wire.CodeNotFound, "event %d not found in room %q", seq, room)
	}
	if err != nil {
		return Event{}, err
	}
	return page.Events[0], nil
}

// Later builds a message that schedules m to be sent at the given time, with the permissions that
// user has then. Send the result with [Client.Publish]. The scheduled message waits in the user's
// inbox, and deleting it there (KindRecall) cancels it.
func Later(user string, m Message, at time.Time) Message {
	d := Detail{}
	if m.Detail != nil {
		d = *m.Detail
	}
	d.Until, d.Conversation = at, &Conversation{Room: m.Room}
	m.Room, m.Kind, m.Detail = InboxRoom(user), KindLater, &d
	return m
}

// Marking builds a message that updates one field of the user's conversation state.Room, for
// example to pin, archive or mute it. key, such as MarkPinned, selects the field, and state holds
// its new value. Send the result with [Client.Publish].
func Marking(user, key string, state Conversation) Message {
	return Message{Room: InboxRoom(user), Kind: KindMark, Detail: &Detail{Key: key, Conversation: &state}}
}

// LastAt returns the time of the last message in the conversation that the inbox event e describes,
// or e.Time if there is none. Use it to sort a conversation list: inbox events are ordered by the
// last change of any kind, including a new read position.
func LastAt(e *Event) time.Time {
	if d := e.Detail; d != nil && d.Conversation != nil && d.Conversation.Last != nil {
		return d.Conversation.Last.Time
	}
	return e.Time
}

func (c *Conversation) wire() *wire.Conversation {
	if c == nil {
		return nil
	}
	out := &wire.Conversation{
		Room: c.Room, ReadSeq: c.Read, ReadMessages: c.readMessages, DeliveredSeq: c.Delivered, Unread: c.MarkedUnread, Pinned: c.Pinned, Archived: c.Archived,
		Hidden: c.Hidden, Notify: c.Notify, ReturnAfter: c.ReturnAfter,
	}
	if !c.MutedUntil.IsZero() {
		out.MutedUntilMs = c.MutedUntil.UnixMilli()
	}
	return out
}

func conversationOf(c *wire.Conversation) *Conversation {
	if c == nil {
		return nil
	}
	out := &Conversation{
		Room: c.Room, Role: Role(c.Role), Head: c.HeadSeq, Kept: c.Kept, Unread: int(c.UnreadMessages), Mentions: c.Mentions, Read: c.ReadSeq, Delivered: c.DeliveredSeq,
		MarkedUnread: c.Unread, Pinned: c.Pinned, Archived: c.Archived, Hidden: c.Hidden, readMessages: c.ReadMessages, Deleted: c.Deleted,
		Access: Access(c.Access), Title: c.Title, Picture: c.Picture,
		Last: glimpseOf(c.Last), UnreadReplies: int(c.UnreadReplies), UnreadThreads: int(c.UnreadThreads), Notify: c.Notify,
		Stale: c.Stale, version: c.Version, ReturnAfter: c.ReturnAfter, GroupCall: c.GroupCall,
	}
	if c.MutedUntilMs != 0 {
		out.MutedUntil = time.UnixMilli(c.MutedUntilMs)
	}
	return out
}

// Preview returns a short readable text for a message, as Glimpse.Preview has it.
func (e Event) Preview() string {
	return room.PreviewOf(&room.Event{User: e.User, Type: e.Type, Content: e.Content, Detail: e.Detail.wire().Room()})
}

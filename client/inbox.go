package client

import (
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Conversation is a user's view of a room. Those of a user are in their inbox, the room
// InboxRoom, which is followed as any other: the Detail of each event there has a whole
// Conversation, which replaces what was known of it. Client.Messages lists them all, the
// Newest first; what they say of rooms with many people is asked for then, and is not told
// to who follows.
type Conversation struct {
	Room string
	Role Role   // what the user is there; 0 = nobody has to be anything, RoleOutsider: it is over
	Head uint64 // the last event that the inbox has heard of
	Kept bool   // the inbox hears of all that happens there
	Last *Glimpse
	// Deleted: it is over for all.
	Deleted bool
	// What the room is, and its settings title and picture.
	Access         Access
	Title, Picture string

	Unread    int      // messages of others after Read
	Mentions  []uint64 // those that are for the user in particular, at most 100
	Read      uint64   // up to where the user has read
	Delivered uint64   // up to where a device of the user has the messages

	// What the user has said of it, by a message of KindMark.
	MarkedUnread, Pinned, Archived bool
	MutedUntil                     time.Time // when it alerts the user again; zero = it does
	// Hidden is what the user wants to see no more, on any device: the first and the last seq of
	// each range, in order. Client.Messages leaves it out.
	Hidden       []uint64
	readMessages uint64
}

// Glimpse is what a list of conversations shows of a message: the beginning of its text.
type Glimpse struct {
	Seq        uint64
	User, Type string
	Text       string
	Time       time.Time
	// Preview is the text to display. Unlike Text it is never raw JSON: it names files, for example.
	Preview string
}

// What a message of KindMark says of a conversation, as the Key of its Detail: the field of
// Detail.Conversation that belongs to it counts.
const (
	MarkRead      = room.MarkRead // see ReadUpto
	MarkDelivered = room.MarkDelivered
	MarkUnread    = room.MarkUnread // MarkedUnread
	MarkPinned    = room.MarkPinned
	MarkArchived  = room.MarkArchived
	MarkMuted     = room.MarkMuted
	MarkHidden    = room.MarkHidden // see Hiding
)

// InboxRoom returns the room that holds the conversations of a user.
func InboxRoom(user string) string { return room.InboxID(user) }

// ReadUpto returns the message that says that a user has read a room up to an event.
func ReadUpto(user string, e Event) Message {
	return Marking(user, MarkRead, Conversation{Room: e.Room, Read: e.Seq, readMessages: e.Seq - e.Uncounted})
}

// Hiding returns the message that has a user see no more what stands in a room from a seq up to an
// event, all of which counts as read. Others see it as before.
func Hiding(user string, from uint64, upto Event) Message {
	m := ReadUpto(user, upto)
	m.Detail.Key, m.Detail.Conversation.Hidden = MarkHidden, []uint64{from, upto.Seq}
	return m
}

// Read says that a user has read a room up to an event: to the inbox, and to those who follow
// the room WithLive just now.
func (c *Client) Read(ctx context.Context, user string, e Event) (Ack, error) {
	m := ReadUpto(user, e)
	m.ActAs = user // a server reads for its users
	ack, err := c.Publish(ctx, m)
	if err == nil && !ack.Duplicate {
		c.signal(&wire.Signal{Room: e.Room, ReadSeq: e.Seq, ActAs: user})
	}
	return ack, err
}

// Reader is how far a member of a room has read, and has the messages on some device.
type Reader struct {
	User      string `json:"user"`
	Read      uint64 `json:"read_seq"`
	Delivered uint64 `json:"delivered_seq"`
}

// Readers returns how far the members of a room have read. It is for rooms of at most 100
// members, and for those that have not set receipts to off.
func (c *Client) Readers(ctx context.Context, room string) (readers []Reader, err error) {
	answer, err := c.Query(ctx, "rooms.readers", room)
	if err == nil {
		err = json.Unmarshal(answer, &readers)
	}
	return readers, err
}

// Said returns an event of a room, or what was said last if seq is 0. The error is a
// *wire.Error with code not_found if there is none.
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

// Later returns the message that has m said at a time, by the rights that its user has then.
// Until then it stands in the inbox, where a message of KindRecall takes it back.
func Later(user string, m Message, at time.Time) Message {
	d := Detail{}
	if m.Detail != nil {
		d = *m.Detail
	}
	d.Until, d.Conversation = at, &Conversation{Room: m.Room}
	m.Room, m.Kind, m.Detail = InboxRoom(user), KindLater, &d
	return m
}

// Marking returns the message that says something of a conversation of a user.
func Marking(user, key string, is Conversation) Message {
	return Message{Room: InboxRoom(user), Kind: KindMark, Detail: &Detail{Key: key, Conversation: &is}}
}

// LastAt is when something was last said in the conversation that an event of an inbox is about, by
// which lists are sorted: the events come in the order in which something changed, were it but read.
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
	is := &wire.Conversation{
		Room: c.Room, ReadSeq: c.Read, ReadMessages: c.readMessages, DeliveredSeq: c.Delivered, Unread: c.MarkedUnread, Pinned: c.Pinned, Archived: c.Archived,
		Hidden: c.Hidden,
	}
	if !c.MutedUntil.IsZero() {
		is.MutedUntilMs = c.MutedUntil.UnixMilli()
	}
	return is
}

func conversationOf(c *wire.Conversation) *Conversation {
	if c == nil {
		return nil
	}
	is := &Conversation{
		Room: c.Room, Role: Role(c.Role), Head: c.HeadSeq, Kept: c.Kept, Unread: int(c.UnreadMessages), Mentions: c.Mentions, Read: c.ReadSeq, Delivered: c.DeliveredSeq,
		MarkedUnread: c.Unread, Pinned: c.Pinned, Archived: c.Archived, Hidden: c.Hidden, readMessages: c.ReadMessages, Deleted: c.Deleted,
		Access: Access(c.Access), Title: c.Title, Picture: c.Picture,
	}
	if l := c.Last; l != nil {
		is.Last = &Glimpse{
			Seq: l.Seq, User: l.User, Type: l.Type, Text: l.Text, Time: time.UnixMilli(l.TsMs),
			Preview: room.Glimpse{Type: l.Type, Text: l.Text, Preview: l.Preview}.PreviewText(),
		}
	}
	if c.MutedUntilMs != 0 {
		is.MutedUntil = time.UnixMilli(c.MutedUntilMs)
	}
	return is
}

// Preview returns a short readable text for a message, as Glimpse.Preview has it.
func (e Event) Preview() string {
	return room.PreviewOf(&room.Event{Type: e.Type, Content: e.Content, Detail: e.Detail.wire().Room()})
}

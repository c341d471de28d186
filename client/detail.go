package client

import (
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Detail holds the optional fields of a message or event, other than its text.
// docs/reference/protocol.md lists the fields that each Kind uses; the others must be zero.
type Detail struct {
	Target uint64 // seq of the message to change, or of the first in a range
	Upto   uint64 // seq of the last message in the range, if any

	ReplyTo  uint64        // seq of the message that this one replies to
	Thread   uint64        // seq of the thread's root message
	Mentions []string      // mentioned users; in an edit, nil keeps the mentions and an empty slice clears them
	Everyone Role          // mentions all users with this role or a higher one
	Here     bool          // with Everyone, an "@here" mention; absent members still count as mentioned
	Silent   bool          // suppresses notifications
	TTL      time.Duration // time after which the text is deleted, in whole seconds

	Subject string    // the user to act on, as in an invitation or a ban
	Role    Role      // the role to assign to Subject
	Until   time.Time // when a mute ends or a scheduled message is due; zero means now
	Key     string    // a reaction, or the name of a setting
	Undo    bool      // reverses the action: removes a reaction, unpins or unbans

	Conversation *Conversation // in an inbox, the conversation that the event is about

	// Sent is the original send time of a message imported from another system. Imported messages
	// trigger no notifications. Only backends may set it.
	Sent time.Time

	// Stream is set in a streamed message and in the edits that restart or end it. To write one, use
	// Client.OpenStream.
	Stream *StreamInfo

	// Metadata is the app's own data: a JSON object of at most 4 KiB. In an edit, nil keeps the
	// message's metadata and {} clears it.
	Metadata json.RawMessage
	// Attachments are up to 10 files that Client.Upload has returned for the room. Edits do not change them.
	Attachments []File
	// Forward is set in a forwarded message. To send one, use Forwarding.
	Forward *Forward

	// AlsoInRoom makes a thread reply a message of the room's timeline too.
	AlsoInRoom bool
	// ThreadState is, in an inbox, the thread that the event is about.
	ThreadState *Thread
	// Visibility, in a join that a backend sends for a user, overrides the group's history visibility.
	Visibility HistoryVisibility
	// Users, in a join, are all users whom a backend has added together. The first is the event's user.
	// It is ignored in a send.
	Users []string

	// Encrypted, with KindCreate, makes a group end-to-end encrypted.
	Encrypted bool
	// MLS is set in the messages, edits and commits of such a room. This package neither encrypts nor decrypts.
	MLS *wire.Mls
}

// Fold is the current state of a message: the combined effect of later edits, deletion, pins,
// reactions and thread replies. The Event that carries it has the message's current text.
type Fold struct {
	Versions  int       // number of edits
	Edits     []uint64  // seqs of the most recent edits; see Client.Versions
	Edited    time.Time // time of the last edit
	Recalled  uint64    // seq of the event that deleted the message, or 0
	Pinned    uint64    // seq of the event that pinned the message, or 0
	Gone      bool      // the text was deleted, or its TTL has expired
	Reactions []Reaction

	// Replies is the number of replies in the message's thread, and LastReply the seq of the
	// newest.
	Replies   int
	LastReply uint64
	Repliers  []string // some of the authors of the replies

	RootUnavailable bool // the message is in a thread whose root is hidden from the reader
}

// Reaction counts the users who added the same reaction, such as an emoji, to a message.
type Reaction struct {
	Key   string
	Count int
	Mine  bool // the client's user is one of them
}

// Role is a user's role in a room. A higher role has all permissions of the lower ones.
type Role uint8

// The roles, from lowest to highest.
const (
	RoleBanned    Role = Role(wire.Role_ROLE_BANNED)
	RoleOutsider  Role = Role(wire.Role_ROLE_OUTSIDER) // a user with no other role in the room
	RoleInvited   Role = Role(wire.Role_ROLE_INVITED)
	RoleMember    Role = Role(wire.Role_ROLE_MEMBER)
	RoleModerator Role = Role(wire.Role_ROLE_MODERATOR)
	RoleAdmin     Role = Role(wire.Role_ROLE_ADMIN)
	RoleOwner     Role = Role(wire.Role_ROLE_OWNER)
)

// String returns the role's name in lower case.
func (r Role) String() string { return nameOf("ROLE_", wire.Role_name, uint8(r)) }

// ParseRole returns the role with that name.
func ParseRole(name string) (Role, error) {
	n, err := valueOf("role", "ROLE_", wire.Role_value, name)
	return Role(n), err
}

func (d *Detail) wire() *wire.Detail {
	if d == nil {
		return nil
	}
	out := &wire.Detail{
		TargetSeq: d.Target, UptoSeq: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: wire.Role(d.Role),
		Key: d.Key, Undo: d.Undo, Silent: d.Silent, TtlS: uint32(d.TTL / time.Second), Conversation: d.Conversation.wire(),
		Stream: d.Stream.wire(), Metadata: string(d.Metadata), Attachments: encodeAttachments(d.Attachments), Forward: d.Forward.wire(),
		AlsoInRoom: d.AlsoInRoom, ThreadState: d.ThreadState.wire(), Encrypted: d.Encrypted, Mls: d.MLS,
	}
	out.Visibility = wire.Visibility(d.Visibility)
	if !d.Until.IsZero() {
		out.UntilMs = d.Until.UnixMilli()
	}
	if !d.Sent.IsZero() {
		out.SentMs = d.Sent.UnixMilli()
	}
	if len(d.Mentions) > 0 || d.Everyone != 0 || d.Mentions != nil && d.Target != 0 {
		out.Mentions = &wire.Mentions{Users: d.Mentions, Everyone: wire.Role(d.Everyone), Here: d.Here}
	}
	if out.SizeVT() == 0 {
		return nil
	}
	return out
}

func detailOf(d *wire.Detail) *Detail {
	if d == nil {
		return nil
	}
	m := d.Mentions
	out := &Detail{
		Target: d.TargetSeq, Upto: d.UptoSeq, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: Role(d.Role),
		Key: d.Key, Undo: d.Undo, Silent: d.Silent, TTL: time.Duration(d.TtlS) * time.Second,
		Mentions: m.GetUsers(), Everyone: Role(m.GetEveryone()), Here: m.GetHere(), Conversation: conversationOf(d.Conversation),
		Stream: streamInfoOf(d.Stream), Attachments: decodeAttachments(d.Attachments), Forward: forwardOf(d.Forward),
		AlsoInRoom: d.AlsoInRoom, ThreadState: threadOf(d.ThreadState), Encrypted: d.Encrypted, MLS: d.Mls,
		Users: d.Users,
	}
	out.Visibility = HistoryVisibility(d.Visibility)
	if d.Metadata != "" {
		out.Metadata = json.RawMessage(d.Metadata)
	}
	if d.UntilMs != 0 {
		out.Until = time.UnixMilli(d.UntilMs)
	}
	if d.SentMs != 0 {
		out.Sent = time.UnixMilli(d.SentMs)
	}
	return out
}

func foldOf(f *wire.Fold) *Fold {
	if f == nil {
		return nil
	}
	out := &Fold{
		Versions: int(f.Versions), Recalled: f.RecalledBy, Pinned: f.PinnedBy, Gone: f.Gone,
		Replies: int(f.Replies), LastReply: f.LastReply, Repliers: f.Repliers, Edits: f.Edits, RootUnavailable: f.RootUnavailable,
	}
	if f.EditedMs != 0 {
		out.Edited = time.UnixMilli(f.EditedMs)
	}
	for _, r := range f.Reactions {
		out.Reactions = append(out.Reactions, Reaction{r.Key, int(r.Count), r.Mine})
	}
	return out
}

// DirectRoom returns the room ID of the direct conversation between users a and b, in either order.
// The room is created automatically by its first message.
func DirectRoom(a, b string) string { return room.DirectID(a, b) }

// Range selects messages of a room or thread for [Client.Messages].
type Range struct {
	After, Before uint64    // exclusive seq bounds; Before = 0 means no upper bound
	From          time.Time // replaces After: selects messages sent from this time on
	Newest        bool      // if the range exceeds one page, return its newest messages, not its oldest
	Thread        uint64    // seq of a thread's root message; 0 selects the room's main timeline
	Pinned        bool      // only pinned messages, or pinned conversations in an inbox
	Limit         int       // maximum number of events; 0 means a full page
}

// Messages returns a page of a room's timeline as a user would see it: messages in their current
// state (see Event.Fold), and membership and role changes. For the adjacent pages, pass Page.First
// as Range.Before or Page.Last as Range.After.
func (c *Client) Messages(ctx context.Context, room string, in Range, options ...HistoryOption) (Page, error) {
	return c.History(ctx, room, in.After, in.Limit, append(options, func(h *wire.History) {
		h.Folded, h.BeforeSeq, h.Newest, h.Thread, h.Pinned = true, in.Before, in.Newest, in.Thread, in.Pinned
		if !in.From.IsZero() {
			h.FromMs = in.From.UnixMilli()
		}
	})...)
}

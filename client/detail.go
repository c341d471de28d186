package client

import (
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Detail is what is said besides a text. Which fields a Kind takes is in
// docs/reference/protocol.md; the others are zero.
type Detail struct {
	Target uint64 // the seq of the message that is changed
	Upto   uint64 // that of the last one, if it is a range

	ReplyTo  uint64        // the seq of the message that is answered
	Thread   uint64        // that of the message under which this one stands
	Mentions []string      // users whom it is for; in an edit, nil keeps the mentions and an empty slice clears them
	Everyone Role          // it is for all who have this role or a higher one
	Here     bool          // those who are there now are meant; it counts for all
	Silent   bool          // nobody is to be alerted
	TTL      time.Duration // after which the text is gone, in whole seconds

	Subject string    // the user whom it is about
	Role    Role      // that they get
	Until   time.Time // when it ends; zero = now
	Key     string    // a reaction, or the name of a setting
	Undo    bool      // the opposite: a reaction taken back, a pin or a ban lifted

	Conversation *Conversation // of an inbox

	// Sent is when it was said in another system: it is history from there, of which nobody is
	// told. Only servers may say so.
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
}

// Fold is what has become of a message. Its text is the one that it has now.
type Fold struct {
	Versions  int       // how often it was edited
	Edits     []uint64  // the seqs of the last edits: see Client.Versions
	Edited    time.Time // when the last time
	Recalled  uint64    // the seq by which it was taken back
	Pinned    uint64    // the seq by which it was pinned
	Gone      bool      // the text is not there any more: it was taken back, or its TTL is over
	Reactions []Reaction

	// What stands in the thread under it.
	Replies   int
	LastReply uint64
	Repliers  []string // some of those who wrote there
}

// Reaction is how many users have reacted in one way.
type Reaction struct {
	Key   string
	Count int
	Mine  bool // the client's user has
}

// Role is what a user is in a room. A higher one may all that a lower one may.
type Role uint8

// The roles.
const (
	RoleBanned    Role = Role(wire.Role_ROLE_BANNED)
	RoleOutsider  Role = Role(wire.Role_ROLE_OUTSIDER) // whoever the room knows nothing of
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
	is := &wire.Detail{
		TargetSeq: d.Target, UptoSeq: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: wire.Role(d.Role),
		Key: d.Key, Undo: d.Undo, Silent: d.Silent, TtlS: uint32(d.TTL / time.Second), Conversation: d.Conversation.wire(),
		Stream: d.Stream.wire(), Metadata: string(d.Metadata), Attachments: encodeAttachments(d.Attachments), Forward: d.Forward.wire(),
	}
	if !d.Until.IsZero() {
		is.UntilMs = d.Until.UnixMilli()
	}
	if !d.Sent.IsZero() {
		is.SentMs = d.Sent.UnixMilli()
	}
	if len(d.Mentions) > 0 || d.Everyone != 0 || d.Mentions != nil && d.Target != 0 {
		is.Mentions = &wire.Mentions{Users: d.Mentions, Everyone: wire.Role(d.Everyone), Here: d.Here}
	}
	if is.SizeVT() == 0 {
		return nil
	}
	return is
}

func detailOf(d *wire.Detail) *Detail {
	if d == nil {
		return nil
	}
	m := d.Mentions
	is := &Detail{
		Target: d.TargetSeq, Upto: d.UptoSeq, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: Role(d.Role),
		Key: d.Key, Undo: d.Undo, Silent: d.Silent, TTL: time.Duration(d.TtlS) * time.Second,
		Mentions: m.GetUsers(), Everyone: Role(m.GetEveryone()), Here: m.GetHere(), Conversation: conversationOf(d.Conversation),
		Stream: streamInfoOf(d.Stream), Attachments: decodeAttachments(d.Attachments), Forward: forwardOf(d.Forward),
	}
	if d.Metadata != "" {
		is.Metadata = json.RawMessage(d.Metadata)
	}
	if d.UntilMs != 0 {
		is.Until = time.UnixMilli(d.UntilMs)
	}
	if d.SentMs != 0 {
		is.Sent = time.UnixMilli(d.SentMs)
	}
	return is
}

func foldOf(f *wire.Fold) *Fold {
	if f == nil {
		return nil
	}
	is := &Fold{
		Versions: int(f.Versions), Recalled: f.RecalledBy, Pinned: f.PinnedBy, Gone: f.Gone,
		Replies: int(f.Replies), LastReply: f.LastReply, Repliers: f.Repliers, Edits: f.Edits,
	}
	if f.EditedMs != 0 {
		is.Edited = time.UnixMilli(f.EditedMs)
	}
	for _, r := range f.Reactions {
		is.Reactions = append(is.Reactions, Reaction{r.Key, int(r.Count), r.Mine})
	}
	return is
}

// DirectRoom returns the room of two users, whoever of them asks. It comes to be when one of
// them says something there.
func DirectRoom(a, b string) string { return room.DirectID(a, b) }

// Range is a part of what stands in a room, or in a thread.
type Range struct {
	After, Before uint64    // what is between these seqs; Before = 0: up to the last
	From          time.Time // instead of After: what was said from this time on
	Newest        bool      // if there is too much, what is next to Before, not what is next to After
	Thread        uint64    // the seq of the message under which it stands; 0 = the room itself
	Pinned        bool      // only what is pinned: messages, or conversations of an inbox
	Limit         int       // 0 = as many as a page holds
}

// Messages returns what stands in a room now: messages with all that has become of them, and
// who came, went and got which role. Page.First and Page.Last say where to go on.
func (c *Client) Messages(ctx context.Context, room string, in Range, options ...HistoryOption) (Page, error) {
	return c.History(ctx, room, in.After, in.Limit, append(options, func(h *wire.History) {
		h.Folded, h.BeforeSeq, h.Newest, h.Thread, h.Pinned = true, in.Before, in.Newest, in.Thread, in.Pinned
		if !in.From.IsZero() {
			h.FromMs = in.From.UnixMilli()
		}
	})...)
}

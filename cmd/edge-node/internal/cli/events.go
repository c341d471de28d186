package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
)

// ExportedEvent is the JSON form of an event.
type ExportedEvent struct {
	Room string `json:"room"`
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	Kind string `json:"kind"`
	Type string `json:"type,omitempty"`
	Text string `json:"text"`
	TS   int64  `json:"ts"`
	ID   string `json:"client_msg_id"`
	Msg  string `json:"msg_id"`
	// Access is the room's type, set on its first event. Gone means that the text was deleted.
	Access string `json:"access,omitempty"`
	Gone   bool   `json:"gone,omitempty"`

	Detail *exportedDetail `json:"detail,omitempty"`
	Fold   *exportedFold   `json:"fold,omitempty"`
}

// exportedDetail is the JSON form of an event's detail, with the protocol's field names.
type exportedDetail struct {
	Target   uint64   `json:"target_seq,omitempty"`
	Upto     uint64   `json:"upto_seq,omitempty"`
	ReplyTo  uint64   `json:"reply_to,omitempty"`
	Thread   uint64   `json:"thread,omitempty"`
	Subject  string   `json:"subject,omitempty"`
	Role     string   `json:"role,omitempty"`
	Until    int64    `json:"until_ms,omitempty"`
	Key      string   `json:"key,omitempty"`
	Undo     bool     `json:"undo,omitempty"`
	Mentions []string `json:"mentions,omitempty"`
	Everyone string   `json:"everyone,omitempty"`
	Here     bool     `json:"here,omitempty"`
	Silent   bool     `json:"silent,omitempty"`
	TTL      int64    `json:"ttl_s,omitempty"`
	Sent     int64    `json:"sent_ms,omitempty"`

	Conversation *ExportedConversation `json:"conversation,omitempty"`
	Stream       *exportedStream       `json:"stream,omitempty"`

	Metadata    json.RawMessage  `json:"metadata,omitempty"`
	Attachments []client.File    `json:"attachments,omitempty"`
	Forward     *exportedForward `json:"forward,omitempty"`

	AlsoInRoom  bool            `json:"also_in_room,omitempty"`
	ThreadState *ExportedThread `json:"thread_state,omitempty"`
	Visibility  string          `json:"visibility,omitempty"`
	Users       []string        `json:"users,omitempty"`
}

// exportedForward is the JSON form of a forwarded message's source.
type exportedForward struct {
	Room string `json:"room,omitempty"`
	Seq  uint64 `json:"seq,omitempty"`
	User string `json:"user"`
	TS   int64  `json:"ts_ms,omitempty"`
}

// ExportEvent converts an event to its JSON form.
func ExportEvent(e client.Event) ExportedEvent {
	return ExportedEvent{
		Room: e.Room, Seq: e.Seq, User: e.User, Kind: e.Kind.String(), Type: e.Type, Text: e.Content,
		TS: e.Time.UnixMilli(), ID: e.ID, Msg: e.MsgID, Gone: e.Removed, Detail: exportDetail(e.Detail), Fold: exportFold(visibleFold(e)),
	}
}

func exportDetail(d *client.Detail) *exportedDetail {
	if d == nil {
		return nil
	}
	is := &exportedDetail{
		Target: d.Target, Upto: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Key: d.Key, Undo: d.Undo,
		Mentions: d.Mentions, Here: d.Here, Silent: d.Silent, TTL: int64(d.TTL / time.Second),
		Conversation: ExportConversation(d.Conversation), Stream: exportStream(d.Stream),
		Metadata: d.Metadata, Attachments: d.Attachments, AlsoInRoom: d.AlsoInRoom, ThreadState: ExportThread(d.ThreadState),
		Users: d.Users,
	}
	if f := d.Forward; f != nil {
		is.Forward = &exportedForward{Room: f.Room, Seq: f.Seq, User: f.User}
		if !f.Time.IsZero() {
			is.Forward.TS = f.Time.UnixMilli()
		}
	}
	if d.Visibility != 0 {
		is.Visibility = d.Visibility.String()
	}
	if d.Role != 0 {
		is.Role = d.Role.String()
	}
	if d.Everyone != 0 {
		is.Everyone = d.Everyone.String()
	}
	if !d.Until.IsZero() {
		is.Until = d.Until.UnixMilli()
	}
	if !d.Sent.IsZero() {
		is.Sent = d.Sent.UnixMilli()
	}
	return is
}

// exportedFold is the JSON form of a message's current state.
type exportedFold struct {
	Versions  int            `json:"versions,omitempty"`
	Recalled  uint64         `json:"recalled_by,omitempty"`
	Pinned    uint64         `json:"pinned_by,omitempty"`
	Gone      bool           `json:"gone,omitempty"`
	Reactions map[string]int `json:"reactions,omitempty"`
	Replies   int            `json:"replies,omitempty"`

	RootUnavailable bool `json:"root_unavailable,omitempty"`
}

func exportFold(f *client.Fold) *exportedFold {
	if f == nil {
		return nil
	}
	is := &exportedFold{Versions: f.Versions, Recalled: f.Recalled, Pinned: f.Pinned, Gone: f.Gone, Replies: f.Replies, RootUnavailable: f.RootUnavailable}
	for _, r := range f.Reactions {
		if is.Reactions == nil {
			is.Reactions = map[string]int{}
		}
		is.Reactions[r.Key] = r.Count
	}
	return is
}

// EventWriter returns a function that writes one event per line, as text or as JSON.
func (a *App) EventWriter(w io.Writer) func(client.Event) error {
	if a.JSON {
		return RoomWriter(w, "")
	}
	return func(e client.Event) error {
		_, err := fmt.Fprintf(w, "%s %6d  %s\n", e.Time.Local().Format("15:04:05"), e.Seq, EventLine(e))
		return err
	}
}

// RoomWriter returns a function that writes events as JSON. A room's first event includes access.
func RoomWriter(w io.Writer, access string) func(client.Event) error {
	lines := newJSONEncoder(w)
	return func(e client.Event) error {
		is := ExportEvent(e)
		if e.Seq == 1 {
			is.Access = access
		}
		return lines.Encode(is)
	}
}

// AccessOf returns a room's type, or "" for a room that was created implicitly.
func AccessOf(ctx context.Context, c *client.Client, room string) string {
	is, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: room})
	if err != nil || is.Access == client.AccessDirect.String() || is.Access == client.AccessInbox.String() {
		return ""
	}
	return is.Access
}

// EventLine formats an event as one line that is safe to print on a terminal.
func EventLine(e client.Event) string {
	return DescribeEvent(e, Printable(EventText(e))) + StreamNote(e) + describeState(visibleFold(e))
}

// EventText returns an event's text. For each file, it has the name, size and ID.
func EventText(e client.Event) string {
	var parts []string
	files, attachments := e.Files(), 0
	if e.Detail != nil {
		attachments = len(e.Detail.Attachments)
	}
	if contentIsFile := len(files) > attachments; e.Content != "" && !contentIsFile {
		parts = append(parts, e.Content)
	}
	for _, f := range files {
		parts = append(parts, fmt.Sprintf("[file %s, %s, %s]", f.Name, FormatSize(int(f.Size)), f.ID))
	}
	return strings.Join(parts, " ")
}

// DescribeEvent describes an event, with text as its content.
func DescribeEvent(e client.Event, text string) string {
	who := Printable(e.User)
	if d := e.Detail; d != nil && d.Forward != nil { // before the colon, where no text can imitate it
		who += " (forwarded from " + Printable(d.Forward.User) + ")"
	}
	switch e.Kind {
	case client.KindMessage:
		return who + ": " + text
	case client.KindAction:
		return "* " + who + " " + text
	case client.KindJoin:
		if d := e.Detail; d != nil && len(d.Users) > 1 {
			who += fmt.Sprintf(" and %d more", len(d.Users)-1)
		}
		return "* " + who + " joined" + inBrackets(text)
	case client.KindLeave:
		return "* " + who + " left" + inBrackets(text)
	case client.KindCreate:
		return "* " + who + " created the room"
	}
	return "* " + who + " " + describeAction(e, text)
}

// describeAction describes an action on a message, a member or the room.
func describeAction(e client.Event, text string) string {
	d := e.Detail
	if d == nil {
		return e.Kind.String() + inBrackets(text)
	}
	back := func(does, undoes string) string {
		if d.Undo {
			return undoes
		}
		return does
	}
	about, key := Printable(d.Subject), Printable(d.Key)
	switch e.Kind {
	case client.KindEdit:
		if d.Stream != nil {
			return describeStreamEdit(d, text)
		}
		return fmt.Sprintf("edited message %d: %s", d.Target, text)
	case client.KindRecall:
		if d.Subject != "" {
			return fmt.Sprintf("deleted the messages of %s up to event %d", about, max(d.Target, d.Upto))
		}
		if d.Upto > d.Target {
			return fmt.Sprintf("deleted messages %d to %d", d.Target, d.Upto)
		}
		return fmt.Sprintf("deleted message %d", d.Target)
	case client.KindReact:
		return fmt.Sprintf("%s %s on message %d", back("added reaction", "removed reaction"), key, d.Target)
	case client.KindPin:
		return fmt.Sprintf("%s message %d", back("pinned", "unpinned"), d.Target)
	case client.KindFollowThread:
		return fmt.Sprintf("%s the thread of message %d", back("followed", "unfollowed"), d.Target)
	case client.KindInvite:
		return "invited " + about
	case client.KindKick:
		return "removed " + about
	case client.KindBan:
		return back("banned ", "unbanned ") + about
	case client.KindMute:
		if d.Until.IsZero() {
			return "unmuted " + about
		}
		return "muted " + about + " until " + d.Until.Local().Format("2006-01-02 15:04")
	case client.KindAppoint:
		return "made " + about + " " + d.Role.String()
	case client.KindSet:
		return "set " + key + " to " + text
	case client.KindDescribe:
		if text == "" && !e.Removed {
			return "removed the metadata of " + about
		}
		return "set the metadata of " + about + inBrackets(text)
	case client.KindCommit:
		return "changed the room's encryption keys or devices"
	case client.KindNews:
		return "received an update for " + Printable(d.Conversation.Room)
	case client.KindMark:
		return "marked " + Printable(d.Conversation.Room) + " as " + key
	}
	return e.Kind.String() + inBrackets(text)
}

func inBrackets(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// ExportedConversation is the JSON form of a conversation, with the protocol's field names.
type ExportedConversation struct {
	Room      string   `json:"room"`
	Access    string   `json:"access,omitempty"`
	Title     string   `json:"title,omitempty"`
	Picture   string   `json:"picture,omitempty"`
	Role      string   `json:"role,omitempty"`
	Head      uint64   `json:"head_seq"`
	Unread    int      `json:"unread_messages"`
	Mentions  []uint64 `json:"mentions,omitempty"`
	Read      uint64   `json:"read_seq"`
	Delivered uint64   `json:"delivered_seq,omitempty"`
	User      string   `json:"last_user,omitempty"`
	Text      string   `json:"last_text,omitempty"`
	Preview   string   `json:"preview,omitempty"` // readable, and never raw JSON
	TS        int64    `json:"last_ts,omitempty"`
	Marked    bool     `json:"unread,omitempty"`
	Pinned    bool     `json:"pinned,omitempty"`
	Archived  bool     `json:"archived,omitempty"`
	Muted     int64    `json:"muted_until_ms,omitempty"`
	Hidden    []uint64 `json:"hidden,omitempty"`
	Notify    string   `json:"notify,omitempty"`
	Later     int64    `json:"sent_at_ms,omitempty"` // set only for a scheduled message
	Refusal   string   `json:"refusal,omitempty"`    // why a scheduled message was not sent
	Seq       uint64   `json:"seq,omitempty"`        // of a scheduled message

	UnreadReplies int `json:"unread_replies,omitempty"`
	UnreadThreads int `json:"unread_threads,omitempty"`
}

// ExportConversation converts a conversation to its JSON form.
func ExportConversation(c *client.Conversation) *ExportedConversation {
	if c == nil {
		return nil
	}
	is := &ExportedConversation{
		Room: c.Room, Head: c.Head, Unread: c.Unread, Mentions: c.Mentions, Read: c.Read, Delivered: c.Delivered,
		Marked: c.MarkedUnread, Pinned: c.Pinned, Archived: c.Archived, Hidden: c.Hidden,
		Title: c.Title, Picture: c.Picture, Notify: c.Notify, UnreadReplies: c.UnreadReplies, UnreadThreads: c.UnreadThreads,
	}
	if c.Access != 0 {
		is.Access = c.Access.String()
	}
	if c.Role != 0 {
		is.Role = c.Role.String()
	}
	if l := c.Last; l != nil {
		is.User, is.Text, is.Preview, is.TS = l.User, l.Text, l.Preview, l.Time.UnixMilli()
	}
	if !c.MutedUntil.IsZero() {
		is.Muted = c.MutedUntil.UnixMilli()
	}
	return is
}

// describeState describes the current state of a message in one line.
func describeState(f *client.Fold) string {
	if f == nil {
		return ""
	}
	var b strings.Builder
	if f.Gone {
		b.WriteString("(deleted)")
	} else if f.Versions > 0 {
		b.WriteString(" (edited)")
	}
	if f.Pinned > 0 {
		b.WriteString(" (pinned)")
	}
	for _, r := range f.Reactions {
		fmt.Fprintf(&b, " %s %d", Printable(r.Key), r.Count)
	}
	if f.Replies > 0 {
		fmt.Fprintf(&b, " (%d in thread)", f.Replies)
	}
	return b.String()
}

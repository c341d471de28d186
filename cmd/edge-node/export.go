package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// exportWithin is how long an export waits for a page, such as while a room's
// group elects a leader.
const exportWithin = 30 * time.Second

func (a *app) exportCommand() *cobra.Command {
	u := userFlags{name: "exporter"}
	cmd := &cobra.Command{
		Use: "export ROOM", Short: "Write the whole history of a room", GroupID: groupChat,
		Long: `Write the whole history of a room to standard output, one event per line, in the
order of seq. It contains every event that was acknowledged before the command
began; for that it waits up to 30 s for a leader of the room's group.

With --json each line is an object with at least seq, user, kind (message,
action, join, leave, create, edit and others), text, ts (Unix time in milliseconds) and
client_msg_id; user and text are exactly as they were sent. edge-node import takes it.`,
		Example: `  edge-node export lobby
  edge-node export '#ubuntu' --json > ubuntu.jsonl
  edge-node export gitter/appium --json | wc -l`,
		Args:              needs("ROOM"),
		ValidArgsFunction: a.completeRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.dialUser(cmd.Context(), &u, edge.Claims{User: u.name, ActAs: "*"}) // rooms are read that are not for everyone
			if err != nil {
				return err
			}
			defer c.Close()
			out := bufio.NewWriterSize(a.stdout, 64<<10)
			write := a.eventWriter(out)
			if a.json {
				write = roomWriter(out, accessOf(cmd.Context(), c, args[0]))
			}
			n, err := export(cmd.Context(), c, args[0], write)
			if err == nil && n == 0 {
				fmt.Fprintf(a.stderr, "edge-node: room %q has no events\n", args[0])
			}
			if err == nil {
				err = out.Flush()
			}
			return err
		},
	}
	u.flags(a, cmd)
	return cmd
}

// export reads a room up to the head that a quorum of its group knows when the
// first page is read, and returns how many events that were.
func export(ctx context.Context, c *client.Client, room string, write func(client.Event) error) (uint64, error) {
	page, err := readPage(ctx, c, room, 0, client.Linearizable())
	if err != nil {
		return 0, err
	}
	head, after := page.Head, uint64(0)
	for {
		for _, e := range page.Events {
			if e.Seq > head {
				break
			}
			if e.Seq != after+1 {
				return after, wire.Errorf(wire.CodeInternal, "room %q: seq %d comes after %d", room, e.Seq, after)
			}
			after = e.Seq
			if err := write(e); err != nil {
				return after, err
			}
		}
		if after == head {
			return head, nil
		}
		was := len(page.Events)
		if page, err = readPage(ctx, c, room, after); err != nil {
			return after, err
		}
		if len(page.Events) == 0 {
			// The nearest replica is behind; the leader is not.
			if page, err = readPage(ctx, c, room, after, client.Linearizable()); err != nil {
				return after, err
			}
		}
		if was == 0 && len(page.Events) == 0 {
			return after, wire.Errorf(wire.CodeInternal, "room %q ends at %d, before its head %d", room, after, head)
		}
	}
}

func readPage(ctx context.Context, c *client.Client, room string, after uint64, options ...client.HistoryOption) (client.Page, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, exportWithin, fmt.Errorf("no answer within %v", exportWithin))
	defer cancel()
	page, err := c.History(ctx, room, after, wire.PageEvents, options...)
	if err != nil {
		return page, fmt.Errorf("room %q cannot be read: %w", room, err)
	}
	return page, nil
}

// exportedEvent is an event as a line of JSON.
type exportedEvent struct {
	Room string `json:"room"`
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	Kind string `json:"kind"`
	Type string `json:"type,omitempty"`
	Text string `json:"text"`
	TS   int64  `json:"ts"`
	ID   string `json:"client_msg_id"`
	Msg  string `json:"msg_id"`
	// Access is what kind of room it is, where it begins; Gone says that the text was taken back.
	Access string `json:"access,omitempty"`
	Gone   bool   `json:"gone,omitempty"`

	Detail *exportedDetail `json:"detail,omitempty"`
	Fold   *exportedFold   `json:"fold,omitempty"`
}

// exportedDetail is what an event says besides its text, in the words of the protocol.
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

	Conversation *exportedConversation `json:"conversation,omitempty"`
}

func exportDetail(d *client.Detail) *exportedDetail {
	if d == nil {
		return nil
	}
	is := &exportedDetail{
		Target: d.Target, Upto: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Key: d.Key, Undo: d.Undo,
		Mentions: d.Mentions, Here: d.Here, Silent: d.Silent, TTL: int64(d.TTL / time.Second),
		Conversation: exportConversation(d.Conversation),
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

// exportedFold is what has become of a message.
type exportedFold struct {
	Versions  int            `json:"versions,omitempty"`
	Recalled  uint64         `json:"recalled_by,omitempty"`
	Pinned    uint64         `json:"pinned_by,omitempty"`
	Gone      bool           `json:"gone,omitempty"`
	Reactions map[string]int `json:"reactions,omitempty"`
	Replies   int            `json:"replies,omitempty"`
}

func exportFold(f *client.Fold) *exportedFold {
	if f == nil {
		return nil
	}
	is := &exportedFold{Versions: f.Versions, Recalled: f.Recalled, Pinned: f.Pinned, Gone: f.Gone, Replies: f.Replies}
	for _, r := range f.Reactions {
		if is.Reactions == nil {
			is.Reactions = map[string]int{}
		}
		is.Reactions[r.Key] = r.Count
	}
	return is
}

// eventWriter writes events, a line each, for programs or people.
func (a *app) eventWriter(w io.Writer) func(client.Event) error {
	if a.json {
		return roomWriter(w, "")
	}
	return func(e client.Event) error {
		_, err := fmt.Fprintf(w, "%s %6d  %s\n", e.Time.Local().Format("15:04:05"), e.Seq, sentence(e))
		return err
	}
}

// roomWriter writes events as JSON, the first of a room with what kind of room it is.
func roomWriter(w io.Writer, access string) func(client.Event) error {
	lines := json.NewEncoder(w)
	lines.SetEscapeHTML(false)
	return func(e client.Event) error {
		is := exportedEvent{
			Room: e.Room, Seq: e.Seq, User: e.User, Kind: e.Kind.String(), Type: e.Type, Text: e.Content,
			TS: e.Time.UnixMilli(), ID: e.ID, Msg: e.MsgID, Gone: e.Removed, Detail: exportDetail(e.Detail), Fold: exportFold(e.Fold),
		}
		if e.Seq == 1 {
			is.Access = access
		}
		return lines.Encode(is)
	}
}

// accessOf returns what kind of room it is, "" of one that comes to be by itself.
func accessOf(ctx context.Context, c *client.Client, room string) string {
	is, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: room})
	if err != nil || is.Access == client.AccessDirect.String() || is.Access == client.AccessInbox.String() {
		return ""
	}
	return is.Access
}

// sentence says what an event is in one line, safe for any terminal.
func sentence(e client.Event) string { return describe(e, printable(told(e))) + became(e.Fold) }

// told is what an event says to people: a file has a name, and the id by which they get it.
func told(e client.Event) string {
	var f client.File
	if e.Type != client.TypeFile || json.Unmarshal([]byte(e.Content), &f) != nil {
		return e.Content
	}
	return fmt.Sprintf("[file %s, %s, %s]", f.Name, size(int(f.Size)), f.ID)
}

// describe says what an event is, with this for its content.
func describe(e client.Event, text string) string {
	who := printable(e.User)
	switch e.Kind {
	case client.KindMessage:
		return who + ": " + text
	case client.KindAction:
		return "* " + who + " " + text
	case client.KindJoin:
		return "* " + who + " joined" + inBrackets(text)
	case client.KindLeave:
		return "* " + who + " left" + inBrackets(text)
	case client.KindCreate:
		return "* " + who + " created the room"
	}
	return "* " + who + " " + deed(e, text)
}

// deed says what somebody did to messages, others or the room.
func deed(e client.Event, text string) string {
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
	about, key := printable(d.Subject), printable(d.Key)
	switch e.Kind {
	case client.KindEdit:
		return fmt.Sprintf("edited message %d: %s", d.Target, text)
	case client.KindRecall:
		if d.Subject != "" {
			return fmt.Sprintf("took back what %s had said, up to event %d", about, max(d.Target, d.Upto))
		}
		if d.Upto > d.Target {
			return fmt.Sprintf("took back messages %d to %d", d.Target, d.Upto)
		}
		return fmt.Sprintf("took back message %d", d.Target)
	case client.KindReact:
		return fmt.Sprintf("%s %s to message %d", back("reacted", "no longer reacts"), key, d.Target)
	case client.KindPin:
		return fmt.Sprintf("%s message %d", back("pinned", "unpinned"), d.Target)
	case client.KindInvite:
		return "invited " + about
	case client.KindKick:
		return "put out " + about
	case client.KindBan:
		return back("banned ", "lifted the ban of ") + about
	case client.KindMute:
		if d.Until.IsZero() {
			return "lets " + about + " speak again"
		}
		return "muted " + about + " until " + d.Until.Local().Format("2006-01-02 15:04")
	case client.KindAppoint:
		return "made " + about + " " + d.Role.String()
	case client.KindSet:
		return "set " + key + " to " + text
	case client.KindNews:
		return "hears of " + printable(d.Conversation.Room)
	case client.KindMark:
		return "marked " + printable(d.Conversation.Room) + " as " + key
	}
	return e.Kind.String() + inBrackets(text)
}

func inBrackets(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// printable takes out of a text what would steer a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

package hook

import (
	"encoding/json"
	"net/url"
	"time"

	"github.com/starling-im/starling/room"
)

// TypePrefix starts the CloudEvents type of every event. The kind follows, as in
// "im.starling.message".
const TypePrefix = "im.starling."

// TypeBeforeSend starts the CloudEvents type of a request to a before_send hook. A dot and the
// command's kind follow.
const TypeBeforeSend = TypePrefix + "before_send"

// TypeTest is the CloudEvents type of the empty event that Caller.Test sends.
const TypeTest = TypePrefix + "test"

// envelope is a CloudEvent 1.0 in its JSON form.
type envelope struct {
	SpecVersion     string `json:"specversion"`
	ID              string `json:"id"`
	Source          string `json:"source"`
	Type            string `json:"type"`
	Time            string `json:"time"`
	DataContentType string `json:"datacontenttype"`
	Data            data   `json:"data"`
}

// data is an event's payload. Its field names match the client protocol.
type data struct {
	App         string  `json:"app"`
	Room        string  `json:"room"`
	Seq         uint64  `json:"seq,omitzero"`
	Epoch       uint64  `json:"epoch,omitzero"`
	TSMs        int64   `json:"ts_ms"`
	User        string  `json:"user"`
	ClientMsgID string  `json:"client_msg_id,omitzero"`
	Type        string  `json:"type,omitzero"`
	Content     string  `json:"content,omitzero"`
	Preview     string  `json:"preview,omitzero"` // in an offline event: readable text, never raw JSON
	Gone        bool    `json:"gone,omitzero"`    // the text was deleted or has expired
	To          string  `json:"to,omitzero"`      // recipient of an offline event
	Badge       uint64  `json:"badge,omitzero"`   // the recipient's unread count
	Detail      *detail `json:"detail,omitempty"`

	Devices []Device `json:"devices,omitempty"` // of the user in To
	// Invitation marks an offline event about an invitation instead of a message.
	Invitation bool `json:"invitation,omitzero"`
	// UnreadReplies is what followed threads add to Badge.
	UnreadReplies uint64 `json:"unread_replies,omitzero"`
}

type detail struct {
	Target   uint64    `json:"target_seq,omitzero"`
	Upto     uint64    `json:"upto_seq,omitzero"`
	ReplyTo  uint64    `json:"reply_to,omitzero"`
	Thread   uint64    `json:"thread,omitzero"`
	Subject  string    `json:"subject,omitzero"`
	Role     string    `json:"role,omitzero"`
	UntilMs  uint64    `json:"until_ms,omitzero"`
	Key      string    `json:"key,omitzero"`
	Undo     bool      `json:"undo,omitzero"`
	Mentions *mentions `json:"mentions,omitempty"`
	Silent   bool      `json:"silent,omitzero"`
	TTL      uint64    `json:"ttl_s,omitzero"`
	Stream   *stream   `json:"stream,omitempty"`

	Metadata    json.RawMessage   `json:"metadata,omitempty"`
	Attachments []room.Attachment `json:"attachments,omitempty"`
	Forward     *forward          `json:"forward,omitempty"`
	AlsoInRoom  bool              `json:"also_in_room,omitzero"`
}

type forward struct {
	Room string `json:"room,omitzero"`
	Seq  uint64 `json:"seq,omitzero"`
	User string `json:"user"`
	TSMs uint64 `json:"ts_ms,omitzero"`
}

type stream struct {
	State        string `json:"state"`
	Attempt      uint32 `json:"attempt,omitzero"`
	Restart      bool   `json:"restart,omitzero"`
	Reasoning    string `json:"reasoning,omitzero"`
	Data         string `json:"data,omitzero"`
	InputTokens  uint32 `json:"input_tokens,omitzero"`
	OutputTokens uint32 `json:"output_tokens,omitzero"`
}

type mentions struct {
	Users    []string `json:"users,omitempty"`
	Everyone string   `json:"everyone,omitzero"` // the lowest role that is mentioned
	Here     bool     `json:"here,omitzero"`
}

// Encode returns a room event as the CloudEvents JSON that webhooks receive. An event always
// encodes to the same bytes, unless its text has since been deleted or the room's epoch has
// changed, as after a recovery with data loss.
func Encode(id room.ID, epoch uint64, e room.Event) []byte {
	return encode(TypePrefix+e.Kind.String(), e.MsgID, id, epoch, e)
}

func encode(kind, msgID string, id room.ID, epoch uint64, e room.Event) []byte {
	return encodeData(kind, msgID, e.TS, data{
		App: id.App, Room: id.Room, Seq: e.Seq, Epoch: epoch, TSMs: e.PositionTS(), User: e.User,
		ClientMsgID: e.ClientMsgID, Type: e.Type, Content: e.Content, Gone: e.Removed != "", Detail: detailOf(e.Detail),
	})
}

func encodeData(kind, id string, at int64, payload data) []byte {
	b, err := json.Marshal(envelope{
		SpecVersion: "1.0", ID: id, Type: kind, DataContentType: "application/json",
		Source: "/apps/" + url.PathEscape(payload.App) + "/rooms/" + url.PathEscape(payload.Room),
		Time:   time.UnixMilli(at).UTC().Format("2006-01-02T15:04:05.000Z07:00"),
		Data:   payload,
	})
	if err != nil {
		panic("hook: " + err.Error()) // strings, numbers and valid JSON
	}
	return b
}

// defaultKinds returns the event kinds that a webhook receives if it lists none. Inbox events are
// excluded.
func defaultKinds() (names []string) {
	for k := room.Message; k <= room.Delete; k++ {
		if k < room.News || k > room.Enter {
			names = append(names, k.String())
		}
	}
	return append(names, room.Describe.String())
}

// Kinds returns the names of all event kinds that a webhook can subscribe to.
func Kinds() []string { return append(defaultKinds(), Offline) }

func detailOf(d *room.Detail) *detail {
	if d == nil {
		return nil
	}
	out := &detail{
		Target: d.Target, Upto: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Subject: d.Subject, Role: roleName(d.Role),
		UntilMs: d.Until, Key: d.Key, Undo: d.Undo, Silent: d.Silent, TTL: d.TTL, AlsoInRoom: d.AlsoInRoom,
	}
	if len(d.Mentions) > 0 || d.Everyone != 0 {
		out.Mentions = &mentions{Users: d.Mentions, Everyone: roleName(d.Everyone), Here: d.Here}
	}
	if s := d.Stream; s != nil {
		out.Stream = &stream{s.State.String(), s.Attempt, s.Restart, s.Reasoning, s.Data, s.InputTokens, s.OutputTokens}
	}
	if d.Metadata != "" && json.Valid([]byte(d.Metadata)) { // replicas do not check the syntax
		out.Metadata = json.RawMessage(d.Metadata)
	}
	out.Attachments, _ = room.ParseAttachments(d.Attachments) // an invalid list is left out too
	if f := d.Forward; f != nil {
		out.Forward = &forward{f.Room, f.Seq, f.User, f.TS}
	}
	return out
}

func roleName(r room.Role) string {
	if r == 0 {
		return ""
	}
	return r.String()
}

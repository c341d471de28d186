package mcpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// pageInput selects a page of a room's messages.
type pageInput struct {
	Thread    uint64 `json:"thread,omitempty" jsonschema:"Reads the replies in the thread of the message with this seq."`
	Limit     uint32 `json:"limit,omitempty" jsonschema:"The most messages to return: 50 by default, at most 200."`
	PageToken string `json:"page_token,omitempty" jsonschema:"The older_page_token or newer_page_token of another page."`
	AroundSeq uint64 `json:"around_seq,omitempty" jsonschema:"Centers the page on this seq. Use instead of page_token."`
}

type readHistoryInput struct {
	Room string `json:"room" jsonschema:"The room's ID."`
	pageInput
	ActAs string `json:"act_as,omitempty" jsonschema:"Reads with the rights of this user. Only for backend tokens."`
}

type readHistoryOutput struct {
	Messages       []message `json:"messages"`
	OlderPageToken string    `json:"older_page_token,omitempty" jsonschema:"Set if there may be older messages."`
	NewerPageToken string    `json:"newer_page_token" jsonschema:"Reads the messages after this page, also those that are sent later."`
}

type message struct {
	Seq       uint64            `json:"seq"`
	Time      string            `json:"time" jsonschema:"In RFC 3339 format."`
	User      string            `json:"user"`
	Content   string            `json:"content"`
	Kind      string            `json:"kind,omitempty" jsonschema:"Set if this is not an ordinary message, but an event such as join or leave."`
	Subject   string            `json:"subject,omitempty" jsonschema:"The user whom it is about."`
	Type      string            `json:"type,omitempty" jsonschema:"The content's format, as the app defines it."`
	ReplyTo   uint64            `json:"reply_to,omitempty"`
	Thread    uint64            `json:"thread,omitempty"`
	Replies   uint32            `json:"replies,omitempty" jsonschema:"The number of replies in this message's thread."`
	Mentions  []string          `json:"mentions,omitempty"`
	Reactions map[string]uint32 `json:"reactions,omitempty"`
	Stream    string            `json:"stream,omitempty" jsonschema:"Set in a streamed message. If open, the text is still being written: read it again later."`
	Edited    bool              `json:"edited,omitempty"`
	Deleted   bool              `json:"deleted,omitempty"`

	Metadata      map[string]any `json:"metadata,omitempty" jsonschema:"The sender's own data, as the app defines it."`
	Attachments   []attachment   `json:"attachments,omitempty"`
	ForwardedFrom string         `json:"forwarded_from,omitempty" jsonschema:"The original author, if the user only forwarded this message."`
}

type attachment struct {
	FileID string `json:"file_id"`
	Name   string `json:"name"`
	Size   uint64 `json:"size" jsonschema:"In bytes."`
	Mime   string `json:"mime"`
}

func messageOf(m *apiv1.Message) message {
	out := message{
		Seq: m.Seq, Time: m.Time.AsTime().Format(time.RFC3339), User: m.User, Content: m.Content, Subject: m.Subject, Type: m.Type,
		ReplyTo: m.ReplyTo, Thread: m.Thread, Replies: m.Replies, Mentions: m.Mentions.GetUsers(), Edited: m.Edited != nil, Deleted: m.Gone,
		Reactions: make(map[string]uint32), Metadata: m.Metadata.AsMap(), ForwardedFrom: m.Forward.GetUser(),
	}
	for _, a := range m.Attachments {
		out.Attachments = append(out.Attachments, attachment{a.FileId, a.Name, a.Size, a.Mime})
	}
	if m.Kind > apiv1.Kind_KIND_MESSAGE {
		out.Kind = enumName(m.Kind.String(), "KIND_")
	}
	if m.Stream != nil {
		out.Stream = enumName(m.Stream.State.String(), "STREAM_STATE_")
	}
	for _, r := range m.Reactions {
		out.Reactions[r.Reaction] = r.Count
	}
	return out
}

func readHistory(ctx context.Context, a Agent, in readHistoryInput) (readHistoryOutput, error) {
	page, err := api.Invoke(ctx, a.Caller, apiv1.Server.ListMessages, &apiv1.ListMessagesRequest{
		Room: in.Room, Thread: in.Thread, PageSize: in.Limit, PageToken: in.PageToken, AroundSeq: in.AroundSeq, ActAs: in.ActAs,
	})
	out := readHistoryOutput{Messages: []message{}, OlderPageToken: page.GetOlderPageToken(), NewerPageToken: page.GetNewerPageToken()}
	for _, m := range page.GetMessages() {
		out.Messages = append(out.Messages, messageOf(m))
	}
	return out, err
}

type sendMessageInput struct {
	Room        string   `json:"room" jsonschema:"The room's ID."`
	Content     string   `json:"content" jsonschema:"The message's text."`
	ReplyTo     uint64   `json:"reply_to,omitempty" jsonschema:"The seq of the message that this one answers."`
	Thread      uint64   `json:"thread,omitempty" jsonschema:"Posts in the thread of the message with this seq."`
	Mentions    []string `json:"mentions,omitempty" jsonschema:"The IDs of users to notify."`
	ClientMsgID string   `json:"client_msg_id,omitempty" jsonschema:"A unique ID of your choice. Repeating a call with the same ID does not send the message twice."`
	ActAs       string   `json:"act_as,omitempty" jsonschema:"Sends as this user. Only for backend tokens."`
}

type sendMessageOutput struct {
	Room        string `json:"room"`
	Seq         uint64 `json:"seq"`
	Time        string `json:"time" jsonschema:"In RFC 3339 format."`
	ClientMsgID string `json:"client_msg_id"`
	RoomCreated bool   `json:"room_created,omitempty" jsonschema:"The room did not exist, and this message created it. If you meant an existing room, check its ID."`
}

func sendMessage(ctx context.Context, a Agent, in sendMessageInput) (sendMessageOutput, error) {
	if in.Content == "" {
		return sendMessageOutput{}, wire.Errorf(wire.CodeBadRequest, "content must not be empty")
	}
	r := &apiv1.SendMessageRequest{
		Room: in.Room, Content: in.Content, ReplyTo: in.ReplyTo, Thread: in.Thread, ActAs: in.ActAs, ClientMsgId: cmp.Or(in.ClientMsgID, rand.Text()),
	}
	if len(in.Mentions) > 0 {
		r.Mentions = &apiv1.Mentions{Users: in.Mentions}
	}
	ack, err := api.Invoke(ctx, a.Caller, apiv1.Server.SendMessage, r)
	switch {
	case err == nil:
		return sendMessageOutput{in.Room, ack.Seq, ack.Time.AsTime().Format(time.RFC3339), r.ClientMsgId, ack.Seq == 1}, nil
	case wire.AsError(err).Unknown():
		err = fmt.Errorf("%w (the message may have been sent: retry with client_msg_id %q)", err, r.ClientMsgId)
	}
	return sendMessageOutput{}, err
}

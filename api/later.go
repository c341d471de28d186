package api

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A message that is to be said later is an event in the inbox of its user.

func (service) ScheduleMessage(ctx context.Context, r *apiv1.ScheduleMessageRequest) (*apiv1.Ack, error) {
	m := r.Message
	switch {
	case m.GetActAs() == "":
		return nil, wire.Errorf(wire.CodeBadRequest, "message and message.act_as are required")
	case r.Time == nil || r.Time.CheckValid() != nil:
		return nil, wire.Errorf(wire.CodeBadRequest, "time is missing or invalid")
	case r.Time.AsTime().Before(time.Now().Add(-time.Minute)):
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid time %v: must be in the future", r.Time.AsTime().Format(time.RFC3339))
	case m.Kind > apiv1.Kind_KIND_MESSAGE:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid kind %v: only messages can be scheduled", m.Kind)
	case m.Forward != nil:
		return nil, wire.Errorf(wire.CodeBadRequest, "a forward cannot be scheduled")
	}
	p := saying(m, room.InboxID(m.ActAs))
	p.Kind, p.Detail.UntilMs, p.Detail.Conversation = wire.Kind_KIND_LATER, millis(r.Time), &wire.Conversation{Room: m.Room}
	return change(ctx, p)
}

func (service) ListScheduledMessages(ctx context.Context, r *apiv1.ListScheduledMessagesRequest) (*apiv1.ListScheduledMessagesResponse, error) {
	list := new(apiv1.ListScheduledMessagesResponse)
	next, totals, err := inInbox(ctx, &wire.History{Room: room.InboxID(r.User)}, r.User, r.PageToken, func(e *wire.Event) bool {
		if e.Kind != wire.Kind_KIND_LATER {
			return false
		}
		is := messageOf(e.GetDetail().GetConversation().GetRoom(), e)
		m := &apiv1.ScheduledMessage{Seq: is.Seq, Time: is.Until, Message: &apiv1.SendMessageRequest{
			Room: is.Room, ActAs: is.User, Content: is.Content, Type: is.Type, ReplyTo: is.ReplyTo, Thread: is.Thread, AlsoInRoom: is.AlsoInRoom, Mentions: is.Mentions, Silent: is.Silent, TtlS: is.TtlS,
			ClientMsgId: is.ClientMsgId, Metadata: is.Metadata, Attachments: is.Attachments,
		}}
		if d := e.Detail; d.GetUndo() {
			m.Refusal, m.ScheduledSeq = d.Key, d.TargetSeq
		}
		list.Messages = append(list.Messages, m)
		return true
	})
	if totals.stale {
		return nil, wire.Errorf(wire.CodeUnavailable, "the site or region that stores the inbox of %q is offline or unreachable", r.User)
	}
	list.NextPageToken = next
	return list, err
}

func (service) CancelScheduledMessage(ctx context.Context, r *apiv1.CancelScheduledMessageRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: room.InboxID(r.User), Kind: wire.Kind_KIND_RECALL, ActAs: r.User, ClientMsgId: r.ClientMsgId, Detail: &wire.Detail{TargetSeq: r.Seq},
	})
}

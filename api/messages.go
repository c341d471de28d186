package api

import (
	"context"
	"encoding/hex"
	"sync"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func mentionsOf(m *apiv1.Mentions) *wire.Mentions {
	if m == nil {
		return nil
	}
	return &wire.Mentions{Users: m.Users, Everyone: wire.Role(m.Everyone), Here: m.Here}
}

func (service) SendMessage(ctx context.Context, r *apiv1.SendMessageRequest) (*apiv1.Ack, error) {
	return send(ctx, r, r.Room)
}

// traceDigits is the length of a trace ID in hex.
const traceDigits = 32

func send(ctx context.Context, r *apiv1.SendMessageRequest, room string) (*apiv1.Ack, error) {
	p := saying(r, room)
	if r.Content == "" && r.Type == "" && len(r.Attachments) == 0 && r.Forward == nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "content, type, attachments or forward is required")
	}
	var err error
	if p.Trace, err = hex.DecodeString(r.Trace); err != nil || r.Trace != "" && len(r.Trace) != traceDigits {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid trace %.40q: must be %d hex digits", r.Trace, traceDigits)
	}
	switch r.Kind {
	case apiv1.Kind_KIND_UNSPECIFIED, apiv1.Kind_KIND_MESSAGE:
	case apiv1.Kind_KIND_ACTION:
		p.Kind = wire.Kind_KIND_ACTION
	default:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid kind %v: must be a message or an action", r.Kind)
	}
	return change(ctx, p)
}

// saying returns what says a message in a room.
func saying(r *apiv1.SendMessageRequest, room string) *wire.Publish {
	return &wire.Publish{
		Room: room, Kind: wire.Kind_KIND_MESSAGE, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Type: r.Type, Content: r.Content,
		Detail: &wire.Detail{
			ReplyTo: r.ReplyTo, Thread: r.Thread, AlsoInRoom: r.AlsoInRoom, Mentions: mentionsOf(r.Mentions), Silent: r.Silent, TtlS: r.TtlS,
			Metadata: encodeMetadata(r.Metadata), Attachments: encodeAttachments(r.Attachments), Forward: encodeForward(r.Forward),
		},
	}
}

// broadcastAtOnce bounds the sends of a broadcast that have no answer.
const broadcastAtOnce = 16

func (service) BroadcastMessage(ctx context.Context, r *apiv1.BroadcastMessageRequest) (*apiv1.BroadcastMessageResponse, error) {
	switch {
	case len(r.Rooms) == 0:
		return nil, wire.Errorf(wire.CodeBadRequest, "rooms is empty: name at least one room")
	case r.Message == nil || r.Message.Room != "":
		return nil, wire.Errorf(wire.CodeBadRequest, "message is required, and message.room must be empty")
	case len(r.Rooms) > BroadcastRooms:
		e := wire.Errorf(wire.CodeTooMany, "the request has %d rooms; the limit is %d", len(r.Rooms), BroadcastRooms)
		e.Limit = BroadcastRooms
		return nil, e
	}
	r.Message.ClientMsgId = idOf(ctx, r.Message.ClientMsgId)
	results := make([]*apiv1.BroadcastResult, len(r.Rooms))
	places := make(chan struct{}, broadcastAtOnce)
	var sending sync.WaitGroup
	for i, room := range r.Rooms {
		places <- struct{}{}
		sending.Go(func() {
			defer func() { <-places }()
			ack, err := send(ctx, r.Message, room)
			results[i] = &apiv1.BroadcastResult{Room: room, Ack: ack}
			if err != nil {
				results[i].Error = errorOf(wire.AsError(err))
			}
		})
	}
	sending.Wait()
	return &apiv1.BroadcastMessageResponse{Results: results}, nil
}

func (service) EditMessage(ctx context.Context, r *apiv1.EditMessageRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_EDIT, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Content: r.Content,
		Detail: &wire.Detail{TargetSeq: r.Seq, Mentions: mentionsOf(r.Mentions), Metadata: encodeMetadata(r.Metadata)},
	})
}

func (service) RecallMessage(ctx context.Context, r *apiv1.RecallMessageRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_RECALL, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId,
		Detail: &wire.Detail{TargetSeq: r.Seq, UptoSeq: r.UptoSeq},
	})
}

func (service) ReactToMessage(ctx context.Context, r *apiv1.ReactToMessageRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_REACT, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId,
		Detail: &wire.Detail{TargetSeq: r.Seq, Key: r.Reaction, Undo: r.Undo},
	})
}

func (service) PinMessage(ctx context.Context, r *apiv1.PinMessageRequest) (*apiv1.Ack, error) {
	return change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_PIN, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId,
		Detail: &wire.Detail{TargetSeq: r.Seq, Undo: r.Undo},
	})
}

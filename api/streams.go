package api

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

const (
	streamOpen = wire.StreamState_STREAM_STATE_OPEN
	streamDone = wire.StreamState_STREAM_STATE_DONE
)

func streamInfoOf(s *wire.StreamInfo) *apiv1.StreamInfo {
	if s == nil {
		return nil
	}
	return &apiv1.StreamInfo{
		State: apiv1.StreamState(s.State), Attempt: s.Attempt, Reasoning: s.Reasoning, Data: s.Data,
		InputTokens: s.InputTokens, OutputTokens: s.OutputTokens,
	}
}

// streamStateOf returns the state of a message from folded history. A message that was deleted
// counts as cancelled, and one without a stream as done.
func streamStateOf(e *wire.Event) wire.StreamState {
	if len(e.Removed) > 0 || e.GetFold().GetGone() {
		return wire.StreamState_STREAM_STATE_CANCELLED
	}
	return cmp.Or(e.GetDetail().GetStream().GetState(), streamDone)
}

// streamEdit returns an edit that restarts or ends a streamed message.
func streamEdit(room string, seq uint64, actAs, id string, s *wire.StreamInfo) *wire.Publish {
	return &wire.Publish{Room: room, Kind: wire.Kind_KIND_EDIT, ActAs: actAs, ClientMsgId: id, Detail: &wire.Detail{TargetSeq: seq, Stream: s}}
}

func (service) OpenStream(ctx context.Context, r *apiv1.OpenStreamRequest) (*apiv1.OpenStreamResponse, error) {
	ack, err := change(ctx, &wire.Publish{
		Room: r.Room, Kind: wire.Kind_KIND_MESSAGE, ActAs: r.ActAs, ClientMsgId: r.ClientMsgId, Type: r.Type,
		Detail: &wire.Detail{
			ReplyTo: r.ReplyTo, Thread: r.Thread, AlsoInRoom: r.AlsoInRoom, Mentions: mentionsOf(r.Mentions), Silent: r.Silent, TtlS: r.TtlS, Subject: r.Subject,
			Stream: &wire.StreamInfo{State: streamOpen}, Metadata: encodeMetadata(r.Metadata),
		},
	})
	if err != nil {
		return nil, err
	}
	opened := &apiv1.OpenStreamResponse{Seq: ack.Seq, MessageId: ack.MessageId, Time: ack.Time, State: apiv1.StreamState_STREAM_STATE_OPEN}
	if !ctx.Value(callKey{}).(*call).replayed.Load() {
		return opened, nil
	}
	e, err := standing(ctx, r.Room, ack.Seq)
	if err != nil {
		return nil, err
	}
	opened.State, opened.Attempt = apiv1.StreamState(streamStateOf(e)), e.GetDetail().GetStream().GetAttempt()
	if r.Restart && streamStateOf(e) == streamOpen {
		opened.Attempt++
		_, err = change(ctx, streamEdit(r.Room, ack.Seq, r.ActAs, rand.Text(), &wire.StreamInfo{State: streamOpen, Attempt: opened.Attempt, Restart: true}))
	}
	return opened, err
}

func (service) AppendStream(ctx context.Context, r *apiv1.AppendStreamRequest) (*apiv1.AppendStreamResponse, error) {
	send := func(a *wire.Append) (*wire.Appended, error) {
		a.Room, a.Seq, a.ActAs, a.Attempt = r.Room, r.Seq, r.ActAs, r.Attempt
		answer, err := ask(ctx, &wire.Frame{Body: &wire.Frame_Append{Append: a}})
		return answer.GetAppended(), err
	}
	a := &wire.Append{Text: r.Text, Offset: r.GetOffset(), Reasoning: r.Reasoning, ReasoningOffset: r.GetReasoningOffset()}
	if r.Offset == nil && r.Text != "" || r.ReasoningOffset == nil && r.Reasoning != "" {
		end, err := send(new(wire.Append))
		if err != nil {
			return nil, err
		}
		if r.Offset == nil {
			a.Offset = end.GetOffset()
		}
		if r.ReasoningOffset == nil {
			a.ReasoningOffset = end.GetReasoningOffset()
		}
	}
	held, err := send(a)
	if err != nil {
		return nil, err
	}
	return &apiv1.AppendStreamResponse{Offset: held.GetOffset(), ReasoningOffset: held.GetReasoningOffset(), State: apiv1.StreamState(held.GetState())}, nil
}

func (service) EndStream(ctx context.Context, r *apiv1.EndStreamRequest) (*apiv1.Ack, error) {
	state := cmp.Or(wire.StreamState(r.State), streamDone)
	switch {
	case state == streamOpen:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid state %v: must be done, cancelled, failed or too long", r.State)
	case state == streamDone && r.Content == "": // the leader's copy is incomplete after a leader change
		return nil, wire.Errorf(wire.CodeBadRequest, "EndStream requires content: send the whole text, because appended text is not stored")
	}
	end := streamEdit(r.Room, r.Seq, r.ActAs, r.ClientMsgId, &wire.StreamInfo{
		State: state, Attempt: r.Attempt, Reasoning: r.Reasoning, Data: r.Data, InputTokens: r.InputTokens, OutputTokens: r.OutputTokens,
	})
	end.Content = r.Content
	ack, err := change(ctx, end)
	if wire.Code(err) == wire.CodeRejected { // if this fails too, the message times out
		_, _ = change(ctx, streamEdit(r.Room, r.Seq, r.ActAs, rand.Text(), &wire.StreamInfo{State: wire.StreamState_STREAM_STATE_FAILED, Attempt: r.Attempt}))
	}
	return ack, err
}

func (service) CancelStream(ctx context.Context, r *apiv1.CancelStreamRequest) (*apiv1.CancelStreamResponse, error) {
	answer, err := ask(ctx, &wire.Frame{Body: &wire.Frame_CancelStream{CancelStream: &wire.CancelStream{Room: r.Room, Seq: r.Seq, ActAs: r.ActAs}}})
	if err != nil {
		return nil, err
	}
	return &apiv1.CancelStreamResponse{State: apiv1.StreamState(answer.GetAppended().GetState())}, nil
}

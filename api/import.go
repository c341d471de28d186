package api

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/wire"
)

func (service) ImportMessages(ctx context.Context, r *apiv1.ImportMessagesRequest) (*apiv1.ImportMessagesResponse, error) {
	if err := atMost(ImportedMessages, len(r.Messages), "messages"); err != nil {
		return nil, err
	}
	requests := make([]*wire.Frame, len(r.Messages))
	for i, m := range r.Messages {
		if m.User == "" || millis(m.Time) <= 0 || m.ClientMsgId == "" {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid message %d: user, client_msg_id and a time after 1970 are required", i+1)
		}
		requests[i] = &wire.Frame{Body: &wire.Frame_Publish{Publish: pastOf(r.Room, m)}}
	}
	answer := &apiv1.ImportMessagesResponse{}
	for _, is := range askAll(ctx, requests) {
		result := &apiv1.ImportResult{}
		if is.err != nil {
			result.Error = errorOf(wire.AsError(is.err))
		} else {
			result.Ack = ackOf(is.frame.GetAck())
		}
		answer.Results = append(answer.Results, result)
	}
	return answer, nil
}

// atMost refuses a call with nothing in its list, or with more than a call may have.
func atMost(limit, n int, what string) error {
	if n > 0 && n <= limit {
		return nil
	}
	e := wire.Errorf(wire.CodeTooMany, "the request has %d %s: must have between 1 and %d", n, what, limit)
	e.Limit = uint64(limit)
	return e
}

// pastOf returns what says a message of another system here; it is the other way of messageOf.
func pastOf(room string, m *apiv1.Message) *wire.Publish {
	d := &wire.Detail{
		ReplyTo: m.ReplyTo, Thread: m.Thread, Mentions: mentionsOf(m.Mentions), Silent: m.Silent, TtlS: m.TtlS, TargetSeq: m.TargetSeq, UptoSeq: m.UptoSeq,
		Subject: m.Subject, Role: wire.Role(m.Role), Key: cmp.Or(m.Reaction, m.Setting), UntilMs: millis(m.Until), Undo: m.Undo, SentMs: millis(m.Time),
		Metadata: encodeMetadata(m.Metadata), Attachments: encodeAttachments(m.Attachments), Forward: encodeForward(m.Forward),
	}
	p := &wire.Publish{Room: room, Kind: wire.Kind(m.Kind), ActAs: m.User, ClientMsgId: m.ClientMsgId, Type: m.Type, Content: m.Content, Detail: d}
	if p.Kind == 0 {
		p.Kind = wire.Kind_KIND_MESSAGE
	}
	return p
}

// millis returns Unix milliseconds, 0 if there is no time.
func millis(t *timestamppb.Timestamp) int64 {
	if t == nil {
		return 0
	}
	return t.AsTime().UnixMilli()
}

// answered is the end of one of several requests.
type answered struct {
	frame *wire.Frame
	err   error
}

// askAll is ask of several, in their order: from the first that may succeed later all are asked
// again, for as long as the call may take.
func askAll(ctx context.Context, requests []*wire.Frame) []answered {
	c := ctx.Value(callKey{}).(*call)
	ends := make([]answered, len(requests))
	for next, pause := 0, againMin; ; pause = min(2*pause, againMax) {
		answers, errs := c.AskAll(ctx, requests[next:])
		again := -1
		for i, err := range errs {
			ends[next+i] = answered{answers[i], err}
			if err != nil && again < 0 && wire.AsError(err).Retryable {
				again = next + i
			}
		}
		if again < 0 || ctx.Err() != nil {
			return ends
		}
		t := time.NewTimer(max(pause, time.Duration(wire.AsError(ends[again].err).RetryAfterMs)*time.Millisecond))
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return ends
		}
		next = again
	}
}

package api

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) ImportMessages(ctx context.Context, r *apiv1.ImportMessagesRequest) (*apiv1.ImportMessagesResponse, error) {
	if err := atMost(ImportedMessages, len(r.Messages), "messages"); err != nil {
		return nil, err
	}
	var requests []*wire.Frame
	var messageAt []int // by request
	answer := &apiv1.ImportMessagesResponse{Results: make([]*apiv1.ImportResult, len(r.Messages))}
	for i, m := range r.Messages {
		if m.Kind == apiv1.Kind_KIND_JOIN && m.User == "" { // as the history has it
			erased := wire.Errorf(wire.CodeBadRequest, "the join has no user: all its users may have been erased")
			answer.Results[i] = &apiv1.ImportResult{Error: errorOf(erased)}
			continue
		}
		if m.User == "" || millis(m.Time) <= 0 || m.ClientMsgId == "" {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid message %d: user, client_msg_id and a time after 1970 are required", i+1)
		}
		if hasRoundedInteger(structpb.NewStructValue(m.Metadata)) { // the room does not check imports
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid message %d: its metadata has an integer that cannot be kept exactly: send it as a string", i+1)
		}
		users := []string{m.User}
		if m.Kind == apiv1.Kind_KIND_JOIN && len(m.Users) > 0 {
			users = m.Users
		}
		if err := atMost(AddedMembers, len(users), "users in one join"); err != nil {
			return nil, err
		}
		for _, user := range users {
			p := pastOf(r.Room, m)
			p.ActAs = cmp.Or(user, m.User)
			requests = append(requests, &wire.Frame{Body: &wire.Frame_Publish{Publish: p}})
			messageAt = append(messageAt, i)
		}
	}
	var answers []answered
	for some := range slices.Chunk(requests, ImportedMessages) {
		answers = append(answers, askAll(ctx, some)...)
	}
	for i, is := range answers {
		switch result := &answer.Results[messageAt[i]]; {
		case (*result).GetError() != nil: // of an earlier user of the same join
		case is.err != nil:
			*result = &apiv1.ImportResult{Error: errorOf(wire.AsError(is.err))}
		default:
			*result = &apiv1.ImportResult{Ack: ackOf(is.frame.GetAck())}
		}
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
		ReplyTo: m.ReplyTo, Thread: m.Thread, AlsoInRoom: m.AlsoInRoom, Mentions: mentionsOf(m.Mentions), Silent: m.Silent, TtlS: m.TtlS, TargetSeq: m.TargetSeq, UptoSeq: m.UptoSeq,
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

// askAll makes several requests in order. It repeats them from the first one that failed with a
// retryable error, until ctx ends.
func askAll(ctx context.Context, requests []*wire.Frame) []answered {
	c := ctx.Value(callKey{}).(*call)
	results, next := make([]answered, len(requests)), 0
	_ = retries.Do(ctx, func() error { // results has the error
		answers, errs := c.AskAll(ctx, requests[next:])
		for i, err := range errs {
			results[next+i] = answered{answers[i], err}
		}
		for ; next < len(results); next++ {
			if err := results[next].err; err != nil && wire.AsError(err).Retryable {
				return err
			}
		}
		return nil
	})
	return results
}

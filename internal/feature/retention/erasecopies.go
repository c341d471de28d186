package retention

import (
	"bytes"
	"context"
	"strconv"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// answerPrefix and the seq of a question make the client_msg_id of a bot's answer, in all SDKs.
const answerPrefix = "answer-"

func isSDKAnswer(e *room.Event) bool {
	d := e.Detail
	return d != nil && d.Stream != nil && d.Subject == "" && e.ClientMsgID == answerPrefix+strconv.FormatUint(d.ReplyTo, 10)
}

// answers returns the Recalls for the answers of SDK bots to a user, among the events in
// (after, upto]. Such a bot has a user's token, and so cannot name a subject as built-in bots do.
func (e *eraser) answers(r room.Reader, id room.ID, after, upto uint64) (erasures []room.Erasure) {
	var answers []room.Event
	room.Visit(r, id, after, int(upto-after), func(encoded []byte) {
		if !bytes.Contains(encoded, []byte(answerPrefix)) {
			return
		}
		if answer, _ := replica.DecodeEvent(bytes.Clone(encoded)); isSDKAnswer(&answer) {
			answers = append(answers, answer)
		}
	})
	for _, answer := range answers {
		for _, encoded := range room.Read(r, id, answer.Detail.ReplyTo-1, 1, 0) {
			if question, _ := replica.DecodeEvent(encoded); question.User == e.user && question.CommitTime() <= e.until && answer.User != e.user {
				erasures = append(erasures, room.Erasure{Detail: room.Detail{Target: answer.Seq}})
			}
		}
	}
	return erasures
}

// eraseCopies removes what the events of other users in a room have copied from the user.
func (e *eraser) eraseCopies(ctx context.Context, info room.Info) error {
	if _, ok := room.CompanionOf(info.ID.Room); ok {
		user := e.user
		if e.until != anyTime { // unsent answers may be for the ID's new user
			user = ""
		}
		if err := e.cfg.Functions.EraseUser(ctx, e.group, info, user); wire.Code(err) != wire.CodeKeyMissing {
			return err
		}
		return nil // an erasure needs no keys; the records expire once a leader has them
	}
	events, err := e.redactCopies(ctx, e.group, info, e.user, e.until)
	if events > 0 {
		e.result.Ranges++
	}
	if wire.Code(err) == wire.CodeNotFound { // the room has moved away
		return nil
	}
	return err
}

package room

import (
	"bytes"
	"encoding/binary"
)

// tableDue indexes scheduled messages and messages with a TTL. The key is the due time in Unix
// milliseconds, then app 0x00 room 0x00 and the seq.
const tableDue = 'l'

const (
	// LaterKept limits the scheduled messages in one inbox.
	LaterKept          = 100
	maxScheduleSeconds = 366 * 24 * 3600 // how far ahead a message can be scheduled
	// UnsentSeconds is how long an inbox keeps a scheduled message that was refused.
	UnsentSeconds = 30 * 24 * 3600
)

// Unsent reports whether e is the copy of a scheduled message that was refused when it was due. Detail.Key
// has the reason, and Detail.Target the original's seq. It is never sent, and needs feature level 8.
func (e *Event) Unsent() bool { return e.Kind == Later && e.Detail != nil && e.Detail.Undo }

func appendDueKey(due int64, id ID, seq uint64) []byte {
	key := binary.BigEndian.AppendUint64([]byte{tableDue}, uint64(due))
	return binary.BigEndian.AppendUint64(append(key, appendKey(nil, 0, id)[1:]...), seq)
}

// due returns when e must be sent or deleted, in Unix milliseconds, or 0 for never.
func (e *Event) due() int64 {
	switch {
	case e.Detail == nil || e.Removed != "":
		return 0
	case e.Unsent():
		return e.TS + UnsentSeconds*1000
	case e.Kind == Later:
		return int64(e.Detail.Until)
	case e.Detail.TTL > 0:
		return e.TS + int64(e.Detail.TTL)*1000
	}
	return 0
}

// schedule checks and counts a scheduled message.
func (s *State) schedule(me *actor) *Refusal {
	if me.replay {
		s.Pins++
		return nil
	}
	r := s.checkRole(me, Later)
	switch until := int64(me.Detail.Until); {
	case r != nil:
	case me.Detail.Undo || me.Detail.Target != 0:
		return s.keepUnsent(me)
	case s.Pins >= LaterKept:
		return refuse(CodeTooMany, "%d messages of %s are scheduled, which is the limit", s.Pins, me.User)
	case until-me.ts > maxScheduleSeconds*1000:
		return refuse(CodeBadRequest, "a message can be scheduled at most %d days ahead", maxScheduleSeconds/24/3600)
	case me.Detail.Conversation.Room == me.ID.Room:
		return refuse(CodeBadRequest, "messages cannot be sent to inboxes")
	default:
		s.Pins++
	}
	return r
}

// keepUnsent checks and counts a command of Due.Unsent. It may exceed LaterKept, because the original is
// deleted next.
func (s *State) keepUnsent(me *actor) *Refusal {
	if !me.Detail.Undo || me.Rank < Owner {
		return refuse(CodeBadRequest, "only a node can mark a scheduled message as not sent")
	}
	original, fold := me.facts.Said(me.Detail.Target)
	if original.Kind != Later || fold.Recalled != 0 { // cancelled or erased meanwhile
		return refuse(CodeNotFound, "message %d not found in %s", me.Detail.Target, me.ID.Room)
	}
	s.Pins++
	return nil
}

// Due is a scheduled message (kind Later) that is ready to be sent, or a message whose TTL has
// passed and that must be deleted.
type Due struct {
	ID    ID
	Event Event
}

// ListDue returns up to limit messages that are due at now (Unix milliseconds), earliest first,
// omitting those for which skip returns true. For the first page after is nil; for the next, it is
// the previous call's end. end is nil if there are no more messages.
func ListDue(r Reader, decode func([]byte) (Event, error), after []byte, now int64, limit int, skip func(id ID, seq uint64) bool) (due []Due, end []byte) {
	var keys [][]byte
	from, to := []byte{tableDue}, binary.BigEndian.AppendUint64([]byte{tableDue}, uint64(now)+1)
	if after != nil {
		from = append(bytes.Clone(after), 0)
	}
	r.Scan(from, to, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return len(keys) < maxDueScan
	})
	lets := map[ID]bool{}
	for _, key := range keys {
		n := len(key) - 8
		id, seq := stateKeyID(key[8:n]), binary.BigEndian.Uint64(key[n:])
		let, known := lets[id]
		if !known {
			let = mayProcessDue(r, id)
			lets[id] = let
		}
		if !let || skip(id, seq) {
			continue
		}
		if e, ok := loadEvent(r, decode, id, seq); ok && e.due() > 0 {
			if due = append(due, Due{id, e}); len(due) == limit {
				return due, key
			}
		}
	}
	if len(keys) == maxDueScan {
		end = keys[maxDueScan-1]
	}
	return due, end
}

// mayProcessDue reports whether a room's due messages may be processed. They wait during a move or
// a legal hold, and those of a deleted room are removed with the room.
func mayProcessDue(r Reader, id ID) bool {
	s, here := Load(r, id)
	return here && !s.Deleted && !Holds(r, id)
}

// maxDueScan limits the messages that one ListDue examines.
const maxDueScan = 10_000

// Command returns the command that sends the scheduled message d to its room. Its client_msg_id is
// deterministic, so retries send the message only once.
func (d *Due) Command() Command {
	detail := *d.Event.Detail
	room := detail.Conversation.Room
	detail.Until, detail.Conversation, detail.Key = 0, nil, ""
	c := Command{ID: ID{d.ID.App, room}, User: d.Event.User, ClientMsgID: "later-" + d.Event.MsgID, Kind: Message, Type: d.Event.Type, Content: d.Event.Content}
	c.Signer = d.Event.Signer()
	if len(detail.append(nil)) > 0 {
		c.Detail = &detail
	}
	return c
}

// Unsent returns the command that keeps the scheduled message d in its inbox, with the reason for which it
// was refused; see [Event.Unsent]. The command of Done must follow.
func (d *Due) Unsent(reason string) Command {
	detail := *d.Event.Detail
	detail.Undo, detail.Target, detail.Key = true, d.Event.Seq, reason
	return Command{
		ID: d.ID, User: d.Event.User, ClientMsgID: d.unsentID(), Kind: Later, Rank: Owner,
		Type: d.Event.Type, Content: d.Event.Content, Detail: &detail,
	}
}

func (d *Due) unsentID() string { return "unsent-" + d.Event.MsgID }

// Refused reports whether the inbox has applied the command of Unsent, so that d must not be sent.
func (d *Due) Refused(r Reader) bool {
	_, found := r.Get(appendReceiptKey(nil, d.ID, d.Event.User, d.unsentID()))
	return found
}

// Done returns the command that deletes d's event: the expired message, or the inbox entry of the
// scheduled message.
func (d *Due) Done() Command {
	return Command{ID: d.ID, User: d.Event.User, ClientMsgID: "done-" + d.Event.MsgID, Kind: Recall, Rank: Owner, Detail: &Detail{Target: d.Event.Seq}}
}

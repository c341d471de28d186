package room

import (
	"bytes"
	"encoding/binary"
)

// tableLater has the messages that have a time: those in inboxes are said then, and those with a
// ttl go. The key is that time, Unix milliseconds, app 0x00 room 0x00 and seq.
const tableLater = 'l'

const (
	// LaterKept bounds the messages that wait in one inbox, and laterMost how long, in seconds.
	LaterKept = 100
	laterMost = 366 * 24 * 3600
)

func appendLaterKey(due int64, id ID, seq uint64) []byte {
	key := binary.BigEndian.AppendUint64([]byte{tableLater}, uint64(due))
	return binary.BigEndian.AppendUint64(append(key, appendKey(nil, 0, id)[1:]...), seq)
}

// due returns when an event is to be said or to go, Unix milliseconds; 0 = never.
func (e *Event) due() int64 {
	switch {
	case e.Detail == nil || e.Removed != "":
		return 0
	case e.Kind == Later:
		return int64(e.Detail.Until)
	case e.Detail.TTL > 0:
		return e.TS + int64(e.Detail.TTL)*1000
	}
	return 0
}

// schedule takes a message that is to be said later.
func (s *State) schedule(me *actor) *Refusal {
	if me.replay {
		s.Pins++
		return nil
	}
	r := s.needs(me, Later)
	switch until := int64(me.Detail.Until); {
	case r != nil:
	case s.Pins >= LaterKept:
		return refuse(CodeTooMany, "%d messages of %s are scheduled, which is the limit", s.Pins, me.User)
	case until-me.ts > laterMost*1000:
		return refuse(CodeBadRequest, "a message can be scheduled at most %d days ahead", laterMost/24/3600)
	case me.Detail.Conversation.Room == me.ID.Room:
		return refuse(CodeBadRequest, "messages cannot be sent to inboxes")
	default:
		s.Pins++
	}
	return r
}

// Due is a message whose time has come: to be said, if it is of the kind Later, else to go.
type Due struct {
	ID    ID
	Event Event
}

// ListDue returns up to limit messages whose time has come at now, Unix milliseconds, the earliest
// first, without those that are to be left out. It goes on after where an earlier call has ended,
// nil = begins with the first; and returns where it ended itself, nil = there are no more.
func ListDue(r Reader, decode func([]byte) (Event, error), after []byte, now int64, limit int, without func(id ID, seq uint64) bool) (due []Due, end []byte) {
	var keys [][]byte
	from, to := []byte{tableLater}, binary.BigEndian.AppendUint64([]byte{tableLater}, uint64(now)+1)
	if after != nil {
		from = append(bytes.Clone(after), 0)
	}
	r.Scan(from, to, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return len(keys) < dueLooked
	})
	lets := map[ID]bool{}
	for _, key := range keys {
		n := len(key) - 8
		id, seq := stateKeyID(key[8:n]), binary.BigEndian.Uint64(key[n:])
		let, known := lets[id]
		if !known {
			let = letsGo(r, id)
			lets[id] = let
		}
		if !let || without(id, seq) {
			continue
		}
		if e, ok := loadEvent(r, decode, id, seq); ok && e.due() > 0 {
			if due = append(due, Due{id, e}); len(due) == limit {
				return due, key
			}
		}
	}
	if len(keys) == dueLooked {
		end = keys[dueLooked-1]
	}
	return due, end
}

// letsGo reports whether what is due in a room may go. It may not while the room is on its way to
// another group, or from one, nor while it keeps everything; and what is left of a deleted one goes
// with all of it.
func letsGo(r Reader, id ID) bool {
	s, here := Load(r, id)
	return here && !s.Deleted && !Holds(r, id)
}

// dueLooked bounds the messages that one ListDue looks at.
const dueLooked = 10_000

// Command returns what is to be said. Under its client_msg_id it is said once, however often
// it is tried.
func (d *Due) Command() Command {
	detail := *d.Event.Detail
	room := detail.Conversation.Room
	detail.Until, detail.Conversation = 0, nil
	c := Command{ID: ID{d.ID.App, room}, User: d.Event.User, ClientMsgID: "later-" + d.Event.MsgID, Kind: Message, Type: d.Event.Type, Content: d.Event.Content}
	if len(detail.append(nil)) > 0 {
		c.Detail = &detail
	}
	return c
}

// Done returns the command that removes it.
func (d *Due) Done() Command {
	return Command{ID: d.ID, User: d.Event.User, ClientMsgID: "done-" + d.Event.MsgID, Kind: Recall, Rank: Owner, Detail: &Detail{Target: d.Event.Seq}}
}

package room

import (
	"encoding/binary"
	"strings"
)

// tableCall maps a room to the seq of its open call. Its keys have no suffix.
const tableCall = 'C'

// A call is a Message in a direct room whose Detail.Key is CallStarted. Edits with the other keys
// change its state. Only nodes can send these commands, from feature level 4.
const (
	CallStarted  = "call"
	CallActive   = "active"
	CallDeclined = "declined"
	CallMissed   = "missed"
	CallEnded    = "ended"
)

// callPrevious has the state that each edit of a call requires.
var callPrevious = map[string]string{CallActive: CallStarted, CallDeclined: CallStarted, CallMissed: CallStarted, CallEnded: CallActive}

// CallState returns the state that a command or event of a kind gives a call, or "". d may be nil.
func (d *Detail) CallState(k Kind) string {
	if d == nil || k != Message && k != Edit {
		return ""
	}
	return d.Key
}

// respondsToCall reports whether e answers or declines a call.
func (e *Event) respondsToCall() bool {
	state := e.Detail.CallState(e.Kind)
	return state == CallActive || state == CallDeclined
}

// callFacts is the part of a store that the rules for calls need.
type callFacts interface {
	openCall() uint64
	openGroupCall() uint64
}

func (f *facts) openCall() uint64 { return indexedSeq(f.s, appendKey(nil, tableCall, f.room.id)) }

// checkCallStart refuses a one-to-one call outside a direct room, or beside an open one.
func (c *Command) checkCallStart(f Facts) *Refusal {
	if c.Kind != Message || c.Detail.CallState(c.Kind) == "" || c.Detail.Key == GroupCallStarted || c.replay {
		return nil
	}
	calls, ok := f.(callFacts)
	switch {
	case !ok || c.Detail.Key != CallStarted || !strings.HasPrefix(c.ID.Room, directPrefix):
		return refuse(CodeBadRequest, "only the message of a call in a direct room can have a key")
	case calls.openCall() != 0:
		return refuse(CodeConflict, "%s already has an open call", c.ID.Room)
	}
	return nil
}

// continuesCall checks an Edit that has a call state, or whose message is a call.
func (me *actor) continuesCall(message *Event) *Refusal {
	current := currentVersion(me.facts, message.Seq)
	previous, known := callPrevious[me.Detail.Key]
	if me.Detail.Key == CallEnded && message.Detail.CallState(message.Kind) == GroupCallStarted {
		previous = GroupCallStarted
	}
	switch {
	case me.replay: // a deleted version has lost its state
	case !known || me.Rank < Owner:
		return refuse(CodeForbidden, "message %d is a call and cannot be edited", message.Seq)
	case current.Detail.CallState(current.Kind) != previous:
		return refuse(CodeConflict, "the state of call %d has changed", message.Seq)
	}
	return nil
}

func indexCall(s Store, id ID, e *Event) {
	switch e.Detail.CallState(e.Kind) {
	case CallStarted:
		s.Set(appendKey(nil, tableCall, id), binary.BigEndian.AppendUint64(nil, e.Seq))
	case GroupCallStarted:
		s.Set(appendKey(nil, tableGroupCall, id), binary.BigEndian.AppendUint64(nil, e.Seq))
	case CallDeclined, CallMissed, CallEnded:
		unindexCall(s, id, e.Detail.Target)
	}
}

func unindexCall(s Store, id ID, seq uint64) {
	for _, table := range [...]byte{tableCall, tableGroupCall} {
		if key := appendKey(nil, table, id); indexedSeq(s, key) == seq {
			s.Delete(key)
		}
	}
}

// OpenCalls returns the first rooms of a group that have an open call. limit must be positive.
func OpenCalls(r Reader, limit int) (rooms []ID) { return roomsInTable(r, tableCall, limit) }

func roomsInTable(r Reader, table byte, limit int) (rooms []ID) {
	r.Scan([]byte{table}, []byte{table + 1}, func(key, _ []byte) bool {
		rooms = append(rooms, stateKeyID(key))
		return len(rooms) < limit
	})
	return rooms
}

// CallEvents returns the event at seq, or the room's open call if seq is 0, followed by its edits if
// it is a call. It returns nil if there is no such event.
func CallEvents(r Reader, decode func([]byte) (Event, error), id ID, seq uint64) []Event {
	if seq == 0 {
		seq = indexedSeq(r, appendKey(nil, tableCall, id))
	}
	e, ok := loadEvent(r, decode, id, seq)
	if !ok {
		return nil
	}
	events := []Event{e}
	if e.Detail.CallState(e.Kind) == CallStarted {
		for _, edit := range loadFold(r, id, seq).Edits {
			e, _ = loadEvent(r, decode, id, edit)
			events = append(events, e)
		}
	}
	return events
}

package room

// tableGroupCall maps a room to the seq of its open group call. Its keys have no suffix.
const tableGroupCall = 'K'

// GroupCallStarted is the Detail.Key of a Message that starts a group call. An Edit with the key
// [CallEnded] ends the call, and so does deleting the message. A room has at most one open group
// call, whether or not it has a one-to-one call. Only nodes can send these commands, from feature level 7.
const GroupCallStarted = "group_call"

// OpenGroupCall returns the seq of a room's open group call, or 0.
func OpenGroupCall(r Reader, id ID) uint64 { return indexedSeq(r, appendKey(nil, tableGroupCall, id)) }

// OpenGroupCalls returns the first rooms of a group that have an open group call. limit must be positive.
func OpenGroupCalls(r Reader, limit int) []ID { return roomsInTable(r, tableGroupCall, limit) }

func (f *facts) openGroupCall() uint64 { return OpenGroupCall(f.s, f.room.id) }

// checkSingleGroupCall refuses a group call beside an open one. Call it after the sender's rights were
// checked, so that it reveals nothing to outsiders.
func (me *actor) checkSingleGroupCall() *Refusal {
	if me.Detail.CallState(me.Kind) != GroupCallStarted || me.replay {
		return nil
	}
	if calls, ok := me.facts.(callFacts); !ok || calls.openGroupCall() != 0 {
		return refuse(CodeConflict, "%s already has an open group call", me.ID.Room)
	}
	return nil
}

package wire

// detailTargetField is the field number of Detail.target_seq.
const detailTargetField = 1

// Withhold is [room.Event.HideBelow].
func (x *Event) Withhold(floor uint64) {
	if floor == 0 {
		return
	}
	if e := x.Room(); e.Below(floor) {
		e.HideBelow(floor)
		x.set(&e)
	}
}

// EventTarget returns the target_seq of an encoded event, or 0. It does not allocate.
func EventTarget(b []byte) uint64 {
	if EventKind(b) <= Kind_KIND_ACTION {
		return 0
	}
	return numberField(bytesField(b, eventDetailField), detailTargetField)
}

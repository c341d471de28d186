package wire

import "google.golang.org/protobuf/encoding/protowire"

// Field numbers of Event.removed and salt, and of Detail.users and erased.
const (
	eventRemovedField = 12
	eventSaltField    = 14
	detailUsersField  = 46
	detailErasedField = 47
)

// Redact removes from x what readers must not get; see [room.Event.Redact].
func (x *Event) Redact() {
	x.Salt = nil
	if len(x.Removed) > 0 {
		e := x.Room()
		e.Redact()
		x.Removed, x.ClientMsgId = []byte(e.Removed), e.ClientMsgID
	} else if len(x.Detail.GetErased()) > 0 {
		e := x.Room()
		e.Redact()
		x.User, x.Detail = e.User, detailOf(e.Detail)
	}
}

// RedactEvent is [Event.Redact] for an encoded event. It does not modify b. Unless something was deleted
// from the event, it does not allocate and the result aliases b. A malformed event is returned as it is.
func RedactEvent(b []byte) []byte {
	for at := 0; at < len(b); {
		num, _, n := protowire.ConsumeField(b[at:])
		switch {
		case n < 0:
			return b
		case num == eventSaltField && at+n == len(b):
			return b[:at:at]
		case num == eventSaltField, num == eventRemovedField, num == eventDetailField && joinHas(b, detailErasedField):
			e, err := DecodeEvent(b)
			if err != nil {
				return b
			}
			e.Redact()
			return EncodeEvent(e)
		}
		at += n
	}
	return b
}

// EventSalted reports whether an encoded event has or had a salt.
func EventSalted(b []byte) bool { return len(bytesField(b, eventSaltField)) > 0 }

// EventMerged reports whether an encoded event is a join of several users. It does not allocate.
func EventMerged(b []byte) bool { return joinHas(b, detailUsersField) }

// joinHas reports whether an encoded event is a join with a field in its detail.
func joinHas(b []byte, field protowire.Number) bool {
	return EventKind(b) == Kind_KIND_JOIN && len(bytesField(bytesField(b, eventDetailField), field)) > 0
}

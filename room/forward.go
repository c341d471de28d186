package room

import "encoding/binary"

// Forward attributes a forwarded message to its source. A client names only Room and Seq. The node
// that accepts the message copies the text, sets User and TS, and may clear the other two.
type Forward struct {
	Room string
	Seq  uint64
	User string // the original author; erasing this user deletes the forwarded message too
	TS   uint64 // when the original was sent, in Unix milliseconds
}

// origin returns the original author of a forwarded message, or "". d may be nil.
func (d *Detail) origin() string {
	if d == nil || d.Forward == nil {
		return ""
	}
	return d.Forward.User
}

// append appends the encoding of f: two uvarints and two strings.
func (f *Forward) append(dst []byte) []byte {
	return appendString(appendString(binary.AppendUvarint(binary.AppendUvarint(dst, f.Seq), f.TS), f.Room), f.User)
}

// decodeForward decodes what append made. decodeDetail detects damage by encoding the result again.
func decodeForward(b string) *Forward {
	s := scanner{rest: []byte(b)}
	return &Forward{Seq: s.number(), TS: s.number(), Room: s.text(), User: s.text()}
}

func (f *Forward) wellFormed() *Refusal {
	switch {
	case (f.Room == "") != (f.Seq == 0), f.Room == "" && f.User == "":
		return refuse(CodeBadRequest, "forward must name the room and the seq of a message")
	case f.Seq >= lastSeq || f.TS > maxTS:
		return refuse(CodeBadRequest, "the seq or the time in forward is out of range")
	}
	if f.Room != "" {
		if r := checkName("the forwarded message's room", f.Room, longRoomBytes); r != nil {
			return r
		}
	}
	if f.User != "" {
		return checkName("the forwarded message's author", f.User, NameBytes)
	}
	return nil
}

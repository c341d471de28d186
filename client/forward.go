package client

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// Forward attributes a forwarded message to its source.
type Forward struct {
	// Room and Seq identify the original. In an event they are zero unless every user may read that room.
	Room string
	Seq  uint64
	// User and Time are the original's author and time. The node sets them; only a backend that
	// supplies the content itself, as in an import, may set them in a send.
	User string
	Time time.Time
}

// Forwarding returns the message that forwards message seq of the room from to the room to. The node
// copies its type, current text and attachments. The send is *Rejected with ErrNotFound if the sender
// cannot read the message.
func Forwarding(from string, seq uint64, to string) Message {
	return Message{Room: to, Detail: &Detail{Forward: &Forward{Room: from, Seq: seq}}}
}

func (f *Forward) wire() *wire.Forward {
	if f == nil {
		return nil
	}
	out := &wire.Forward{Room: f.Room, Seq: f.Seq, User: f.User}
	if !f.Time.IsZero() {
		out.TsMs = f.Time.UnixMilli()
	}
	return out
}

func forwardOf(f *wire.Forward) *Forward {
	if f == nil {
		return nil
	}
	return &Forward{Room: f.Room, Seq: f.Seq, User: f.User, Time: timeOf(f.TsMs)}
}

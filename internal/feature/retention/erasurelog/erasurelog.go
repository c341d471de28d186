// Package erasurelog reads and writes the records about users in room.ErasedRoom.
//
// room.Erase begins an erasure. Feature level 4 adds two records that carry an earlier time. They
// have no type, so that earlier releases do not take them for an erasure up to the present. The
// user is their subject and the rest is in their client_msg_id, because neither is encrypted.
package erasurelog

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/starling-im/starling/room"
)

// Kind is the kind of a record. Its value is stored, so a new format needs a new kind.
type Kind string

// The kinds of records.
const (
	Begun    Kind = ""
	Restored Kind = "restored" // a restore has brought data that the erasure had not reached
	Finished Kind = "finished" // the erasure has reached all groups
)

// Record is about the erasure of a user's data up to a time, in Unix milliseconds.
type Record struct {
	Kind  Kind
	User  string
	Until int64
}

// Command returns the command that appends r. id makes it idempotent.
func (r Record) Command(app, id string) room.Command {
	if r.Kind == Begun {
		return room.Erase(app, r.User, id)
	}
	c := room.Erase(app, "", fmt.Sprintf("%s/%d/%s", r.Kind, r.Until, id))
	c.Detail.Subject = r.User
	return c
}

// Parse returns the record in an event of the log, if it has one.
func Parse(e *room.Event) (Record, bool) {
	if e.Kind != room.Message || e.Removed != "" {
		return Record{}, false
	}
	if e.Type != "" {
		return Record{Begun, e.Type, e.TS}, true
	}
	parts := strings.SplitN(e.ClientMsgID, "/", 3)
	if len(parts) < 3 || e.Detail == nil || e.Detail.Subject == "" {
		return Record{}, false
	}
	until, err := strconv.ParseInt(parts[1], 10, 64)
	r := Record{Kind(parts[0]), e.Detail.Subject, until}
	return r, err == nil && until > 0 && (r.Kind == Restored || r.Kind == Finished)
}

// Note is room.Erased.Note for all kinds of records.
func Note(erased room.Erased, e *room.Event) {
	erased.Note(e)
	if r, ok := Parse(e); ok && r.Kind == Restored {
		erased[r.User] = max(erased[r.User], r.Until)
	}
}

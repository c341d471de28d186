package room

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"
)

// Deletion removes an event's text but keeps the event with its payload hash, so that the room can
// still be replayed from the start (docs/adr/0016-deleting-message-text.md).

// strip removes the user's content from e, and keeps its position and references.
func (e *Event) strip(id ID) {
	e.markRemoved(id)
	e.Type, e.Content = "", ""
	if d := e.Detail; d != nil {
		// Keep the mentions: the mentioned users' inboxes must learn of the deletion.
		e.Detail = &Detail{Target: d.Target, ReplyTo: d.ReplyTo, Thread: d.Thread, Mentions: d.Mentions, Everyone: d.Everyone, Here: d.Here, Sent: d.Sent}
		e.Detail.ImportedAt, e.Detail.FileTags = d.ImportedAt, d.FileTags
		if e.Kind.isMessage() { // a replayed erasure must match this event again
			e.Detail.Subject, e.Detail.AlsoInRoom = d.Subject, d.AlsoInRoom
		}
		if e.Kind == Join { // a replay must give the member the same floor
			e.Detail.Visibility = d.Visibility
		}
		if e.Kind == Describe {
			e.Detail.Subject = d.Subject
		}
		if origin := d.origin(); origin != "" {
			e.Detail.Forward = &Forward{User: origin}
		}
		if e.Kind == Set { // Undo makes 0.1.0 refuse the event instead of clearing the setting
			e.Detail.Key, e.Detail.Undo = d.Key, true
		}
		if len(e.Detail.append(nil)) == 0 {
			e.Detail = nil
		}
	}
}

// stripPreview removes the preview text, title and picture from an inbox event.
func (e *Event) stripPreview(id ID) {
	e.markRemoved(id)
	if e.Salt != "" {
		e.Content = "" // the unsalted hash from Keep
	}
	shown, detail := *e.Detail.Conversation, *e.Detail
	shown.Last.Text, shown.Last.Preview, shown.Title, shown.Picture = "", "", "", "" // stripped events are never re-encrypted
	detail.Conversation, e.Detail = &shown, &detail
}

// eraser is the system user that writes to ErasedRoom.
const eraser = "starling/erased"

// ErasedRoom is the ID of the room that logs an app's erasures: a Message for each erased user, and
// an Action for each deleted room. Only the app's backend can read it. Backups include it, and a
// restore uses it to omit erased data.
var ErasedRoom = DirectID(eraser, eraser)

// Erase returns the command that records in ErasedRoom that a user's content up to now is erased.
// The user ID is stored in Type, which is not encrypted, because a restore has no keys.
func Erase(app, user, clientMsgID string) Command {
	return Command{
		ID: ID{app, ErasedRoom}, User: eraser, ClientMsgID: clientMsgID, Kind: Message, Type: user, Rank: Owner, Detail: &Detail{Silent: true},
	}
}

// EraseRoom returns the command that records in ErasedRoom that a room was deleted.
func EraseRoom(i Info) Command {
	c := Erase(i.ID.App, i.ID.Room, i.State.MsgID())
	c.Kind = Action
	return c
}

// EraseTitle returns the command that records in ErasedRoom that a room's title or picture was
// erased, so that a restore removes the copies in inboxes. This needs its own record because
// inboxes do not store who set a title or picture.
func EraseTitle(id ID, msgID string) Command { return Erase(id.App, titleOf(id.Room), msgID) }

// titleOf returns the pseudo user under which EraseTitle records a room. It is a hash, because a
// room ID can be longer than a user ID.
func titleOf(room string) string { return fmt.Sprintf("%s/%x", eraser, sha256.Sum256([]byte(room))) }

// Erased maps an app's erased users to the time, in Unix milliseconds, up to which their content is
// deleted. It also holds deleted rooms, under keys that cannot be user IDs.
type Erased map[string]int64

// deletedRoom prefixes the keys of rooms in Erased. No user ID contains it.
const deletedRoom = "\x00"

// NoteRoom records that a room was deleted at ts, in Unix milliseconds.
func (x Erased) NoteRoom(room string, ts int64) { x[deletedRoom+room] = max(x[deletedRoom+room], ts) }

// Rooms yields the deleted rooms and the inboxes of erased users, each with the time up to which
// all of its content is deleted.
func (x Erased) Rooms() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for who, until := range x {
			room, is := strings.CutPrefix(who, deletedRoom)
			if !is {
				room = InboxID(who)
			}
			if !yield(room, until) {
				return
			}
		}
	}
}

// Note adds to x the erased user or deleted room that e, an event of ErasedRoom, records.
func (x Erased) Note(e *Event) {
	if e.Kind == Message && e.Type != "" {
		x[e.Type] = max(x[e.Type], e.TS)
	}
	if e.Kind == Action {
		x.NoteRoom(e.Type, e.TS)
	}
}

// Forget removes from e the content of the erased users in x and, if e is an inbox event, any data
// about a deleted room. It reports whether it removed anything. The event keeps its payload hash,
// so a replay gives the same room digest.
func (x Erased) Forget(id ID, e *Event) bool {
	gone := func(user string, ts int64) bool {
		until, erased := x[user]
		return erased && ts <= until
	}
	d := e.Detail
	if d == nil {
		d = new(Detail)
	}
	if d.Merged() {
		for _, user := range d.Users {
			if gone(user, e.TS) && d.lists(user) {
				e.unlist(user)
			}
		}
		return e.Detail.Erased != d.Erased
	}
	if t := d.ThreadState; t != nil && gone(deletedRoom+t.Room, e.TS) {
		e.strip(id)
		return true
	}
	if c := d.Conversation; c != nil && e.Kind.isInboxState() && gone(deletedRoom+c.Room, e.TS) {
		e.strip(id)
		return true
	}
	if c := d.Conversation; c != nil {
		ts := int64(c.Last.TS)
		shows := e.Shows(c.Last.User) && (gone(c.Last.User, ts) || gone(c.Last.Origin, ts)) || c.Title+c.Picture != "" && gone(titleOf(c.Room), e.TS)
		if shows {
			e.stripPreview(id)
		}
		return shows
	}
	if e.Kind == Describe && e.Content != "" && gone(d.Subject, e.CommitTime()) {
		e.strip(id)
		return true
	}
	for _, user := range [...]string{e.User, d.Subject, d.origin()} {
		if _, some := e.erasureFor(user); gone(user, e.CommitTime()) && (some || e.Kind == Edit && e.Removed == "") {
			e.strip(id)
			return true
		}
	}
	return false
}

// Follow tracks which erased users may still have membership state in room id. Call it for each
// event in order. It adds to present the users of x whom e involved before their erasure, and
// removes a user when e is the Leave event of their erasure.
func (x Erased) Follow(id ID, e *Event, present Erased) {
	subject := ""
	if e.Detail != nil {
		subject = e.Detail.Subject
	}
	if e.Kind == Leave && subject != "" {
		delete(present, subject)
		return
	}
	for _, user := range append(append(Parties(id.Room), e.User, subject), e.Joiners()...) {
		if until, erased := x[user]; erased && e.CommitTime() <= until {
			present[user] = until
		}
	}
}

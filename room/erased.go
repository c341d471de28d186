package room

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"
)

// Texts go from events, and the events stay: with a hash of what it was, so that the room can be
// followed from its beginning (docs/adr/0016-deleting-message-text.md).

// strip removes from an event what its user has said, and leaves where it stands.
func (e *Event) strip(id ID) {
	c := e.command(id)
	payload := c.payload()
	e.Removed, e.Type, e.Content = string(payload[:]), "", ""
	if d := e.Detail; d != nil {
		// Those who were called have to hear that they are not any more.
		e.Detail = &Detail{Target: d.Target, ReplyTo: d.ReplyTo, Thread: d.Thread, Mentions: d.Mentions, Everyone: d.Everyone, Here: d.Here, Sent: d.Sent}
		if e.Kind.speaks() { // or who applies it again would not know why it is gone
			e.Detail.Subject = d.Subject
		}
		if e.Kind == Describe {
			e.Detail.Subject = d.Subject
		}
		if origin := d.origin(); origin != "" {
			e.Detail.Forward = &Forward{User: origin}
		}
		if e.Kind == Set { // with Undo 0.1.0 refuses it, and does not take it for the end of the setting
			e.Detail.Key, e.Detail.Undo = d.Key, true
		}
		if len(e.Detail.append(nil)) == 0 {
			e.Detail = nil
		}
	}
}

// hide removes from an event of an inbox what it shows of a message elsewhere.
func (e *Event) hide(id ID) {
	c := e.command(id)
	payload := c.payload()
	shown, detail := *e.Detail.Conversation, *e.Detail
	shown.Last.Text, shown.Last.Preview, shown.Title, shown.Picture = "", "", "", "" // nothing of it is sealed anew
	detail.Conversation, e.Detail, e.Removed = &shown, &detail, string(payload[:])
}

// Who was erased in an app is remembered in a room that only its server reads, by a message for each
// time, and so are rooms that were deleted, by an action. Backups have it like any other room, and who restores one goes by it.
const eraser = "starling/erased"

// ErasedRoom is the id of that room.
var ErasedRoom = DirectID(eraser, eraser)

// Erase returns the command that notes that all goes that a user has said until now. Who it is
// stands in the type, since that is not sealed: a restore has no keys.
func Erase(app, user, clientMsgID string) Command {
	return Command{
		ID: ID{app, ErasedRoom}, User: eraser, ClientMsgID: clientMsgID, Kind: Message, Type: user, Rank: Owner, Detail: &Detail{Silent: true},
	}
}

// EraseRoom returns the command that notes that a room was deleted.
func EraseRoom(i Info) Command {
	c := Erase(i.ID.App, i.ID.Room, i.State.MsgID())
	c.Kind = Action
	return c
}

// EraseTitle returns the command that notes that no inbox shows any more what a Recall has taken from
// the title or picture of a room. Inboxes do not know whose these are.
func EraseTitle(id ID, msgID string) Command { return Erase(id.App, titleOf(id.Room), msgID) }

// titleOf stands for the title and picture of a room where else an erased user does. The id of a room
// may be too long for that.
func titleOf(room string) string { return fmt.Sprintf("%s/%x", eraser, sha256.Sum256([]byte(room))) }

// Erased are users of an app, and until when all is gone that they had said, Unix milliseconds; and
// rooms that were deleted, behind deletedRoom.
type Erased map[string]int64

// deletedRoom is in no name of a user.
const deletedRoom = "\x00"

// NoteRoom adds a room that was deleted.
func (x Erased) NoteRoom(room string, ts int64) { x[deletedRoom+room] = max(x[deletedRoom+room], ts) }

// Rooms yields the rooms that are gone with all that was in them until then: those that were deleted,
// and the inboxes of users.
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

// Note adds what an event of ErasedRoom says.
func (x Erased) Note(e *Event) {
	if e.Kind == Message && e.Type != "" {
		x[e.Type] = max(x[e.Type], e.TS)
	}
	if e.Kind == Action {
		x.NoteRoom(e.Type, e.TS)
	}
}

// Forget removes from an event what these users had said, as a Recall of all that is of one does, or what
// an inbox knows of a deleted room, and reports whether there was something. For who applies the events again it is the same room.
func (x Erased) Forget(id ID, e *Event) bool {
	gone := func(user string, ts int64) bool {
		until, erased := x[user]
		return erased && ts <= until
	}
	d := e.Detail
	if d == nil {
		d = new(Detail)
	}
	if c := d.Conversation; c != nil && e.Kind.notes() && gone(deletedRoom+c.Room, e.TS) {
		e.strip(id)
		return true
	}
	if c := d.Conversation; c != nil {
		ts := int64(c.Last.TS)
		shows := e.Shows(c.Last.User) && (gone(c.Last.User, ts) || gone(c.Last.Origin, ts)) || c.Title+c.Picture != "" && gone(titleOf(c.Room), e.TS)
		if shows {
			e.hide(id)
		}
		return shows
	}
	if e.Kind == Describe && e.Content != "" && gone(d.Subject, e.TS) {
		e.strip(id)
		return true
	}
	for _, user := range [...]string{e.User, d.Subject, d.origin()} {
		if _, some := e.goesBy(user); gone(user, e.TS) && (some || e.Kind == Edit && e.Removed == "") {
			e.strip(id)
			return true
		}
	}
	return false
}

// Follow keeps in who those of x of whom a room may know something after an event, save since they left it
// as who is erased does.
func (x Erased) Follow(id ID, e *Event, who Erased) {
	subject := ""
	if e.Detail != nil {
		subject = e.Detail.Subject
	}
	if e.Kind == Leave && subject != "" {
		delete(who, subject)
		return
	}
	for _, user := range append(Parties(id.Room), e.User, subject) {
		if until, erased := x[user]; erased && e.TS <= until {
			who[user] = until
		}
	}
}

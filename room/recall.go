package room

import (
	"encoding/binary"
	"sort"
	"strings"
)

// SettingHold, if it is set, keeps all that was said in a room, as courts may demand. It takes
// the rank of an owner, and doors let only servers set it or end it.
const SettingHold = "hold"

// holds reports whether nothing that was said may go. What has gone before that goes again where the
// room is made anew.
func (s *State) holds(me *actor) bool { return !me.replay && me.facts.Setting(SettingHold) }

// recall takes back all messages of a range, or none: of all who are in it, or of one. What
// expires is the first that is left.
func (s *State) recall(me *actor) *Refusal {
	d, need := me.Detail, Reading
	if me.Kind == Expire {
		need = Expire
	}
	r := s.needs(me, need)
	anyones := me.may >= s.Needs(Recall)
	switch {
	case r != nil:
		return r
	case me.Kind == Expire && d.Target != s.Cut+1:
		return refuse(CodeConflict, "the oldest event in %s is %d", me.ID.Room, s.Cut+1)
	case d.Subject != "" && !anyones:
		return s.needs(me, Recall)
	case s.holds(me):
		return refuse(CodeForbidden, "the messages of room %s cannot be deleted: the room has a legal hold", me.ID.Room)
	}
	some := me.Kind == Expire
	for seq := d.Target; seq <= max(d.Target, min(d.Upto, s.Head)); seq++ {
		e, fold := me.facts.Said(seq)
		if !d.takes(me.Kind, &e, &fold) {
			continue
		}
		some = true
		if fold.Pinned != 0 || e.Kind == Later {
			s.Pins--
		}
		if r := me.mine(&e); !anyones && r != nil {
			return r
		}
	}
	if !some && !me.replay { // nobody sees any more that an inbox has shown a text, once it is gone
		return refuse(CodeNotFound, "message %d not found in %s", d.Target, me.ID.Room)
	}
	if me.Kind == Expire {
		s.Cut = min(d.Upto, s.Head)
	}
	return nil
}

// takes reports whether an event of the kind by, which says d, takes back one of its range. A plain
// Recall is of messages. What is not kept any more is also what people have said when they came and
// went; and so is all that is of one user, with what others have said about them in particular, and
// what inboxes show of it.
func (d *Detail) takes(by Kind, e *Event, f *Fold) bool {
	switch {
	case d.Undo:
		return e.Kind == React && e.User == d.Subject
	case d.Key != "":
		return e.Kind == Set && e.User == d.Subject && e.Detail.Key == d.Key && e.Content+e.Removed != ""
	}
	is := there(e, f)
	if by == Expire || d.Subject != "" {
		is = is || (e.Kind == Join || e.Kind == Leave) && e.Type+e.Content+e.Removed != ""
	}
	if d.Subject == "" {
		return is
	}
	return e.Shows(d.Subject) || is && (e.User == d.Subject || e.Detail != nil && e.Detail.Subject == d.Subject || e.Detail.origin() == d.Subject)
}

// Shows reports whether an event of an inbox has something that a user has said elsewhere.
func (e *Event) Shows(user string) bool {
	if e.Detail == nil || e.Detail.Conversation == nil {
		return false
	}
	last := &e.Detail.Conversation.Last
	return (last.User == user || last.Origin == user && user != "") && (last.Text != "" || last.Preview != "")
}

// Before returns the last event of a room that is not later than a time, Unix milliseconds.
func Before(r Reader, decode func([]byte) (Event, error), id ID, ts int64) uint64 {
	s, _ := Load(r, id)
	n := sort.Search(int(s.Head-s.Cut), func(i int) bool {
		e, _ := loadEvent(r, decode, id, s.Cut+1+uint64(i))
		return e.TS > ts
	})
	return s.Cut + uint64(n)
}

// Keeping is how much is kept of what is said in a room: nothing that is older than Since, Unix
// milliseconds, and no more than the last Messages that its readers have to read; 0 = any number.
type Keeping struct {
	Since    int64
	Messages uint64
}

// Expirable returns up to which event something may expire; the Cut of the room if nothing is.
// That something has expired does not.
func Expirable(r Reader, decode func([]byte) (Event, error), i Info, keep Keeping) uint64 {
	s := i.State
	messages := s.Head - s.Uncounted
	if messages <= keep.Messages {
		keep.Messages = 0
	}
	if s.Head == s.Cut || keep == (Keeping{}) {
		return s.Cut
	}
	kept := func(n int) bool { // of the events that are left
		e, _ := loadEvent(r, decode, i.ID, s.Cut+1+uint64(n))
		return e.TS >= keep.Since && (keep.Messages == 0 || e.Seq-e.Uncounted+keep.Messages > messages)
	}
	if kept(0) { // as mostly
		return s.Cut
	}
	upto := s.Cut + uint64(sort.Search(int(s.Head-s.Cut), kept))
	for ; upto > s.Cut; upto-- {
		if e, _ := loadEvent(r, decode, i.ID, upto); e.Kind != Expire {
			break
		}
	}
	return upto
}

// SettingOf returns the value of a setting of a room, "" if it has none.
func SettingOf(r Reader, decode func([]byte) (Event, error), id ID, name string) string {
	v, ok := r.Get(append(appendKey(nil, tableSetting, id), name...))
	if !ok {
		return ""
	}
	e, _ := loadEvent(r, decode, id, binary.BigEndian.Uint64(v))
	return e.Content
}

// Holds reports whether a room keeps all that was said, by its setting hold.
func Holds(r Reader, id ID) bool { return Has(r, id, SettingHold) }

// Held returns the first room of an app that keeps all that was said, if there is one.
func Held(r Reader, app string) (rooms []string) {
	from := append(append([]byte{tableSetting}, app...), 0)
	r.Scan(from, prefixEnd(from), func(key, _ []byte) bool {
		if id, name, _ := strings.Cut(string(key[len(from):]), "\x00"); name == SettingHold {
			rooms = []string{id}
		}
		return len(rooms) == 0
	})
	return rooms
}

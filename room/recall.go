package room

import (
	"encoding/binary"
	"sort"
	"strings"
)

// SettingHold is the setting for a legal hold: while it is set, no message of the room can be
// deleted. Changing it needs the role Owner, and nodes accept the change only from a backend.
const SettingHold = "hold"

// hasLegalHold reports whether deletion is blocked. A replay ignores the hold, because it repeats
// deletions that were already accepted.
func (s *State) hasLegalHold(me *actor) bool { return !me.replay && me.facts.Setting(SettingHold) }

// recall checks a Recall or an Expire, which deletes either all matching messages in its range or
// none. An Expire must start at the oldest retained event.
func (s *State) recall(me *actor) *Refusal {
	d, need := me.Detail, Reading
	if me.Kind == Expire {
		need = Expire
	}
	r := s.checkRole(me, need)
	mayDeleteAny := me.effectiveRole >= s.Needs(Recall)
	switch {
	case r != nil:
		return r
	case me.Kind == Expire && d.Target != s.Cut+1:
		return refuse(CodeConflict, "the oldest event in %s is %d", me.ID.Room, s.Cut+1)
	case me.Kind == Recall && me.belowFloor(d.Target):
		return refuse(CodeNotFound, "message %d not found in %s: your history begins at seq %d", d.Target, me.ID.Room, me.Floor)
	case d.Subject != "" && !mayDeleteAny:
		return s.checkRole(me, Recall)
	case s.hasLegalHold(me):
		return refuse(CodeForbidden, "the messages of room %s cannot be deleted: the room has a legal hold", me.ID.Room).
			withReason(reasonLegalHold)
	}
	some := me.Kind == Expire
	for seq := d.Target; seq <= max(d.Target, min(d.Upto, s.Head)); seq++ {
		e, fold := me.facts.Said(seq)
		if !d.deletes(me.Kind, &e, &fold) {
			continue
		}
		some = true
		if fold.Pinned != 0 || e.Kind == Later {
			s.Pins--
		}
		if r := me.checkAuthor(&e); !mayDeleteAny && r != nil {
			return r
		}
	}
	if !some && !me.replay { // a replay cannot match an inbox preview that is already stripped
		return refuse(CodeNotFound, "message %d not found in %s", d.Target, me.ID.Room)
	}
	if me.Kind == Expire {
		s.Cut = min(d.Upto, s.Head)
	}
	return nil
}

// deletes reports whether a Recall or an Expire with d deletes e, an event in its range. A plain
// Recall deletes messages. Expire also deletes the text of joins and leaves. A Recall with a
// Subject deletes both for that user, and also messages about the user, forwarded copies and inbox
// previews.
func (d *Detail) deletes(by Kind, e *Event, f *Fold) bool {
	switch {
	case d.Undo:
		return e.Kind == React && e.User == d.Subject || e.Detail.lists(d.Subject)
	case d.Key != "":
		isSetting := e.Kind == Set && e.Detail.Visibility == 0 && !e.Archives()
		hasText := e.Content+e.Removed != ""
		return isSetting && hasText && e.User == d.Subject && e.Detail.Key == d.Key
	}
	is := isLiveMessage(e, f)
	if by == Expire || d.Subject != "" {
		is = is || (e.Kind == Join || e.Kind == Leave) && e.Type+e.Content+e.Removed != ""
	}
	if d.Subject == "" {
		return is
	}
	return e.Shows(d.Subject) || is && (e.User == d.Subject || e.Detail != nil && e.Detail.Subject == d.Subject || e.Detail.origin() == d.Subject)
}

// Shows reports whether e is an inbox event with the preview text of a message that user wrote,
// including one that another user forwarded.
func (e *Event) Shows(user string) bool {
	if e.Detail == nil || e.Detail.Conversation == nil {
		return false
	}
	last := &e.Detail.Conversation.Last
	return (last.User == user || last.Origin == user && user != "") && (last.Text != "" || last.Preview != "")
}

// Before returns the seq of a room's last event at or before ts (Unix milliseconds). The result is
// at least State.Cut.
func Before(r Reader, decode func([]byte) (Event, error), id ID, ts int64) uint64 {
	s, _ := Load(r, id)
	n := sort.Search(int(s.Head-s.Cut), func(i int) bool {
		e, _ := loadEvent(r, decode, id, s.Cut+1+uint64(i))
		return e.TS > ts
	})
	return s.Cut + uint64(n)
}

// Keeping is a retention policy. Messages older than Since (Unix milliseconds) expire, and so do
// all but the newest Messages; thread replies and imported history do not count toward that number.
// A zero field sets no limit.
type Keeping struct {
	Since    int64
	Messages uint64
}

// Expirable returns the seq up to which a room's events should expire under a retention policy, or
// State.Cut if none should. Expire events alone never cause another expiry.
func Expirable(r Reader, decode func([]byte) (Event, error), i Info, keep Keeping) uint64 {
	s := i.State
	messages := s.Head - s.Uncounted
	if messages <= keep.Messages {
		keep.Messages = 0
	}
	if s.Head == s.Cut || keep == (Keeping{}) {
		return s.Cut
	}
	kept := func(n int) bool { // n indexes the retained events
		e, _ := loadEvent(r, decode, i.ID, s.Cut+1+uint64(n))
		return e.TS >= keep.Since && (keep.Messages == 0 || e.Seq-e.Uncounted+keep.Messages > messages)
	}
	if kept(0) { // the common case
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

// Holds reports whether a room is under a legal hold; see [SettingHold].
func Holds(r Reader, id ID) bool { return Has(r, id, SettingHold) }

// Held returns the first room of an app in this group that is under a legal hold, as a list of at
// most one element.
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

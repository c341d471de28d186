package room

import "encoding/binary"

// The tables for what becomes of messages, added to those of a store. A key goes on after the
// room with the seq of the message, big-endian, unless it says otherwise.
const (
	tableFold     = 'f' // nothing else
	tableReaction = 'k' // user 0x00 reaction; no value
	tableThread   = 'h' // the seq of a message in its thread; no value
	tablePin      = 'i' // no value
	tableSetting  = 'o' // instead of a seq the name: the seq by which it came
)

// there reports whether an event is a message that was not taken back.
func there(e *Event, f *Fold) bool { return (e.Kind.speaks() || e.Kind == Later) && f.Recalled == 0 }

// change has the messages that an event is about follow it. The event may come: see State.act.
func (m *Machine) change(s Store, id ID, e *Event) {
	d := e.Detail
	if due := e.due(); due > 0 {
		s.Set(appendLaterKey(due, id, e.Seq), nil)
	}
	indexStream(s, id, e)
	switch {
	case e.Kind == Set:
		m.setting(s, id, e)
	case e.Kind == Describe:
		m.replace(s, id, appendMemberMetadataKey(id, d.Subject), e)
	case e.Kind == Later:
		s.Set(appendSeqKey(nil, tableNewest, id, e.Seq), nil)
	case e.Kind == Recall, e.Kind == Expire:
		for seq := d.Target; seq <= max(d.Target, min(d.Upto, e.Seq-1)); seq++ {
			m.recall(s, id, seq, e)
		}
		if d.Subject != "" { // somebody is erased
			m.litter(s)
		}
	case d.Thread != 0:
		s.Set(binary.BigEndian.AppendUint64(appendSeqKey(nil, tableThread, id, d.Thread), e.Seq), nil)
		m.refold(s, id, d.Thread, func(f *Fold) { f.reply(e) })
	case d.Target != 0:
		m.refold(s, id, d.Target, func(f *Fold) { m.amend(s, id, e, f) })
	}
}

// refold changes the fold of a message.
func (m *Machine) refold(s Store, id ID, seq uint64, change func(*Fold)) {
	f := loadFold(s, id, seq)
	change(&f)
	s.Set(appendSeqKey(nil, tableFold, id, seq), f.append(nil))
}

// amend does to a fold what an event says that is no recall.
func (m *Machine) amend(s Store, id ID, e *Event, f *Fold) {
	d := e.Detail
	switch e.Kind {
	case Edit:
		f.Versions++
		if f.Edits = append(f.Edits, e.Seq); len(f.Edits) > EditsKept {
			m.strip(s, id, f.Edits[0])
			f.Edits = f.Edits[1:]
		}
	case React:
		key := appendReactionKey(id, d.Target, e.User, d.Key)
		if _, did := s.Get(key); e.Removed != "" || did != d.Undo {
			return // where the room is made anew: this one was erased, or one before it
		}
		f.react(d.Key, d.Undo)
		if d.Undo {
			s.Delete(key)
		} else {
			s.Set(key, nil)
		}
	case Pin:
		key := appendSeqKey(nil, tablePin, id, d.Target)
		if f.Pinned = e.Seq; d.Undo {
			f.Pinned = 0
			s.Delete(key)
		} else {
			s.Set(key, nil)
		}
	}
}

// recall takes a message back, if there is one: its texts go, those of its edits too. What
// stands in its thread stays.
func (m *Machine) recall(s Store, id ID, seq uint64, by *Event) {
	e, ok := m.read(s, id, seq)
	f := loadFold(s, id, seq)
	if !ok || !by.Detail.takes(by.Kind, &e, &f) {
		return
	}
	if by.Detail.Subject != "" && e.Shows(by.Detail.Subject) {
		e.hide(id)
		m.write(s, id, &e)
		return
	}
	if e.Kind == React {
		m.unreact(s, id, &e)
	}
	if !there(&e, &f) { // who said it when they came, say
		m.strip(s, id, seq)
		return
	}
	for _, edit := range f.Edits {
		m.strip(s, id, edit)
	}
	m.strip(s, id, seq)
	if e.Detail.stream() != nil {
		unindexStream(s, id, seq)
	}
	if due := e.due(); due > 0 {
		s.Delete(appendLaterKey(due, id, seq))
	}
	if e.Kind == Later {
		s.Delete(appendSeqKey(nil, tableNewest, id, seq))
	}
	if f.Pinned != 0 {
		s.Delete(appendSeqKey(nil, tablePin, id, seq))
	}
	f = Fold{Recalled: by.Seq, Edits: f.Edits, Versions: f.Versions, Replies: f.Replies, LastReply: f.LastReply, Repliers: f.Repliers}
	s.Set(appendSeqKey(nil, tableFold, id, seq), f.append(nil))
	if e.Kind != Later && e.Detail != nil && e.Detail.Thread != 0 {
		m.refold(s, id, e.Detail.Thread, func(f *Fold) { f.Replies-- })
	}
}

// strip removes from a stored event what its user has said.
func (m *Machine) strip(s Store, id ID, seq uint64) {
	if e, ok := m.read(s, id, seq); ok {
		e.strip(id)
		m.write(s, id, &e)
	}
}

func (m *Machine) setting(s Store, id ID, e *Event) {
	key := append(appendKey(nil, tableSetting, id), e.Detail.Key...)
	if e.Content+e.Removed == "" {
		s.Delete(key)
		return
	}
	s.Set(key, binary.BigEndian.AppendUint64(nil, e.Seq))
}

// read reads an event of a room.
func (m *Machine) read(r Reader, id ID, seq uint64) (Event, bool) {
	return loadEvent(r, m.cfg.Decode, id, seq)
}

// write puts an event of which something was removed in the place of what it was.
func (m *Machine) write(s Store, id ID, e *Event) {
	s.Set(appendEventKey(nil, id, e.Seq), append([]byte{eventVersion}, m.cfg.Encode(e)...))
}

func loadEvent(r Reader, decode func([]byte) (Event, error), id ID, seq uint64) (Event, bool) {
	v, ok := r.Get(appendEventKey(nil, id, seq))
	if !ok {
		return Event{}, false
	}
	if refusal := checkFormat("event", v, eventVersion, 0); refusal != nil {
		panic(refusal)
	}
	return must(decode(v[1:])), true
}

func loadFold(r Reader, id ID, seq uint64) Fold {
	v, ok := r.Get(appendSeqKey(nil, tableFold, id, seq))
	if !ok {
		return Fold{}
	}
	return must(decodeFold(v))
}

func appendSeqKey(dst []byte, table byte, id ID, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(appendKey(dst, table, id), seq)
}

func appendReactionKey(id ID, seq uint64, user, reaction string) []byte {
	key := append(appendSeqKey(nil, tableReaction, id, seq), user...)
	return append(append(key, 0), reaction...)
}

// Said implements Facts.
func (f *facts) Said(seq uint64) (Event, Fold) {
	e, _ := f.m.read(f.s, f.room.id, seq)
	return e, loadFold(f.s, f.room.id, seq)
}

// Reacted implements Facts.
func (f *facts) Reacted(seq uint64, user, reaction string) bool {
	_, ok := f.s.Get(appendReactionKey(f.room.id, seq, user, reaction))
	return ok
}

// Setting implements Facts.
func (f *facts) Setting(name string) bool {
	return Has(f.s, f.room.id, name)
}

package room

import "encoding/binary"

// The tables derived from events. After the room, a key has the message's big-endian seq and the
// suffix given here.
const (
	tableFold     = 'f' // no suffix; the value is a Fold
	tableReaction = 'k' // user 0x00 reaction; no value
	tableThread   = 'h' // the seq of a reply in the thread; no value
	tablePin      = 'i' // no value
	tableSetting  = 'o' // a name in place of the seq; the value is the seq of its Set event
)

// isLiveMessage reports whether e is a message or scheduled message that has not been deleted.
func isLiveMessage(e *Event, f *Fold) bool {
	return (e.Kind.isMessage() || e.Kind == Later) && f.Recalled == 0
}

// updateIndexes updates the folds and indexes that e affects. State.applyRules has accepted e.
func (m *Machine) updateIndexes(s Store, id ID, e *Event) {
	d := e.Detail
	if due := e.due(); due > 0 {
		s.Set(appendDueKey(due, id, e.Seq), nil)
	}
	indexStream(s, id, e)
	indexCall(s, id, e)
	switch {
	case e.Kind == FollowThread, e.Kind == Commit: // see indexFollowers and indexMLS
	case e.Kind == Set:
		m.indexSetting(s, id, e)
	case e.Kind == Describe:
		m.replace(s, id, appendMemberMetadataKey(id, d.Subject), e)
	case e.Kind == Later:
		s.Set(appendSeqKey(nil, tableNewest, id, e.Seq), nil)
	case e.Kind == Recall, e.Kind == Expire:
		for seq := d.Target; seq <= max(d.Target, min(d.Upto, e.Seq-1)); seq++ {
			m.recall(s, id, seq, e)
		}
		if d.Subject != "" { // a user erasure
			m.markForPurge(s)
		}
	case d.Thread != 0:
		s.Set(binary.BigEndian.AppendUint64(appendSeqKey(nil, tableThread, id, d.Thread), e.Seq), nil)
		m.updateFold(s, id, d.Thread, func(f *Fold) { f.reply(e) })
	case d.Target != 0:
		m.updateFold(s, id, d.Target, func(f *Fold) { m.amend(s, id, e, f) })
	}
}

// updateFold loads, changes and stores the fold of a message.
func (m *Machine) updateFold(s Store, id ID, seq uint64, change func(*Fold)) {
	f := loadFold(s, id, seq)
	change(&f)
	s.Set(appendSeqKey(nil, tableFold, id, seq), f.append(nil))
}

// amend applies an Edit, React or Pin to a fold.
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
			return // during replay: this reaction or an earlier one was erased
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

// recall deletes the text of event seq and of its edits, if the Recall or Expire event by covers
// it. Replies in its thread remain.
func (m *Machine) recall(s Store, id ID, seq uint64, by *Event) {
	e, ok := m.read(s, id, seq)
	f := loadFold(s, id, seq)
	if !ok || !by.Detail.deletes(by.Kind, &e, &f) {
		return
	}
	if by.Detail.Subject != "" && e.Shows(by.Detail.Subject) {
		e.stripPreview(id)
		m.write(s, id, &e)
		return
	}
	if e.Detail.Merged() {
		e.unlist(by.Detail.Subject)
		m.write(s, id, &e)
		return
	}
	if e.Kind == React {
		m.unreact(s, id, &e)
	}
	if !isLiveMessage(&e, &f) { // not a message; for example, a Join with text
		m.strip(s, id, seq)
		return
	}
	for _, edit := range f.Edits {
		m.strip(s, id, edit)
	}
	m.strip(s, id, seq)
	if e.Detail.CallState(e.Kind) != "" {
		unindexCall(s, id, seq)
	}
	if e.Detail.stream() != nil {
		unindexStream(s, id, seq)
	}
	if due := e.due(); due > 0 {
		s.Delete(appendDueKey(due, id, seq))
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
		m.updateFold(s, id, e.Detail.Thread, func(f *Fold) { f.Replies-- })
		s.Delete(replyKey(id, e.Detail.Thread, seq))
	}
}

// strip removes the user's content from a stored event.
func (m *Machine) strip(s Store, id ID, seq uint64) {
	if e, ok := m.read(s, id, seq); ok {
		e.strip(id)
		m.write(s, id, &e)
	}
}

func (m *Machine) indexSetting(s Store, id ID, e *Event) {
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

// write overwrites a stored event after content was removed from it.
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

package room

import (
	"encoding/binary"
	"reflect"
)

// An inbox is a room that holds a user's conversation list. Each event about a conversation has its
// complete state, and the previous one is stripped. Clients therefore subscribe to an inbox like
// any other room, and its history is the list.

// The tables of inboxes.
const (
	tableConversation = 'v' // room ID: the seq of the latest event about that room
	tableNewest       = 'w' // big-endian seq of an active conversation or a scheduled message; see Conversation.unread
	tableDeviceSlot   = 'y' // device slot: the seq of its last Enter; empty name: the seq of the last Seen
)

// inboxCommand returns the command that an inbox stores for c, or nil and the outcome if it stores none.
func (s *State) inboxCommand(c *Command, now int64, f Facts) (*Command, Outcome) {
	if s.Access == 0 && c.Kind == News && c.Detail.Conversation.Over() { // a departure must not recreate an erased inbox
		return nil, Outcome{Ack: Ack{Duplicate: true}}
	}
	if c.Kind == Mark && c.Salt == "" && c.Detail.Key == MarkNotify { // replicas below feature level 3 may apply c too
		return nil, Outcome{Refusal: refuse(CodeBadRequest, "notification levels need feature level 3")}
	}
	if c.Kind.isThreadState() {
		return s.mergeThread(c, now, f)
	}
	var needless bool
	var known uint64
	var refusal *Refusal
	if c.Kind == Record {
		needless, refusal = c.checkRecord(f)
	} else {
		c, known, refusal = c.mergeInboxState(f, now, s.Head+1)
	}
	switch {
	case refusal != nil:
		return nil, Outcome{Refusal: refusal}
	case needless || known > 0:
		return nil, Outcome{Ack: Ack{Seq: known, Epoch: s.Epoch, TS: s.TS, Duplicate: true}}
	}
	return c, Outcome{}
}

// mergeInboxState returns c merged with the inbox's current state. If c changes nothing, known is
// the seq of the event with that state. ts is the log's time, and next the inbox's next seq.
func (c *Command) mergeInboxState(f Facts, ts int64, next uint64) (merged *Command, known uint64, r *Refusal) {
	if c.Kind == Seen {
		return c.mergeSeen(f)
	}
	if c.Kind == Enter {
		switch is, seq := f.Place(c.Detail.Key); {
		case is.Subject == c.Detail.Subject:
			return nil, seq, nil
		case c.Detail.Undo && seq > 0:
			return nil, 0, refuse(CodeConflict, "another session has replaced this one")
		}
		return c, 0, nil
	}
	n := withoutBlocked(c.Detail.Conversation, f)
	was, seq := f.Conversation(n.Room)
	was.Room = n.Room
	n = withoutUnwanted(n, &was, f)
	is := was.merge(n)
	if c.Kind == Mark {
		is, r = was.mark(c.Detail.Key, n)
		n = new(Conversation) // the other fields of a client's Mark do not count
	}
	is.storeReturn(&was, n)
	raised := is.updateAlerts(&was, n, ts, next)
	if is.Epoch == was.Epoch && is.Head == was.Head {
		is.Last, is.Title, is.Picture = was.Last, was.Title, was.Picture // they may have been re-encrypted or erased
	}
	if is.Hidden.Covers(is.Last.Seq) {
		is.Last = Glimpse{}
	}
	switch {
	case r != nil:
		return nil, 0, r
	case seq > 0 && reflect.DeepEqual(is, was):
		return nil, seq, nil
	}
	now, detail := *c, *c.Detail
	detail.Conversation, now.Detail = &is, &detail
	detail.ThreadCounts = threadCounts(f, c.ID, is.Room)
	if c.Kind == News && is.Epoch == was.Epoch && is.Last.Seq <= was.Head && len(after(is.Mentions, was.Head)) == 0 && !raised {
		detail.Silent = true // do not alert twice for the same messages
	}
	if c.Kind == News && len(n.Alerts) == 0 && len(c.Detail.Conversation.Alerts) > 0 {
		detail.Silent = true // all senders are blocked, or the notification level excludes the messages
	}
	return &now, 0, nil
}

// indexInboxState indexes an inbox event and strips the one that it replaces.
func (m *Machine) indexInboxState(s Store, id ID, e *Event) {
	if e.Detail == nil { // a replayed event that a later one replaces
		return
	}
	c := e.Detail.Conversation
	key := append(appendKey(nil, tableDeviceSlot, id), e.Detail.Key...)
	if c != nil {
		key = append(appendKey(nil, tableConversation, id), c.Room...)
	} else if e.Kind == Seen {
		key = appendKey(nil, tableDeviceSlot, id)
	}
	if v, ok := s.Get(key); ok {
		last := binary.BigEndian.Uint64(v)
		s.Delete(appendSeqKey(nil, tableNewest, id, last))
		s.Delete(appendSeqKey(nil, tablePin, id, last))
		m.strip(s, id, last)
	}
	s.Set(key, binary.BigEndian.AppendUint64(nil, e.Seq))
	if c != nil && c.Deleted {
		m.markForPurge(s)
	}
	if c != nil && !c.Over() {
		s.Set(appendSeqKey(nil, tableNewest, id, e.Seq), c.unread())
		if c.Pinned {
			s.Set(appendSeqKey(nil, tablePin, id, e.Seq), nil)
		}
	}
}

// unread encodes the unread count and the mute time for Badge, or returns nil if c does not count.
func (c *Conversation) unread() []byte {
	if c.Archived || c.Unreads() == 0 {
		return nil
	}
	return binary.AppendUvarint(binary.AppendUvarint(nil, c.Unreads()), c.Muted)
}

// ConversationOf returns an inbox's entry for a room, and the seq of the inbox event that holds it.
// The seq is 0 if there is no entry.
func ConversationOf(r Reader, decode func([]byte) (Event, error), inbox ID, room string) (Conversation, uint64) {
	v, ok := r.Get(append(appendKey(nil, tableConversation, inbox), room...))
	if !ok {
		return Conversation{}, 0
	}
	seq := binary.BigEndian.Uint64(v)
	e, _ := loadEvent(r, decode, inbox, seq)
	if e.Detail == nil || e.Detail.Conversation == nil {
		return Conversation{}, 0
	}
	return *e.Detail.Conversation, seq
}

// Badge returns the total number of unread messages in an inbox's conversations, except those that
// are archived, or muted at now (Unix milliseconds).
func Badge(r Reader, inbox ID, now int64) (unread uint64) {
	prefix := appendKey(nil, tableNewest, inbox)
	r.Scan(prefix, prefixEnd(prefix), func(_, value []byte) bool {
		if len(value) > 0 {
			s := scanner{rest: value}
			if n := s.number(); int64(s.number()) <= now {
				unread += n
			}
		}
		return true
	})
	return unread
}

// Conversation implements Facts.
func (f *facts) Conversation(room string) (Conversation, uint64) {
	return ConversationOf(f.s, f.m.cfg.Decode, f.room.id, room)
}

// Place implements Facts.
func (f *facts) Place(device string) (Detail, uint64) {
	return loadDeviceSlot(f.s, f.m.cfg.Decode, f.room.id, device)
}

func loadDeviceSlot(r Reader, decode func([]byte) (Event, error), inbox ID, device string) (Detail, uint64) {
	v, ok := r.Get(append(appendKey(nil, tableDeviceSlot, inbox), device...))
	if !ok {
		return Detail{}, 0
	}
	seq := binary.BigEndian.Uint64(v)
	e, _ := loadEvent(r, decode, inbox, seq)
	if e.Detail == nil {
		return Detail{}, 0
	}
	return *e.Detail, seq
}

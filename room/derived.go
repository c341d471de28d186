package room

import (
	"cmp"
	"slices"
)

// From feature level 4, an ordinary message updates no inbox. An inbox entry is then a checkpoint,
// which a Summary brings up to date. This file has the rules for the updates that remain.

// changesEntries reports whether e, an event with the option Derived, requires inbox updates.
func (s *State) changesEntries(e *Event) bool {
	if !e.Kind.isMessage() {
		return s.updatesInboxes(e) || s.hasConversations() && e.Seq%ownMessagesInterval == 0
	}
	mentions := e.Detail != nil && e.Detail.hasMentions()
	return s.hasConversations() && (mentions || e.Seq%ownMessagesInterval == 0 || s.concernsAll(e))
}

// concernsAll reports whether e updates all inboxes of a small room: it may list a direct
// conversation, or outdate a text that they store.
func (s *State) concernsAll(e *Event) bool {
	switch {
	case s.Access == Direct && (e.Seq == 1 || s.Marked): // a block or an erasure can hide it until the next message
		return true
	case e.Kind == Set:
		return inInboxes(e.Detail.Key)
	}
	return e.Kind == Recall || e.Kind == Expire
}

// needsFanout reports whether the event e of c starts a backlog for inboxes.
func (s *State) needsFanout(c *Command, e *Event) bool {
	switch {
	case c.Options&Derived == 0:
		return s.updatesInboxes(e)
	case c.Options&Alerting != 0 && s.hasConversations() && e.alerts() && !e.Detail.onlyInThread():
		return true
	}
	return s.changesEntries(e)
}

// alerts reports whether e is a message that can alert users.
func (e *Event) alerts() bool {
	d := cmp.Or(e.Detail, &Detail{})
	cancelled := d.Stream != nil && d.Stream.State == StreamCancelled
	return e.Kind.isMessage() && !d.Silent && !d.Imported() && !d.Stream.IsOpen() && !cancelled
}

// maxAlertDelay is how long an alert may be on its way to an inbox, in milliseconds.
const maxAlertDelay = 3600_000

// CatchUp returns the commands that bring c, a user's inbox entry, up to the room's last event.
// Messages before old, in Unix milliseconds, raise no alert unless their alerts are still on their way.
func CatchUp(r Reader, decode func([]byte) (Event, error), id ID, user string, c *Conversation, old int64) (updates []Command) {
	t, ok := newFanout(r, decode, id)
	s := &t.state
	if !ok || !s.hasConversations() || s.Deleted || c.Role < Member || c.Epoch > t.epoch || c.Head >= s.Head {
		return nil
	}
	from, changed := max(c.Head, s.Head-min(s.Head, fanoutEvents)), false
	if backlog, ok := OwedOf(r, Inboxes, id); ok { // the inbox will ignore these updates, so they are included
		from = max(c.Head, min(from, backlog.After), s.Head-min(s.Head, maxRecount))
		first, _ := loadEvent(r, decode, id, backlog.After+1)
		old = min(old, max(first.TS, old-maxAlertDelay))
	}
	t.each(from, s.Head, func(e *Event) bool {
		changed = e.Kind.isMessage() || e.Kind == Edit || s.concernsAll(e)
		return !changed
	})
	how := Telling{Old: old, Extended: true, Invitations: true, KeepEarlier: true, Derived: true}
	for changed = changed || from > c.Head; changed && from < s.Head; {
		how.After, how.Late = from, map[string]uint64{user: from}
		if c.Kept {
			how.Alerted = how.Late
		}
		var more []Command
		more, from, _ = Tell(r, decode, id, how)
		updates = append(updates, more...)
	}
	return slices.DeleteFunc(updates, func(c Command) bool { return c.Kind == ThreadUpdate && c.Detail.ThreadState.Root == 0 })
}

// ownMessagesSince returns the seq after which the recipients' inboxes may lack own messages.
func (t *fanout) ownMessagesSince(known map[string]uint64) uint64 {
	since := t.after
	for user := range t.to {
		since = min(since, max(known[user], t.after-t.after%ownMessagesInterval))
	}
	return since
}

// Entries returns the encoded events after a seq that hold an inbox's conversations and scheduled
// messages, oldest first. It stops, and sets more, once they exceed maxBytes.
func Entries(r Reader, inbox ID, after uint64, maxBytes int) (events [][]byte, more bool) {
	var seqs []uint64
	r.Scan(appendSeqKey(nil, tableNewest, inbox, after+1), prefixEnd(appendKey(nil, tableNewest, inbox)), func(key, _ []byte) bool {
		seqs = append(seqs, seqOfKey(key))
		return len(seqs) <= maxBytes/minEntryBytes
	})
	for len(seqs) > 0 && !more {
		run := 1 // a scan is cheaper than lookups while the entries are close together
		for run < len(seqs) && seqs[run]-seqs[run-1] <= maxEntryGap {
			run++
		}
		wanted := seqs[:run]
		r.Scan(appendEventKey(nil, inbox, wanted[0]), appendEventKey(nil, inbox, wanted[run-1]+1), func(key, value []byte) bool {
			if seqOfKey(key) == wanted[0] {
				if refusal := checkFormat("event", value, eventVersion, 0); refusal != nil {
					panic(refusal)
				}
				maxBytes -= max(len(value), minEntryBytes)
				if more = maxBytes < 0 && len(events) > 0; !more {
					events, wanted = append(events, slices.Clone(value[1:])), wanted[1:]
				}
			}
			return !more
		})
		seqs = seqs[run:]
	}
	return events, more
}

// For Entries: the least that an event counts, and the most replaced events that one scan passes in a row.
const minEntryBytes, maxEntryGap = 64, 32

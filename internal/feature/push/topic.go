package push

import (
	"slices"
	"strconv"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// topicKey names what one notification is about: a conversation or, if thread is not 0, a thread in it.
type topicKey struct {
	room   string
	thread uint64
}

func (k topicKey) name() string {
	if k.thread == 0 {
		return k.room
	}
	return k.room + "\n" + strconv.FormatUint(k.thread, 10) // no room ID has a control character
}

// display is what a user's devices have of a topic.
type display byte

const (
	displayUnknown display = iota // an earlier leader may have sent a notification about any message
	displayBlank                  // there is nothing to clear
	displayShown                  // they may show one of its alerts, or count it in their badge
)

// A topic joins the alerts that an inbox stores with those that the room has handed over. Alerts are
// identified by their message, so one that arrives both ways notifies once.
type topic struct {
	topicKey
	entry  room.Conversation // as stored, without the message's text
	alerts []uint64          // devices should show the last; the slice is never modified

	epoch    uint64
	head     uint64   // notices are applied up to this event
	since    uint64   // the notices up to this event went to an earlier leader, or are forgotten
	deleted  []uint64 // the newest deleted messages, which the entry may still list
	deletion uint64   // the event that has deleted the last of them
	mentions []uint64 // the newest mentions of everyone that the entry does not store
	// call is a ringing call, or one that was missed in the last notice with messages.
	call peerop.NoticeMessage

	display display
	// sent is the message in the last notification, or 0. Quiet hours keep newer alerts from replacing it.
	sent uint64
	rung bool // the last notification was a ring, and is not yet cleared

	rest    rest
	askedAt time.Time // when the user's sessions were last looked up for it
}

// topicOf returns the topic of an entry whose room has at least the given epoch.
func (st *inboxState) topicOf(key topicKey, entry *room.Conversation, epoch uint64) (t *topic, isNew bool) {
	if t = st.topics[key]; t != nil && t.epoch >= epoch { // a new epoch reuses seqs
		return t, false
	}
	t = &topic{topicKey: key, epoch: epoch}
	t.merge(entry, nil)
	st.topics[key] = t
	if old := st.changes[key]; old != nil { // devices still lack it
		delete(st.changes, key)
		st.begin(t, old.removal, old.ts, time.UnixMilli(old.ts).Add(time.Since(old.at))).inboxEvent = old.inboxEvent
	}
	return t, true
}

// merge updates the alerts from a stored entry and more messages, and returns the previous last alert.
func (t *topic) merge(entry *room.Conversation, more []uint64) (was uint64) {
	was, all := lastOf(t.alerts), slices.Concat(t.alerts, more)
	if entry.Epoch == t.epoch {
		all = append(all, entry.Alerts...)
	}
	var stored []uint64
	if t.entry.Epoch == t.epoch { // a new epoch drops the entry's alerts, but does not withdraw them
		stored = t.entry.Alerts
	}
	t.entry = *entry
	t.entry.Last, t.entry.Picture = room.Glimpse{Seq: entry.Last.Seq, User: entry.Last.User}, ""
	t.alerts = newest(slices.DeleteFunc(all, func(seq uint64) bool {
		withdrawn := slices.Contains(stored, seq) && !listed(entry.Alerts, seq)
		return withdrawn || !t.unread(seq)
	}))
	return was
}

func (t *topic) unread(seq uint64) bool {
	deleted := slices.Contains(t.deleted, seq) || slices.Contains(t.entry.Own, seq)
	return !deleted && seq > t.entry.Read && !t.entry.Over()
}

// lists reports whether a message is still among the alerts.
func (t *topic) lists(seq uint64) bool { return t.unread(seq) && listed(t.alerts, seq) }

// resolve ends an unknown display, because the next notification replaces any other. maybeShown
// reports that an earlier leader had reason to send one.
func (t *topic) resolve(maybeShown bool) {
	if t.display != displayUnknown {
		return
	}
	t.display = displayBlank
	if maybeShown {
		t.display = displayShown
	}
}

// counted reports whether the devices' badges probably include the topic.
func (t *topic) counted() bool {
	return t.display == displayShown || t.display == displayUnknown && len(t.alerts) > 0
}

// listed reports whether alerts has a message, or has dropped it for newer ones.
func listed(alerts []uint64, seq uint64) bool {
	return slices.Contains(alerts, seq) || len(alerts) == room.MaxAlerts && seq < alerts[0]
}

// newest sorts seqs, and returns a copy of the room.MaxAlerts highest.
func newest(seqs []uint64) []uint64 {
	slices.Sort(seqs)
	seqs = slices.Compact(seqs)
	return slices.Clone(seqs[max(0, len(seqs)-room.MaxAlerts):])
}

func lastOf(seqs []uint64) uint64 {
	if len(seqs) == 0 {
		return 0
	}
	return seqs[len(seqs)-1]
}

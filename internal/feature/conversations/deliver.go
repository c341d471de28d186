package conversations

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxKnown limits the versions of wire.ListOptions that count.
	maxKnown = 5000
	// maxOlderEntries limits the entries beyond the first page with which a live list starts.
	maxOlderEntries = 1000
	// maxUpdateBytes is the size at which a frame takes no further entries.
	maxUpdateBytes = 24 << 10
	// slowClientDelay follows an update for which the client's connection had no room.
	slowClientDelay = 250 * time.Millisecond
)

// change is the current state of a watched conversation.
type change struct {
	*item
	event *wire.Event
	over  bool
	alert uint64 // the newest unread message that alerts the user
}

func (c change) version() uint64 { return c.event.Detail.Conversation.Version }

// needsAttention reports whether a client needs an entry however old it is.
func (c change) needsAttention() bool {
	entry := c.event.Detail.Conversation
	hasUnread := entry.UnreadMessages > 0 || entry.UnreadThreads > 0 || len(entry.Mentions) > 0
	return hasUnread || entry.Unread || entry.Pinned
}

// deliver sends a client the derived entries that differ from what it has.
func (s *Service) deliver(ctx context.Context, w *list, items []*item) {
	changes := make([]change, len(items))
	for i, it := range items {
		c := s.conversation(ctx, it)
		changes[i] = change{it, it.event(c), c.Over(), s.lastAlert(it, c)}
	}
	slices.SortFunc(changes, func(a, b change) int { return cmp.Compare(a.event.TsMs, b.event.TsMs) })
	if w.loaded && !w.started {
		w.start(changes)
		s.dropCheapSummaries(items)
		pack(items)
	}
	if len(w.removed) > 0 && w.send(&wire.ListUpdate{Removed: w.removed}) {
		w.removed = nil
	}
	for sent := len(w.removed) == 0; len(changes) > 0; {
		update, n := nextUpdate(changes)
		sent = sent && (len(update.Events) == 0 || w.send(update))
		for _, c := range changes[:n] {
			s.delivered(c, sent)
		}
		changes = changes[n:]
	}
}

// start compares the complete list with the versions that the client has named. Of the entries that
// the client lacks, it gets the first page, and the older ones that need attention.
func (w *list) start(all []change) {
	known, listed := map[uint64]bool{}, map[uint64]bool{} // by version; by room bits
	w.known = w.known[:min(len(w.known), maxKnown)]
	for _, version := range w.known {
		known[version], listed[version>>stateBits] = true, false
	}
	older := 0
	for i, c := range slices.Backward(all) {
		_, has := listed[c.version()>>stateBits]
		listed[c.version()>>stateBits] = true
		onFirstPage := i >= len(all)-wire.PageEvents
		wanted := onFirstPage && !c.over
		if !onFirstPage && older < maxOlderEntries && c.needsAttention() {
			wanted = true
			older++
		}
		if known[c.version()] || !has && !wanted {
			c.watched.version = c.version()
		}
		isOld := !has && !onFirstPage
		if c.watched.version != 0 || len(w.known) == 0 || isOld {
			c.watched.alerted = c.alert
		}
	}
	w.removed = slices.DeleteFunc(w.known, func(version uint64) bool { return listed[version>>stateBits] })
	if w.known, w.started = nil, true; len(w.removed) == 0 {
		w.removed = nil
	}
}

// nextUpdate returns the frame for the first n changes.
func nextUpdate(changes []change) (update *wire.ListUpdate, n int) {
	update = new(wire.ListUpdate)
	for size := 0; n < len(changes) && size < maxUpdateBytes; n++ {
		c := changes[n]
		if c.event.Detail.Silent = c.alert <= c.watched.alerted; c.version() != c.watched.version {
			update.Events, size = append(update.Events, c.event), size+c.event.SizeVT()
		}
	}
	return update, n
}

func (s *Service) delivered(c change, sent bool) {
	if sent {
		c.watched.version = c.version()
		c.watched.alerted, c.watched.judged = max(c.alert, c.watched.alerted), max(c.result.Alert, c.watched.judged)
	}
	switch {
	case !sent:
		c.reached = true // so that it is retried during a cut too
		s.live.settle(c.item, true, slowClientDelay)
	case c.over && !c.stale():
		s.live.drop(c.item)
	case c.stale():
		s.live.settle(c.item, true, retryDelay)
	default:
		s.live.settle(c.item, false, 0)
	}
}

// lastAlert returns the newest unread message of a conversation that alerts its user, or 0.
func (s *Service) lastAlert(it *item, c *room.Conversation) uint64 {
	seq, now := it.result.Alert, s.cfg.Cluster.Now().UnixMilli()
	if c.Quiet(now) {
		return 0
	}
	p := notify.Preferences{User: it.User, Level: it.inbox.level, RoomLevel: it.result.Level}
	p.Blocks = it.inbox.blocks.Has
	isNew := seq == c.Last.Seq && seq > max(c.LastAlert(), it.watched.judged)
	if isNew && notify.Alerts(c, p, notify.Message{Seq: seq, Author: c.Last.User}, now) {
		return seq
	}
	return c.LastAlert()
}

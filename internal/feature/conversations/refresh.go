package conversations

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentInboxes limits the inboxes on other nodes that one batch reads at once.
	maxConcurrentInboxes = 32
	// A room writes to a subscribed inbox at most every minWriteInterval, and less often if its members
	// together could exceed writesPerSecond.
	minWriteInterval, writesPerSecond = time.Second, 30
)

// refresh derives the dirty entries of one app's lists, and delivers them.
func (s *Service) refresh(ctx context.Context, lists []*list) {
	s.refreshInboxes(ctx, lists)
	var all, written []*item
	byList, old := make([][]*item, len(lists)), s.alertCutoff(lists[0].inbox.id.App)
	for i, w := range lists {
		blocks := unpacked{}
		for _, e := range s.live.takeDirty(w) {
			it := newItem(&w.inbox, blocks.event(e))
			if it.watched = e; w.send == nil { // a larger room would cost a write for each of thousands
				it.CatchUp, it.Old, written = room.KeptMembers, old, append(written, it)
			}
			byList[i], all = append(byList[i], it), append(all, it)
		}
	}
	s.derive(ctx, all)
	for i, w := range lists {
		if w.send != nil {
			s.deliver(ctx, w, byList[i])
			s.live.finish(w)
		}
	}
	s.write(ctx, written)
	for _, it := range written {
		if s.live.settle(it, it.stale(), writePause(it)); it.result.Left {
			s.live.drop(it)
		}
	}
	for _, w := range lists {
		if w.send == nil {
			s.live.finish(w)
		}
	}
}

func writePause(it *item) time.Duration {
	switch {
	case it.stale(), it.result.Members > room.KeptMembers:
		return retryDelay
	case len(it.result.Updates) == 0:
		return 0
	}
	return max(minWriteInterval, time.Duration(it.result.Members)*time.Second/writesPerSecond)
}

// refreshInboxes watches and reads the inboxes that have changed.
func (s *Service) refreshInboxes(ctx context.Context, lists []*list) {
	changed := map[*item]*list{}
	for _, w := range lists {
		if events, dirty := s.live.takeInbox(w); dirty && !s.applyEvents(w, events) {
			it := newItem(&w.inbox, &wire.Event{Detail: &wire.Detail{Conversation: &wire.Conversation{Room: w.inbox.id.Room}}})
			it.watched, changed[it] = &w.self, w
		}
	}
	s.derive(ctx, slices.Collect(maps.Keys(changed)))
	var reads errgroup.Group
	reads.SetLimit(maxConcurrentInboxes)
	for it, w := range changed {
		if !it.remote {
			s.loadEntries(ctx, w, it)
			continue
		}
		reads.Go(func() error {
			s.loadEntries(ctx, w, it)
			return nil
		})
	}
	_ = reads.Wait() // they return no error
}

// loadEntries reads the changes of an inbox, whose item has the head that its watch starts from.
func (s *Service) loadEntries(ctx context.Context, w *list, inbox *item) {
	if inbox.stale() {
		s.live.settle(inbox, true, retryDelay)
		return
	}
	threads, blocks := w.inbox.threads, w.inbox.blocks.version
	page, restarted, err := s.readInbox(ctx, &w.inbox, false)
	if err != nil {
		s.live.settle(inbox, true, retryDelay)
		return
	}
	w.loaded = true
	s.live.store(w, page.Events, restarted, threads)
	if w.inbox.blocks.version != blocks {
		s.live.markAll(w)
	}
	behind := inbox.result.Entry != nil && inbox.result.Entry.Head > page.HeadSeq // another replica has answered
	s.live.settle(inbox, behind, 0)
}

// store puts inbox events into a list, and marks their entries. If complete is set, all other entries
// end. threads are the counts before the events.
func (l *liveLists) store(w *list, events []*wire.Event, complete bool, threads map[string]room.ThreadCounts) {
	key := func(name string) uint64 { return l.key(room.ID{App: w.inbox.id.App, Room: name}) }
	encoded := make(map[uint64]string, len(events))
	for _, e := range events {
		if c := e.Detail.Conversation; !isScheduled(e) && c.Room != w.inbox.id.Room {
			encoded[key(c.Room)] = string(wire.EncodeEvent(&wire.Event{Seq: e.Seq, Kind: e.Kind, TsMs: e.TsMs, Detail: &wire.Detail{Conversation: c}}))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.subscribers == 0 {
		return
	}
	if complete {
		l.keepOnly(w, encoded)
	}
	for key, stored := range encoded {
		e, known := w.entries[key]
		if !known {
			e = new(entry)
			l.link(w, key, e)
		}
		e.stored, e.packedAt = new(stored), 0
		if w.send != nil {
			e.notBefore = 0
		}
		l.mark(e)
	}
	for _, counts := range [...]map[string]room.ThreadCounts{threads, w.inbox.threads} {
		for name := range counts {
			if e := w.entries[key(name)]; e != nil && threads[name] != w.inbox.threads[name] {
				l.mark(e)
			}
		}
	}
}

// markAll marks every conversation of a list.
func (l *liveLists) markAll(w *list) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range w.entries {
		if e != &w.self {
			l.mark(e)
		}
	}
}

// keepOnly removes a list's other entries. l.mu is held.
func (l *liveLists) keepOnly(w *list, kept map[uint64]string) {
	for key, e := range w.entries {
		if _, ok := kept[key]; !ok && e != &w.self {
			if l.unlink(key, e); e.version != 0 {
				w.removed = append(w.removed, e.version)
			}
		}
	}
}

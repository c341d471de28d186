package inbox

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pendingUpdateDelay is how long a live list collects changes of pending messages.
	pendingUpdateDelay = 250 * time.Millisecond
	// maxPendingUpdateDelay replaces it while the inbox cannot be read.
	maxPendingUpdateDelay = time.Minute
	// maxEntryWaits is how many such delays a committed message gets to reach the inbox, before its
	// conversation leaves the list.
	maxEntryWaits = 12
)

// pendingLists holds the live lists of this node, by inbox.
type pendingLists struct {
	mu    sync.Mutex
	lists map[room.ID][]*pendingList
}

// pendingList adds pending direct messages to a live conversation list.
type pendingList struct {
	service *Service
	inbox   room.ID
	send    func(*wire.ListUpdate) bool

	mu      sync.Mutex // held during send, so that an entry never replaces a newer one
	rooms   map[string]*pendingRoom
	running bool
	stopped bool
}

// pendingRoom is a conversation that has pending messages, or still shows them at the client.
type pendingRoom struct {
	dirty bool
	waits int
}

// WatchList is relay.SessionConfig.WatchList.
func (s *Service) WatchList(ctx context.Context, inbox room.ID, f *wire.Follow) (bool, func(func(*wire.ListUpdate) bool) (func(), error)) {
	live, start := s.cfg.Lists.Watch(ctx, inbox, f)
	user, ok := ownerOf(inbox)
	if !live || start == nil || !ok {
		return live, start
	}
	return live, func(send func(*wire.ListUpdate) bool) (func(), error) {
		l := &pendingList{service: s, inbox: inbox, send: send}
		stop, err := start(l.forward)
		if err != nil {
			return nil, err
		}
		s.pendingLists.add(l)
		l.changed(s.cfg.Router.Pending().DirectRooms(inbox.App, user, maxPendingConversations)...)
		return func() { stop(); s.pendingLists.remove(l) }, nil
	}
}

func (all *pendingLists) add(l *pendingList) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.lists[l.inbox] = append(all.lists[l.inbox], l)
}

func (all *pendingLists) remove(l *pendingList) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.lists[l.inbox] = slices.DeleteFunc(all.lists[l.inbox], func(other *pendingList) bool { return other == l }); len(all.lists[l.inbox]) == 0 {
		delete(all.lists, l.inbox)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
}

// changed reports a change of a direct conversation's pending sends.
func (all *pendingLists) changed(id room.ID) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, user := range room.Parties(id.Room) {
		for _, l := range all.lists[inboxOf(id.App, user)] {
			l.changed(id.Room)
		}
	}
}

func (l *pendingList) changed(names ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		if l.rooms == nil {
			l.rooms = map[string]*pendingRoom{}
		}
		if l.rooms[name] == nil {
			l.rooms[name] = new(pendingRoom)
		}
		l.mark(l.rooms[name])
	}
}

// forward sends an update of the derived list. Entries with pending messages follow it again.
func (l *pendingList) forward(update *wire.ListUpdate) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, r := range l.rooms {
		if len(update.Removed) > 0 || slices.ContainsFunc(update.Events, func(e *wire.Event) bool { return e.Detail.Conversation.Room == name }) {
			l.mark(r)
		}
	}
	return l.send(update)
}

// mark schedules an update of a room. l.mu is held.
func (l *pendingList) mark(r *pendingRoom) {
	if r.dirty = true; !l.running && !l.stopped {
		l.running = true
		l.service.cfg.Tasks.Go(l.run)
	}
}

// run sends updates until no room needs one.
func (l *pendingList) run() {
	for ctx, failures := l.service.cfg.Tasks.Context(), 0; ctx.Err() == nil; {
		backoff.Sleep(ctx, backoff.Exponential(pendingUpdateDelay, maxPendingUpdateDelay, failures))
		l.mu.Lock()
		dirty := slices.DeleteFunc(slices.Collect(maps.Keys(l.rooms)), func(name string) bool { return !l.rooms[name].dirty })
		running := len(dirty) > 0 && !l.stopped
		l.running = running
		l.mu.Unlock()
		if !running {
			return
		}
		if !l.service.cfg.Router.RoomCutOff(l.inbox) { // otherwise the client polls
			failures++
			for _, name := range dirty {
				if l.update(ctx, name) == nil {
					failures = 0
				}
			}
		}
	}
}

// update sends the current entry of a room.
func (l *pendingList) update(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	l.mu.Lock()
	r := l.rooms[name]
	r.dirty = false
	l.mu.Unlock()

	s, id := l.service, room.ID{App: l.inbox.App, Room: name}
	user, _ := ownerOf(l.inbox)
	sum, pending := s.summarizePending(id, user)
	e, err := s.currentEntry(ctx, id, user)
	if c := e.Detail.Conversation; pending {
		s.addPending(e, sum)
	} else {
		c.Stale = s.cfg.Router.RoomCutOff(id)
		s.setVersion(c)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.dirty || l.stopped:
	case err == nil && e.Detail.Conversation.Role == wire.Role_ROLE_OUTSIDER && r.waits < maxEntryWaits:
		r.waits, r.dirty = r.waits+1, true
	case err != nil || !l.send(&wire.ListUpdate{Events: []*wire.Event{e}}):
		r.dirty = true
	case !pending:
		delete(l.rooms, name)
	}
	return err
}

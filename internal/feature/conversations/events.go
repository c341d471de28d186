package conversations

import (
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Read marks outnumber messages. A list therefore takes the new entries from the inbox's committed
// events, which a local replica or a feed reports, and does not read the inbox.

// maxQueuedEvents limits the events that wait for a list.
const maxQueuedEvents = 16

// inboxChanged reports an event that holds an entry. from is nil for a local replica.
func (l *liveLists) inboxChanged(from *source, inbox room.ID, event []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.lists[inbox] {
		events, complete := w.events, !w.self.dirty || w.events != nil
		watchedThere := !w.self.absent && w.self.source == from
		if l.mark(&w.self); complete && watchedThere && len(events) < maxQueuedEvents {
			w.events = append(events, event)
		}
	}
}

// takeInbox reports whether a list's inbox has changed, and returns the events if it has all of them.
func (l *liveLists) takeInbox(w *list) (events [][]byte, changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := &w.self; !e.dirty || e.list == nil || e.notBefore > time.Since(l.epoch) {
		return nil, false
	}
	events, w.events, w.self.dirty = w.events, nil, false
	w.dirty = slices.DeleteFunc(w.dirty, func(e *entry) bool { return e == &w.self })
	return events, true
}

// applyEvents updates a list from its inbox's next events. It returns false if the inbox must be read.
func (s *Service) applyEvents(w *list, encoded [][]byte) bool {
	if len(encoded) == 0 || !w.loaded {
		return false
	}
	decrypter, events := s.cfg.Keys.Decrypter(w.inbox.id), make([]*wire.Event, len(encoded))
	for i, b := range encoded {
		var err error
		events[i], err = decodeWith(decrypter, b)
		if err != nil || events[i].Seq != w.inbox.head+uint64(i)+1 || events[i].Detail.GetConversation().GetRole() < wire.Role_ROLE_INVITED {
			return false
		}
	}
	w.inbox.head += uint64(len(events))
	s.live.store(w, events, false, w.inbox.threads)
	return true
}

// decodeWith decrypts and decodes a stored event.
func decodeWith(decrypter *replica.Decrypter, stored []byte) (*wire.Event, error) {
	plain, err := decrypter.Encoded(stored)
	if err != nil {
		return nil, err
	}
	return wire.DecodeEvent(plain)
}

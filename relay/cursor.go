package relay

import "github.com/starling-im/starling/wire"

// A position is a subscriber's progress in a topic.
type position struct {
	after      uint64
	generation uint64 // of the topic, when the subscription began
	// floor is the first seq that may be read from the tail. Earlier events there may hold text
	// that was deleted before the subscription began, so they are read from history. Older
	// subscriptions keep using the tail.
	floor uint64
}

// A cursor is one subscription of a session. It has one owner at a time, and only the owner may
// change its position. The owner is its topic, while it waits for events; a pump job; its session's
// ready, behind or fetching field; or a retry timer.
type cursor struct {
	position
	session  *Session
	follow   uint64 // ID of the Follow frame
	first    uint64 // as in Entry; set under the session's lock before delivery starts, then constant
	checked  uint64 // the seq at which the right to signal was last checked; guarded by the session's lock
	known    uint64 // events up to this seq are checked for access changes, but not sent
	topic    *topic // nil until the subscription starts, then constant
	ended    bool   // unsubscribed; guarded by the session's lock
	signals  bool   // wants signals; likewise
	admitted bool   // the user has access to the room; likewise
	silenced bool   // the user is blocked or muted; likewise
	guarded  bool   // the room is access-controlled
	limited  bool   // see SessionConfig.Limited
	public   bool   // with limited: all users may read the room
	early    bool   // the room did not exist when the subscription began
	ahead    bool   // the cursor was in a room that did not exist, so it is checked once the room does
	denied   bool   // the user may not read the room, so no event is sent

	wantsCopies bool   // gets early copies; set under the topic's lock before delivery starts, then constant
	lastCopy    uint32 // the number of the last earlyFrame that was sent or skipped

	unwatch func() // stops the Pending and ListUpdate frames, or nil; guarded by the session's lock
	gone    bool   // must not wait in the topic again; guarded by the topic's lock

	// final is set in a cursor that only carries the error of an ended subscription: see
	// endAfterEvent.
	final *wire.Error
}

// advance returns the next events, at most chunkBytes or a single event, from history if that is
// not nil and otherwise from the tail. If more is true, the caller still owns the cursor and must
// advance it again. Otherwise the cursor waits for new events or for history.
func (c *cursor) advance(history *block) (got chunk, more bool, err error) {
	if history != nil {
		if err := c.topic.checkGeneration(c.generation); err != nil {
			return chunk{}, false, err
		}
		got = history.after(c.after, chunkBytes)
		c.after += uint64(got.events)
		if !history.has(c.after) {
			c.session.fetchNext(c)
		}
		return got, true, nil
	}
	got, waits, older, err := c.topic.read(c, chunkBytes)
	if older {
		c.session.fetch(c)
	}
	return got, !waits && !older, err
}

// fetch queues c for a history read. A session reads one room's history at a time, so it holds at
// most one unshared block.
func (s *Session) fetch(c *cursor) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behind = append(s.behind, c)
	if s.fetching == nil {
		s.startFetch()
	}
}

// fetchNext ends c's history read and starts that of the next queued cursor.
func (s *Session) fetchNext(c *cursor) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fetching == c {
		s.startFetch()
	}
}

// startFetch starts the history read of the first queued cursor. s.mu must be held.
func (s *Session) startFetch() {
	s.fetching = nil
	s.setFetched(nil)
	for len(s.behind) > 0 && s.subs != nil {
		c := s.behind[0]
		s.behind = s.behind[1:]
		if !c.ended {
			s.fetching = c
			s.fetchAgain()
			return
		}
	}
	s.behind = nil
}

// fetchAgain reads history for s.fetching in the background. s.mu must be held.
func (s *Session) fetchAgain() {
	c := s.fetching
	s.work.Go(func() { s.fetchFor(c) })
}

// setFetched replaces the session's history block and updates the hub's total. s.mu must be held.
func (s *Session) setFetched(b *block) {
	if s.fetched != nil {
		s.cfg.Hub.fetched.Add(-int64(s.fetched.bytes()))
	}
	if s.fetched = b; b != nil {
		s.cfg.Hub.fetched.Add(int64(b.bytes()))
	}
}

// evictFetched drops the history block if the peer is stalled and the node is over
// HubConfig.FetchedBytes, and reports whether it did. The block is read again when it can be sent.
// s.mu must be held.
func (s *Session) evictFetched() bool {
	much := s.writing == writeSending && s.cfg.Hub.fetched.Load() > s.cfg.Hub.cfg.FetchedBytes
	if much {
		s.setFetched(nil)
	}
	return much
}

// fetchFor reads history for c and queues c for writing.
func (s *Session) fetchFor(c *cursor) {
	b, err := c.topic.older.get(s.ctx, c.topic, c.after, c.generation)
	if b != nil {
		s.mu.Lock()
		if s.fetching == c { // else it has ended meanwhile
			s.setFetched(b)
			s.evicted = !s.evicted && s.evictFetched() // not twice in a row, or busy rooms could starve this one
		}
		s.mu.Unlock()
		s.enqueue(c)
		return
	}
	s.fetchNext(c)
	switch {
	case err != nil:
		s.fail(c, err)
	case !c.topic.await(c):
		s.enqueue(c)
	}
}

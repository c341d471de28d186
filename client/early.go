package client

import (
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// WithEarly makes a subscription call each whenever its list of early copies changes. An early copy is a
// message that the room's leader has checked and not yet committed, so it has no Seq. It leaves the list
// when the subscription receives the event with the same User and ID, when its commit fails, or after
// 15 seconds. Only some messages get a copy, and after a failure a copy may never be committed. The
// subscription's events are the same with and without this option.
//
// each must not block, and is never called concurrently. After Close, disregard the list and any further call.
func WithEarly(each func([]Event)) FollowOption {
	return func(f *Follow) { f.copies.each = each }
}

const (
	// maxEarlyCopies limits the early copies that a Follow lists. The oldest go first.
	maxEarlyCopies = 1000
	// earlyCopyLifetime ends a copy whose outcome never arrives.
	earlyCopyLifetime = 15 * time.Second
	// recentCommits is how many events a Follow remembers, to ignore a copy that its event has overtaken.
	// Over QUIC, the two travel on different streams.
	recentCommits = 256
)

// earlyCopies is a Follow's list of early copies. It outlasts a reconnection, because the commit
// then arrives from another node.
type earlyCopies struct {
	each    func([]Event) // nil = not wanted
	calling sync.Mutex    // held while each runs; taken before Follow.mu

	// Guarded by Follow.mu.
	list      []earlyCopy
	changed   bool // since each was last called
	committed []sendKey
	expiry    *time.Timer // for the oldest copy, or nil
}

type earlyCopy struct {
	event   Event
	expires time.Time
}

// sendKey identifies a send in a room.
type sendKey struct{ user, id string }

func (c earlyCopy) key() sendKey { return sendKey{c.event.User, c.event.ID} }

// receiveCopies applies a Pending frame about early copies.
func (s *subscription) receiveCopies(update *wire.Pending) {
	f := s.f
	defer f.reportCopies()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.copies.each == nil || f.sub != s {
		return
	}
	for _, e := range update.Events {
		f.copies.add(earlyCopy{eventOf(f.room, e), time.Now().Add(earlyCopyLifetime)})
	}
	for _, e := range update.Ended {
		f.copies.remove(sendKey{e.User, e.ClientMsgId})
	}
	f.scheduleExpiry()
}

// add appends a copy, in place of an earlier copy of the same send.
func (c *earlyCopies) add(added earlyCopy) {
	if slices.Contains(c.committed, added.key()) {
		return
	}
	c.remove(added.key())
	c.list = append(c.list, added)
	c.list = c.list[max(0, len(c.list)-maxEarlyCopies):]
	c.changed = true
}

func (c *earlyCopies) remove(key sendKey) {
	c.removeIf(func(listed earlyCopy) bool { return listed.key() == key })
}

func (c *earlyCopies) removeIf(gone func(earlyCopy) bool) {
	before := len(c.list)
	c.list = slices.DeleteFunc(c.list, gone)
	c.changed = c.changed || len(c.list) < before
}

// noteCommitted removes the copy of an encoded event.
func (c *earlyCopies) noteCommitted(event []byte) {
	if c.each == nil {
		return
	}
	e, err := wire.DecodeEvent(event)
	if err != nil {
		return // Next reports it
	}
	key := sendKey{e.User, e.ClientMsgId}
	c.remove(key)
	c.committed = append(c.committed, key)
	c.committed = c.committed[max(0, len(c.committed)-recentCommits):]
}

// scheduleExpiry starts the timer for the oldest copy, unless one is running. f.mu must be held.
func (f *Follow) scheduleExpiry() {
	c := &f.copies
	if c.expiry != nil || len(c.list) == 0 || f.err != nil {
		return
	}
	c.expiry = time.AfterFunc(time.Until(c.list[0].expires), func() {
		defer f.reportCopies()
		f.mu.Lock()
		defer f.mu.Unlock()
		now := time.Now()
		c.removeIf(func(listed earlyCopy) bool { return !listed.expires.After(now) })
		c.expiry = nil
		f.scheduleExpiry()
	})
}

// discard empties the list when the Follow ends.
func (c *earlyCopies) discard() {
	c.removeIf(func(earlyCopy) bool { return true })
	if c.expiry != nil {
		c.expiry.Stop()
	}
}

// reportCopies calls the app's function if the list has changed. f.mu must not be held, because that
// function may call the Follow.
func (f *Follow) reportCopies() {
	c := &f.copies
	if c.each == nil {
		return
	}
	c.calling.Lock()
	defer c.calling.Unlock()
	f.mu.Lock()
	if !c.changed {
		f.mu.Unlock()
		return
	}
	c.changed = false
	events := make([]Event, len(c.list))
	for i, listed := range c.list {
		events[i] = listed.event
	}
	f.mu.Unlock()
	c.each(events)
}

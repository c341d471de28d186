package relay

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An early copy shows a message before its commit. It waits in the topic, and is written in the stream
// of events, only to a cursor that is at the end of the tail. So a reader gets a copy only if it would
// get the room's next event, and never after the committed event, which removes the copy. A slow
// reader skips it.

const (
	// MaxEarlyReaders limits the subscriptions to one room on one node that get early copies. Beyond
	// it, none does: each copy costs a write per reader.
	MaxEarlyReaders = 200
	// maxEarlyFrames limits the copies and ends that wait in one topic, and maxEarlyAge how long they do.
	maxEarlyFrames = 128
	maxEarlyAge    = time.Second
)

// earlyFrames holds a topic's early copies and their ends. The topic's lock guards it.
type earlyFrames struct {
	readers int           // admitted cursors that want them
	frames  []earlyFrame  // oldest first
	last    atomic.Uint32 // the number of the newest frame; may be read without the lock
	expiry  *time.Timer   // nil while none is due
}

// An earlyFrame is a copy or the end of one.
type earlyFrame struct {
	number            uint32 // wraps around
	user, clientMsgID string
	isEnd             bool
	after             uint64 // the seq that a reader must have reached
	added             time.Time
	encoded           []byte // see wire.EncodePending
}

func newEarlyCopy(e *wire.Event, after uint64) earlyFrame {
	encoded := wire.EncodePending(&wire.Pending{Early: true, Events: []*wire.Event{e}})
	return earlyFrame{user: e.User, clientMsgID: e.ClientMsgId, after: after, encoded: encoded}
}

func newEarlyEnd(user, clientMsgID string) earlyFrame {
	ended := []*wire.Event{{User: user, ClientMsgId: clientMsgID}}
	encoded := wire.EncodePending(&wire.Pending{Early: true, Ended: ended})
	return earlyFrame{user: user, clientMsgID: clientMsgID, isEnd: true, encoded: encoded}
}

// HasEarlyReaders reports whether any subscription on this node wants early copies. It takes no lock.
func (h *Hub) HasEarlyReaders() bool { return h.earlyReaders.Load() > 0 }

// WantsEarly reports whether an early copy for a room would be sent to anyone.
func (h *Hub) WantsEarly(id room.ID) bool {
	t := h.topicOf(id)
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.takesCopies()
}

// AddEarly offers an early copy to a room's subscribers, and reports whether it did. The caller has
// checked the message against the room as of head, and must not let it commit before AddEarly returns.
func (h *Hub) AddEarly(id room.ID, head Head, e *wire.Event) bool {
	t := h.topicOf(id)
	if t == nil {
		return false
	}
	f := newEarlyCopy(e, head.Seq)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.epoch != head.Epoch || !t.takesCopies() {
		return false
	}
	t.addEarly(f)
	h.stats.earlyCopies.Add(1)
	return true
}

// EndEarly tells a room's subscribers that the commit of an early copy has failed.
func (h *Hub) EndEarly(id room.ID, user, clientMsgID string) {
	t := h.topicOf(id)
	if t == nil {
		return
	}
	f := newEarlyEnd(user, clientMsgID)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.early != nil && t.early.readers > 0 {
		t.early.forget(user, clientMsgID)
		t.addEarly(f)
	}
}

// RelayEarly passes on a frame that the room's upstream node has sent after the event with this seq.
func (h *Hub) RelayEarly(id room.ID, after uint64, p *wire.Pending) {
	t := h.topicOf(id)
	if t == nil {
		return
	}
	for _, e := range p.Events {
		f := newEarlyCopy(e, after)
		t.mu.Lock()
		if t.next == after+1 && t.takesCopies() { // otherwise another source may have brought the commit
			t.addEarly(f)
		}
		t.mu.Unlock()
	}
	for _, e := range p.Ended {
		h.EndEarly(id, e.User, e.ClientMsgId)
	}
}

// EarlyAsked reports whether any subscriber has asked for a room's early copies since its feed began. If
// none has, later is closed when one does.
func (h *Hub) EarlyAsked(id room.ID) (asked bool, later <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[id]
	if t == nil || t.earlyAsked {
		return t != nil, nil
	}
	if t.onEarlyAsked == nil {
		t.onEarlyAsked = make(chan struct{})
	}
	return false, t.onEarlyAsked
}

// noteEarlyAsked serves EarlyAsked. hub.mu must be held.
func (t *topic) noteEarlyAsked() {
	if !t.earlyAsked && t.onEarlyAsked != nil {
		close(t.onEarlyAsked)
	}
	t.earlyAsked = true
}

func (h *Hub) topicOf(id room.ID) *topic {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.topics[id]
}

// takesCopies implements Hub.WantsEarly. t.mu must be held.
func (t *topic) takesCopies() bool {
	if t.early == nil || t.early.readers == 0 || t.early.readers > MaxEarlyReaders {
		return false
	}
	shortOfCPU := t.hub.cfg.ShortOfCPU
	return shortOfCPU == nil || !shortOfCPU()
}

// addEarly appends a frame, and wakes only the cursors that want it. t.mu must be held.
func (t *topic) addEarly(f earlyFrame) {
	early := t.early
	if len(early.frames) == maxEarlyFrames {
		early.frames = slices.Delete(early.frames, 0, 1)
	}
	f.number, f.added = early.last.Add(1), time.Now()
	early.frames = append(early.frames, f)
	if early.expiry == nil {
		early.expiry = time.AfterFunc(maxEarlyAge, t.expireEarly)
	}
	var woken []*cursor
	for _, c := range t.waiting {
		if c.wantsCopies {
			woken = append(woken, c)
		}
	}
	if len(woken) > 0 {
		t.waiting = slices.DeleteFunc(t.waiting, func(c *cursor) bool { return c.wantsCopies })
		t.hub.pump.wake(t, woken)
	}
}

// expireEarly drops old frames, so that the text of a message that is never committed does not stay.
func (t *topic) expireEarly() {
	t.mu.Lock()
	defer t.mu.Unlock()
	early := t.early
	expired := func(f earlyFrame) bool { return time.Since(f.added) >= maxEarlyAge }
	early.frames = slices.DeleteFunc(early.frames, expired)
	if len(early.frames) == 0 {
		early.frames, early.expiry = nil, nil
		return
	}
	early.expiry.Reset(maxEarlyAge - time.Since(early.frames[0].added))
}

// settle drops the frames that a committed event has outdated. f may be nil.
func (f *earlyFrames) settle(kind wire.Kind, event []byte) {
	if f == nil || len(f.frames) == 0 {
		return
	}
	e, err := wire.DecodeEvent(event)
	// No copy is made behind an event such as a ban. So the leader has changed, and has lost the messages.
	if err != nil || room.Kind(kind).Reach() != room.ReachesOwnSends {
		f.dropCopies()
		return
	}
	f.forget(e.User, e.ClientMsgId)
}

// dropCopies drops all frames except the ends. f may be nil.
func (f *earlyFrames) dropCopies() {
	if f != nil {
		f.frames = slices.DeleteFunc(f.frames, func(x earlyFrame) bool { return !x.isEnd })
	}
}

// forget drops the frames about one send.
func (f *earlyFrames) forget(user, clientMsgID string) {
	isAbout := func(x earlyFrame) bool { return x.user == user && x.clientMsgID == clientMsgID }
	f.frames = slices.DeleteFunc(f.frames, isAbout)
}

// asksEarly reports whether f asks for early copies, and the peer may have them.
func (s *Session) asksEarly(f *wire.Follow) bool {
	if !f.Early || s.cfg.Peer.Node == "" {
		return f.Early
	}
	return s.cfg.RelaysEarly != nil && s.cfg.RelaysEarly()
}

// addEarlyReader makes an admitted cursor get the frames that are added from now on.
func (t *topic) addEarlyReader(c *cursor) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.gone {
		return
	}
	if t.early == nil {
		t.early = new(earlyFrames)
	}
	c.wantsCopies, c.lastCopy = true, t.early.last.Load()
	t.countEarlyReaders(1)
}

// countEarlyReaders adds n to the topic's and the hub's count. t.mu must be held.
func (t *topic) countEarlyReaders(n int) {
	t.early.readers += n
	t.hub.earlyReaders.Add(int64(n))
}

// appendEarly appends the frames that c has not got yet, if c has got every event. The caller has found
// that those events left the reader's access unchanged.
func (t *topic) appendEarly(out []byte, c *cursor) []byte {
	if t.early.last.Load() == c.lastCopy {
		return out
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	atEnd := c.generation == t.generation && c.after+1 == t.next && c.known <= c.after
	if !atEnd || c.gone {
		return out
	}
	for _, f := range t.early.frames {
		if wasSent := int32(f.number-c.lastCopy) <= 0; wasSent {
			continue
		}
		if f.after > c.after || len(out) >= wire.Headroom+pumpBytes {
			return out // the next event wakes the cursor
		}
		out, c.lastCopy = wire.AppendPending(out, c.follow, f.encoded), f.number
	}
	c.lastCopy = t.early.last.Load()
	return out
}

package push

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/feature/push/announce"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// notice is a handover that its recipients share.
type notice struct {
	peerop.Notice
	text  sharedText
	names sync.Map // of authors, by user ID
}

// receipt is an inbox's progress with the notices of one room.
type receipt struct {
	notice      *notice // nil once a visit has applied it
	epoch, head uint64  // of the latest notice
	finished    uint64  // the room need not repeat its events up to this one
	received    time.Time
	resting     time.Time // the room's topic rests until then, so its notices need no earlier visit
}

// acceptNotices handles peerop.HandOverAlerts.
func (s *Service) acceptNotices(_ context.Context, p relay.Peer, a peerop.HandOverAlertsArgs) ([]peerop.AlertProgress, error) {
	term, leads := s.cfg.Replicas.Led()[a.Group]
	if !leads {
		return nil, wire.Errorf(wire.CodeNotLeader, "node %q does not lead group %d", s.cfg.Cluster.Node, a.Group)
	}
	results := make([]peerop.AlertProgress, len(a.Handovers))
	for i := range a.Handovers {
		h, result := &a.Handovers[i], &results[i]
		if h.Since != 0 {
			*result = s.deviceless.gainsSince(appGroup{a.App, a.Group}, h.Since, !s.cfg.Cluster.BeyondUplink(p.Node))
			continue
		}
		if isReceipt(h) {
			s.acceptReceipt(consumer.Key{Group: a.Group, ID: inboxOf(a.App, h.Users[0])}, term, h)
			continue
		}
		var err error
		if *result, err = s.findDevices(a.Group, a.App, h.Users); err != nil {
			return nil, err
		}
		if len(result.WithDevice) == 0 {
			continue
		}
		n := &notice{Notice: h.Notice, text: sharedText{busy: make(chan struct{}, 1)}}
		if !s.cfg.Cluster.BeyondUplink(p.Node) {
			s.keepText(n, a.App, h)
		}
		result.Behind = map[string]uint64{}
		for _, user := range result.WithDevice {
			key := consumer.Key{Group: a.Group, ID: inboxOf(a.App, user)}
			finished, behind := h.Behind[user]
			if !behind {
				finished = h.After
			}
			// The memory may have alerts from before the user chose mentions.
			deletes := slices.ContainsFunc(n.Deleted, func(m peerop.NoticeMessage) bool { return m.Event > finished })
			if withdraws := deletes && s.memory.has(key, term); !withdraws && s.ignores(key, n) {
				continue
			}
			if finished = s.receive(key, term, n, finished); finished < n.Head {
				result.Behind[user] = finished
			}
		}
	}
	return results, nil
}

// receive queues a notice for an inbox unless it is a repeat, and returns receipt.finished. If the
// memory is full, the notice stays with its room.
func (s *Service) receive(key consumer.Key, term uint64, n *notice, finished uint64) uint64 {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if n.Members > announce.BulkMembers && s.memory.inboxes[key] == nil && len(s.memory.inboxes) >= maxRememberedBulk {
		return finished
	}
	st := s.memory.open(key, term)
	if st == nil {
		return finished
	}
	r := st.receipts[n.Room]
	if r.epoch == n.Epoch {
		if finished = max(finished, r.finished); r.head >= n.Head {
			return finished
		}
	}
	r.notice, r.epoch, r.head, r.finished, r.received = n, n.Epoch, n.Head, finished, time.Now()
	st.receipts[n.Room] = r
	urgent := slices.ContainsFunc(n.Messages, isCall) || len(n.Deleted) > 0 // a deletion also ends a ring
	bulk, at := n.Members > announce.BulkMembers, latest(st.resting, r.resting)
	if urgent && !bulk {
		at = st.resting
		if s.cfg.Pressure.High() {
			s.cfg.Tasks.Go(func() { s.revisit(st) }) // without waiting in line
		}
	}
	s.wakeAt(st, at, bulk)
	return finished
}

func isCall(m peerop.NoticeMessage) bool { return m.Call != "" }

// ignores reports whether a user has kept a room's default of mentions, and so needs no visit.
func (s *Service) ignores(inbox consumer.Key, n *notice) (ignores bool) {
	everyone := func(m peerop.NoticeMessage) bool { return m.Everyone != 0 }
	if n.Level == room.NotifyAll || slices.ContainsFunc(n.Messages, everyone) || slices.ContainsFunc(n.Deleted, everyone) {
		return false
	}
	_ = s.cfg.Replicas.Read(inbox.Group, func(r consensus.Reader) { // the visit notices an unreadable group
		c, _ := room.ConversationOf(r, replica.DecodeEvent, inbox.ID, n.Room)
		own, _ := room.RecordOf(r, replica.DecodeEvent, inbox.ID, room.RecordNotifications, room.DefaultNotifyRecord)
		level := notify.Level(&c, notify.Preferences{Level: own.Type, RoomLevel: n.Level}, s.cfg.Cluster.Now().UnixMilli())
		lowersBadge := len(n.Deleted) > 0 && len(c.Alerts) > 0 // that of a mention has counted other messages too
		ignores = !lowersBadge && !notify.Admits(level, false)
	})
	return ignores
}

// notices returns the receipts whose notice has yet to be applied.
func (m *memory) notices(st *inboxState) (receipts []receipt) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range st.receipts {
		if r.notice != nil {
			receipts = append(receipts, r)
		}
	}
	return receipts
}

func (m *memory) applied(st *inboxState, n *notice) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := st.receipts[n.Room]; r.notice == n {
		r.notice = nil
		st.receipts[n.Room] = r
	}
}

// confirm records how far each room's alerts are finished, and returns when a waiting notice needs a
// visit, or zero. memory.mu and st.visiting are held.
func (st *inboxState) confirm(now time.Time) (next time.Time) {
	for name, r := range st.receipts {
		if t := st.topics[topicKey{room: name}]; t != nil && !t.rest.until.Equal(r.resting) {
			r.resting = t.rest.until
			st.receipts[name] = r
		}
		switch {
		case r.notice != nil:
			next = earliest(next, latest(r.resting, now.Add(recheckInterval)))
		case r.finished < r.head:
			r.finished = max(r.finished, st.finishedIn(name, r.head))
			st.receipts[name] = r
		case now.Sub(r.received) > rememberFor:
			delete(st.receipts, name)
		}
	}
	return next
}

// finishedIn returns the event, at most head, up to which all devices have a room's changes.
func (st *inboxState) finishedIn(name string, head uint64) uint64 {
	if c := st.changes[topicKey{room: name}]; c != nil && c.roomEvent != 0 {
		head = c.roomEvent - 1
	}
	for _, d := range st.deletions {
		if d.room == name {
			head = min(head, d.event-1)
		}
	}
	return head
}

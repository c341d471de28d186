package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/push/announce"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// receipt is an inbox's progress with the notices of one room.
type receipt struct {
	notice      *peerop.Notice // nil once a visit has applied it
	epoch, head uint64         // of the latest notice
	finished    uint64         // the room need not repeat its events up to this one
	received    time.Time
}

// acceptNotices handles peerop.HandOverAlerts.
func (s *Service) acceptNotices(_ context.Context, _ relay.Peer, a peerop.HandOverAlertsArgs) ([]peerop.AlertProgress, error) {
	term, leads := s.cfg.Replicas.Led()[a.Group]
	if !leads {
		return nil, wire.Errorf(wire.CodeNotLeader, "node %q does not lead group %d", s.cfg.Cluster.Node, a.Group)
	}
	results, version := make([]peerop.AlertProgress, len(a.Handovers)), s.deviceless.begin()
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		for i, h := range a.Handovers {
			notice, result := h.Notice, &results[i]
			result.Behind = map[string]uint64{}
			for _, user := range s.deviceless.others(a.Group, a.App, h.Users) {
				key := consumer.Key{Group: a.Group, ID: inboxOf(a.App, user)}
				remembered := s.memory.has(key, term)
				if !remembered {
					if _, here := room.Load(r, key.ID); !here {
						result.Absent = append(result.Absent, user)
						continue
					}
					if !hasDevice(r, key.ID) {
						s.deviceless.add(version, a.Group, a.App, user)
						continue
					}
				}
				finished, behind := h.Behind[user]
				if !behind {
					finished = h.After
				}
				// An overlay may have alerts from before the user chose mentions.
				withdraws := remembered && slices.ContainsFunc(notice.Deleted, func(m peerop.NoticeMessage) bool { return m.Event > finished })
				if !withdraws && ignores(r, key.ID, &notice) {
					continue
				}
				if finished = s.receive(key, term, &notice, finished); finished < notice.Head {
					result.Behind[user] = finished
				}
			}
		}
	})
	return results, err
}

// receive queues a notice for an inbox unless it is a repeat, and returns receipt.finished. If the
// memory is full, the notice stays with its room.
func (s *Service) receive(key consumer.Key, term uint64, n *peerop.Notice, finished uint64) uint64 {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if n.Members > announce.BulkMembers && s.memory.inboxes[key] == nil && len(s.memory.inboxes) >= maxRememberedBulk {
		return finished
	}
	st := s.memory.open(key, term, nil)
	if st == nil {
		return finished
	}
	r := st.receipts[n.Room]
	if r.epoch == n.Epoch {
		if finished = max(finished, r.finished); r.head >= n.Head {
			return finished
		}
	}
	st.receipts[n.Room] = receipt{notice: n, epoch: n.Epoch, head: n.Head, finished: finished, received: time.Now()}
	s.wake(st, n.Members > announce.BulkMembers)
	return finished
}

func hasDevice(r room.Reader, inbox room.ID) bool {
	return room.RecordsVersion(r, inbox, room.RecordDevices) > 0 && len(room.Records(r, replica.DecodeEvent, inbox, room.RecordDevices, "", 1)) > 0
}

// ignores reports whether a user has kept a room's default of mentions, and so needs no visit.
func ignores(r room.Reader, inbox room.ID, n *peerop.Notice) bool {
	everyone := func(m peerop.NoticeMessage) bool { return m.Everyone != 0 }
	if n.Level == room.NotifyAll || slices.ContainsFunc(n.Messages, everyone) || slices.ContainsFunc(n.Deleted, everyone) {
		return false
	}
	c, _ := room.ConversationOf(r, replica.DecodeEvent, inbox, n.Room)
	if len(n.Deleted) > 0 && len(c.Alerts) > 0 { // the badge of a mention has counted other messages too
		return false
	}
	level, _ := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordNotifications, room.DefaultNotifyRecord)
	return cmp.Or(c.Notify, level.Type) != room.NotifyAll
}

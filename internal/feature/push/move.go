package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// pausePollInterval is how often a move checks whether an inbox's deliveries have ended.
	pausePollInterval = 5 * time.Millisecond
	// maxMovedReceipts limits the receipts that follow an inbox to its next group. The newest do.
	maxMovedReceipts = 128
)

// pause is a consumers.Pauser. Rooms learn only later that their notices are finished, and would repeat
// them to the inbox's next leader. So that one gets the receipts.
func (s *Service) pause(ctx context.Context, key consumer.Key, to uint32) (progress room.Owed, resume func()) {
	s.paused.Store(key, true)
	resume = func() { s.paused.Delete(key) }
	s.memory.mu.Lock()
	st := s.memory.inboxes[key]
	s.memory.mu.Unlock()
	if st == nil || !s.leads(st) {
		return progress, resume
	}
	progress = room.Owed{ID: key.ID, Consumer: consumerName, After: s.awaitDeliveries(ctx, st)}
	if receipts := s.memory.exportReceipts(st); len(receipts) > 0 {
		args := peerop.HandOverAlertsArgs{App: key.ID.App, Group: to, Handovers: receipts}
		if _, err := query.CallLeader(ctx, s.cfg.Registry, to, peerop.HandOverAlerts, args); err != nil {
			s.cfg.Log.Debug("cannot send the receipts of a moving inbox; notifications may repeat", "app", key.ID.App, "err", err)
		}
	}
	return progress, resume
}

// awaitDeliveries waits for the requests to devices that are not failing, and returns inboxState.delivered.
func (s *Service) awaitDeliveries(ctx context.Context, st *inboxState) (delivered uint64) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, pausePollInterval) {
		select {
		case st.visiting <- struct{}{}:
		case <-ctx.Done():
			return delivered
		}
		running := slices.ContainsFunc(st.devices, func(d *deviceState) bool { return d.running && d.failures == 0 })
		if !running {
			if _, err := s.refresh(ctx, st, 0); err == nil { // a waiting notice holds back its receipt
				s.settle(st)
			}
		}
		delivered = st.delivered
		<-st.visiting
		if !running {
			break
		}
	}
	return delivered
}

// exportReceipts encodes each receipt as an empty notice that is already finished. Release 0.5.0 ignores
// those, because it does not have the inbox yet.
func (m *memory) exportReceipts(st *inboxState) (receipts []peerop.Handover) {
	m.mu.Lock()
	defer m.mu.Unlock()
	newestFirst := func(a, b string) int { return st.receipts[b].received.Compare(st.receipts[a].received) }
	for _, name := range slices.SortedFunc(maps.Keys(st.receipts), newestFirst) {
		if r := st.receipts[name]; r.finished > 0 && len(receipts) < maxMovedReceipts {
			empty := peerop.Notice{Room: name, Epoch: r.epoch, Head: r.finished}
			receipts = append(receipts, peerop.Handover{Notice: empty, Users: []string{ownerOf(st.key.ID)}, After: r.finished})
		}
	}
	return receipts
}

func isReceipt(h *peerop.Handover) bool {
	return len(h.Users) == 1 && h.After == h.Notice.Head && len(h.Notice.Messages)+len(h.Notice.Deleted) == 0
}

// acceptReceipt keeps a receipt for an inbox that is moving to a group of this node.
func (s *Service) acceptReceipt(key consumer.Key, term uint64, h *peerop.Handover) {
	arriving := false
	_ = s.cfg.Replicas.Read(key.Group, func(r consensus.Reader) { arriving = room.Arriving(r, key.ID) }) // fails only if the replica has stopped
	if !arriving {
		return
	}
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if st := s.memory.open(key, term); st != nil && len(st.receipts) < maxMovedReceipts {
		st.arriving = true
		st.receipts[h.Notice.Room] = receipt{epoch: h.Notice.Epoch, head: h.After, finished: h.After, received: time.Now()}
	}
}

// moved forgets an inbox that has entered or left a group, except for the receipts that came ahead of it.
func (m *memory) moved(key consumer.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if st := m.inboxes[key]; st != nil && st.arriving && time.Since(st.visited) < rememberFor {
		st.arriving = false
	} else {
		delete(m.inboxes, key)
	}
}

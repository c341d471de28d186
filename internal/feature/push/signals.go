package push

import (
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

// signals are reasons for a visit that come from other features.
type signals struct{ sessionEnded, badgeChanged bool }

// sessionEnded makes an inbox check whether its notifications still wait for a connected user.
func (s *Service) sessionEnded(group uint32, inbox room.ID) {
	s.signal(consumer.Key{Group: group, ID: inbox}, func(pending *signals) { pending.sessionEnded = true })
}

// badgeChanged makes an inbox correct the badges that lacked a distant or stalled room.
func (s *Service) badgeChanged(group uint32, inbox room.ID) {
	s.signal(consumer.Key{Group: group, ID: inbox}, func(pending *signals) { pending.badgeChanged = true })
}

func (s *Service) signal(key consumer.Key, set func(*signals)) {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if st := s.memory.inboxes[key]; st != nil {
		set(&st.signals)
		s.wake(st, false)
	}
}

func (m *memory) takeSignals(st *inboxState) signals {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := st.signals
	st.signals = signals{}
	return taken
}

// applySignals needs st.visiting.
func (st *inboxState) applySignals(pending signals) {
	if pending.sessionEnded {
		for _, c := range st.changes {
			c.asked, c.askedAt = false, time.Time{}
		}
	}
	if pending.badgeChanged {
		for _, d := range st.devices {
			if hasBadge := d.badge != nil || d.running; hasBadge {
				d.noteRecount(recount{event: st.head + 1, raised: true})
			}
		}
	}
}

package health

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

// refusalMemory is how long a limit is reported after its last refusal.
const refusalMemory = 5 * time.Minute

// refusals turns the counters of limits into episodes: refusals without a pause of refusalMemory.
type refusals struct {
	mu      sync.Mutex
	byLimit map[string]episode
}

type episode struct {
	before, total uint64 // the counter at its start, and now
	last          time.Time
}

// observe takes the current counters, and returns the episodes that have not ended.
func (r *refusals) observe(totals map[string]uint64, now time.Time) (current []peerop.Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byLimit == nil {
		r.byLimit = map[string]episode{}
	}
	for limit, total := range totals {
		if e := r.byLimit[limit]; total > e.total {
			if now.Sub(e.last) >= refusalMemory {
				e.before = e.total
			}
			r.byLimit[limit] = episode{e.before, total, now}
		}
	}
	for _, limit := range slices.Sorted(maps.Keys(r.byLimit)) {
		if e := r.byLimit[limit]; now.Sub(e.last) < refusalMemory {
			current = append(current, peerop.Refusal{Limit: limit, Count: e.total - e.before, Ago: now.Sub(e.last)})
		}
	}
	return current
}

func (s *Service) observeRefusals() []peerop.Refusal {
	return s.refusals.observe(s.cfg.Refusals(), time.Now())
}

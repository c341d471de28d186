package push

import (
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
)

const (
	// maxKeptInboxes limits the waiting inboxes that stay in a crowded memory, and maxAppKeptInboxes
	// those of one app.
	maxKeptInboxes, maxAppKeptInboxes = maxInboxes / 4, maxInboxes / 8
	// keepGrace is how long an inbox's place outlasts the time of its next visit.
	keepGrace = 10 * time.Second
)

// keptInboxes counts the inboxes that must not be evicted while they wait. Places expire, because
// the consumer does not report when it drops an inbox. The zero value is ready to use.
type keptInboxes struct {
	mu     sync.Mutex
	until  map[consumer.Key]time.Time
	byApp  map[string]int
	pruned time.Time
}

// keep reports whether an inbox has a place until its next visit.
func (k *keptInboxes) keep(key consumer.Key, visitAt, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.until == nil {
		k.until, k.byApp = map[consumer.Key]time.Time{}, map[string]int{}
	}
	if now.Sub(k.pruned) >= keepGrace {
		k.pruned = now
		maps.DeleteFunc(k.until, func(_ consumer.Key, until time.Time) bool { return until.Before(now) })
		clear(k.byApp)
		for kept := range k.until {
			k.byApp[kept.ID.App]++
		}
	}
	if _, has := k.until[key]; !has {
		if len(k.until) >= maxKeptInboxes || k.byApp[key.ID.App] >= maxAppKeptInboxes {
			return false
		}
		k.byApp[key.ID.App]++
	}
	k.until[key] = visitAt.Add(keepGrace)
	return true
}

package consensus

import (
	"sync"
	"time"
)

const (
	// maxConcurrentJoins bounds the groups that a node is joining at once.
	maxConcurrentJoins = 4
	// joinRetryDelay is the minimum time between calls of Config.Join for one group.
	joinRetryDelay = time.Second
	// maxTrackedJoins bounds the groups whose last attempt is remembered.
	maxTrackedJoins = 4096
)

// joinLimiter limits the rate and concurrency of Config.Join calls.
type joinLimiter struct {
	mu   sync.Mutex
	busy int
	last map[uint32]time.Time
}

// join starts a replica in the background if Config.Join agrees. The caller rejects the message
// that triggered it, and the leader retries.
func (h *Host) join(group uint32) {
	if h.cfg.Join == nil || !h.joins.begin(group) {
		return
	}
	started := h.start(func() {
		defer h.joins.end()
		g, ok := h.cfg.Join(group)
		if !ok {
			return
		}
		// The first configuration is in the leader's log.
		g.ID, g.Voters = group, nil
		if err := h.startGroup(g, true); err != nil && h.down() == nil {
			h.cfg.Log.Warn("cannot join a group", "group", group, "error", err)
		}
	})
	if !started {
		h.joins.end()
	}
}

func (j *joinLimiter) begin(group uint32) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := time.Now()
	if j.busy >= maxConcurrentJoins || now.Sub(j.last[group]) < joinRetryDelay {
		return false
	}
	if j.last == nil {
		j.last = map[uint32]time.Time{}
	}
	if len(j.last) >= maxTrackedJoins {
		for g, at := range j.last {
			if now.Sub(at) >= joinRetryDelay {
				delete(j.last, g)
			}
		}
		if len(j.last) >= maxTrackedJoins {
			return false
		}
	}
	j.last[group] = now
	j.busy++
	return true
}

func (j *joinLimiter) end() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.busy--
}

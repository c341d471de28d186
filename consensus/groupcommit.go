package consensus

import "time"

// An entry costs each voter a sync and several packets, whatever it holds. A follower that is short
// of CPU falls behind a stream of small entries, and delays its subscribers. So a busy group collects
// commands for a moment (group commit).
const (
	// A group is busy once it is entryBurst entries ahead of one entry per entryInterval.
	entryInterval, entryBurst = 10 * time.Millisecond, 32
	// fullEntry is the number of commands that share the cost of an entry well enough.
	fullEntry = 32
)

// groupCommit decides how long queued commands wait for more. proposer.mu guards it.
type groupCommit struct {
	last   time.Time // when the previous entry was submitted
	paidAt time.Time // when the entries so far would have left, at one per entryInterval
	// expected is the number of commands that were unanswered when the previous entry committed. Senders
	// that wait for their acks cannot queue more than that, so waiting longer would only slow them down.
	expected int
	filled   chan struct{} // closed when that many are queued; nil unless a worker waits
}

// submitted records an entry.
func (c *groupCommit) submitted(now time.Time) {
	ahead := min(max(c.paidAt.Sub(now), 0), 2*entryBurst*entryInterval)
	c.last, c.paidAt = now, now.Add(ahead+entryInterval)
}

// delay returns how much longer the queued commands may wait.
func (c *groupCommit) delay(queued int, now time.Time) time.Duration {
	busy := c.paidAt.Sub(now) > entryBurst*entryInterval
	if !busy || queued == 0 || queued >= c.expected {
		return 0
	}
	return max(0, entryInterval-now.Sub(c.last))
}

// queued ends the wait if enough commands are queued.
func (c *groupCommit) queued(commands int) {
	if c.filled != nil && commands >= c.expected {
		close(c.filled)
		c.filled = nil
	}
}

// awaitMoreCommands delays the next entry of a busy group. The caller holds order.
func (l *proposer) awaitMoreCommands() {
	l.mu.Lock()
	delay := l.commit.delay(len(l.waiting), time.Now())
	hasSpace := l.bytes < EntryBytes/2
	if delay == 0 || !hasSpace || l.quorumRTT() >= pacingMinRTT { // nextWorker paces distant voters
		l.mu.Unlock()
		return
	}
	filled := make(chan struct{})
	l.commit.filled = filled
	l.mu.Unlock()
	select {
	case <-filled:
	case <-time.After(delay):
	}
}

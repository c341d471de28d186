package consensus

import "time"

// An entry costs each voter a sync and several packets, whatever it holds. A follower that is short
// of CPU falls behind a stream of small entries, and delays its subscribers. So a busy group collects
// commands for a moment (group commit), and deferrable commands wait for the entry of an urgent one.
const (
	// defaultCommitWindow is the default of Config.CommitWindow.
	defaultCommitWindow = 10 * time.Millisecond
	// A group is busy once it is entryBurst entries ahead of one entry per window.
	entryBurst = 32
	// fullEntry is the number of commands that share the cost of an entry well enough.
	fullEntry = 32
	// maxDeferral is how long a deferrable command waits, from the arrival of the last one that is not. It
	// waits only if those come at most maxMeanGap apart on average, so that most waits are short.
	maxDeferral, maxMeanGap = 250 * time.Millisecond, maxDeferral / 3
	// deferralPause follows a wait in vain. The urgent commands may all come from the sender that waits.
	deferralPause = 5 * time.Second
)

// groupCommit decides how long queued commands wait for more. proposer.mu guards it.
type groupCommit struct {
	window func() time.Duration
	last   time.Time // when the previous entry was submitted
	paidAt time.Time // when the entries so far would have left, at one per window
	// expected is the number of urgent commands that were unanswered when the previous entry committed.
	// Senders that wait for their acks cannot queue more than that, so waiting longer would only slow them.
	expected int
	changed  chan struct{} // closed when the wait may be over; nil unless a worker waits

	// lastUndeferrable and meanGap are the last arrival and the moving average of the gaps between the commands
	// that are not deferrable.
	lastUndeferrable time.Time
	meanGap          time.Duration
	deferFrom        time.Time // the end of a deferralPause
}

// queueSize counts the queued commands.
type queueSize struct{ urgent, all int }

// submitted records an entry.
func (c *groupCommit) submitted(now time.Time) {
	window := c.window()
	ahead := min(max(c.paidAt.Sub(now), 0), 2*entryBurst*window)
	c.last, c.paidAt = now, now.Add(ahead+window)
}

// delay returns how much longer the queued commands may wait.
func (c *groupCommit) delay(queued queueSize, now time.Time) time.Duration {
	switch {
	case queued.all == 0 || queued.all >= fullEntry:
		return 0
	case queued.urgent == 0:
		return max(0, maxDeferral-now.Sub(c.lastUndeferrable))
	}
	window := c.window()
	if busy := c.paidAt.Sub(now) > entryBurst*window; !busy || queued.urgent >= c.expected {
		return 0
	}
	return max(0, window-now.Sub(c.last))
}

// defers records a new command, and reports whether it waits for an urgent one. If not, it is urgent itself.
func (c *groupCommit) defers(deferrable bool, now time.Time) bool {
	gap := min(now.Sub(c.lastUndeferrable), time.Second)
	if deferrable {
		return gap < maxDeferral && c.meanGap <= maxMeanGap && !now.Before(c.deferFrom)
	}
	if c.lastUndeferrable.IsZero() {
		c.meanGap = gap
	}
	c.lastUndeferrable, c.meanGap = now, (7*c.meanGap+gap)/8
	return false
}

// queued wakes the worker if a new command can end its wait, or make it shorter.
func (c *groupCommit) queued(p proposal, queued queueSize, now time.Time) {
	firstUrgent := !p.deferred && queued.urgent == 1
	if c.changed != nil && (firstUrgent || c.delay(queued, now) == 0) {
		c.wake()
	}
}

func (c *groupCommit) wake() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// awaitMoreCommands delays the next entry while more commands are likely to join it. The caller holds order.
func (l *proposer) awaitMoreCommands() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		delay := l.entryDelay()
		if delay == 0 {
			return
		}
		changed := make(chan struct{})
		l.commit.changed = changed
		l.mu.Unlock()
		select {
		case <-changed:
			l.mu.Lock()
			continue
		case <-time.After(delay):
		}
		l.mu.Lock()
		l.commit.changed = nil
		if l.urgent == 0 {
			l.commit.deferFrom = time.Now().Add(deferralPause)
		}
		return
	}
}

// entryDelay returns how much longer the next entry waits for commands. The caller holds mu.
func (l *proposer) entryDelay() time.Duration {
	delay := l.commit.delay(l.queueSize(), time.Now())
	takesMore := l.bytes < EntryBytes/2 && !l.paused
	if delay == 0 || !takesMore || l.quorumRTT() >= pacingMinRTT { // nextWorker paces distant voters
		return 0
	}
	return delay
}

// queueSize is called with mu held.
func (l *proposer) queueSize() queueSize { return queueSize{l.urgent, len(l.waiting)} }

func countUrgent(proposals []proposal) (n int) {
	for _, p := range proposals {
		if !p.deferred {
			n++
		}
	}
	return n
}

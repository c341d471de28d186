package consensus

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A lazy learner (Config.Lazy) gets no heartbeats or commit hints. It gets committed entries in
// batches, one request at a time, and the transport answers Raft's other requests itself. That is
// safe because such an answer confirms no entry, and a learner counts toward no quorum.
const (
	// lazyBatchInterval is the pause between requests, after a burst of lazyBurst.
	lazyBatchInterval, lazyBurst = 2 * time.Second, 8
	// lazyIdleInterval is the pause between requests without news.
	lazyIdleInterval = 10 * time.Minute
	// lazyCommitWait limits the wait for a commit, which Raft's own entries do not signal.
	lazyCommitWait = 50 * time.Millisecond
	// hurryDuration is how long Host.Hurry suspends batching.
	hurryDuration = time.Minute
	// The size limit of a request doubles after a full one that took less than lazyRequestTime. It
	// starts over after a slow one, so that little is sent twice after a cut.
	minLazyBytes, maxLazyBytes, lazyRequestTime = 8 << 10, 1 << 20, 3 * time.Second
)

// lazyState is a group's state of lazy replication, on either end.
type lazyState struct {
	mu       sync.Mutex
	learners map[string]lazyLearner
	hurried  time.Time
	wake     chan struct{} // closed by a commit or by hurry; nil without waiters
	leader   lazyContact   // the last request that this replica accepted over a metered link
}

// lazyContact is a successful request. It stands for heartbeats until a stream to or from the peer ends.
type lazyContact struct {
	peer   *peer
	breaks uint64 // peer.breaks before the request
	term   uint64
	at     time.Time
}

func (c lazyContact) valid(term uint64, maxAge time.Duration) bool {
	return c.peer != nil && c.term == term && c.breaks == c.peer.breaks.Load() && time.Since(c.at) < maxAge
}

// lazyLearner is the leader's record of one lazy learner.
type lazyLearner struct {
	lazyContact
	commit   uint64 // the commit index that it knows
	maxBytes int
	next     time.Time // when the next batch may leave; a time in the past allows a burst
}

func (g *group) isLazy(leader, learner string) bool {
	return g != nil && g.h.cfg.Lazy != nil && g.h.cfg.Lazy(g.cfg.ID, leader, learner) && !slices.Contains(g.voters(), learner)
}

// lazyGroup returns the transport's group if node is a lazy learner of it.
func (t *transport) lazyGroup(node string) *group {
	if t.h.metered(node) {
		if g := t.h.group(t.group); g.isLazy(t.h.cfg.Node, node) {
			return g
		}
	}
	return nil
}

func (s *lazyState) learner(node string) (l lazyLearner, hurried time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.learners[node], s.hurried
}

func (s *lazyState) setLearner(node string, l lazyLearner) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.learners == nil {
		s.learners = map[string]lazyLearner{}
	}
	s.learners[node] = l
}

func (s *lazyState) changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wake == nil {
		s.wake = make(chan struct{})
	}
	return s.wake
}

func (s *lazyState) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wake != nil {
		close(s.wake)
		s.wake = nil
	}
}

// hurry suspends batching and returns true, unless it has done so within minInterval.
func (s *lazyState) hurry(minInterval time.Duration) bool {
	defer s.notify()
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.hurried) < minInterval {
		return false
	}
	s.hurried = time.Now()
	return true
}

// Hurry makes a group's lazy learners get entries at once for the next half minute or more. Call it,
// on the leader or on such a learner, while somebody waits for them. It does not block.
func (h *Host) Hurry(id uint32) {
	if g := h.group(id); g != nil && g.lazy.hurry(hurryDuration/2) {
		if leader := g.lazyLeader(); leader != "" {
			g.queryMembershipAt(leader, time.Now())
		}
	}
}

// appendLazily is AppendEntries for a lazy learner. Raft reads from r which entries were sent, and
// calls again at once if some remain.
func (g *group) appendLazily(node string, r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse) error {
	run, wake := g.instance(), g.lazy.changed()
	l, hurried := g.lazy.learner(node)
	skip := func(pause time.Duration) error {
		if pause > 0 {
			select {
			case <-time.After(pause):
			case <-wake:
			case <-run.stopped:
				return errClosed
			}
		}
		r.Entries, *to = nil, raft.AppendEntriesResponse{RPCHeader: header(node), Term: r.Term, Success: true}
		return nil
	}
	upToDate := l.valid(r.Term, lazyIdleInterval) && l.commit >= r.LeaderCommitIndex && !hurried.After(l.at)
	if len(r.Entries) == 0 && (r.PrevLogEntry == 0 || upToDate) {
		return skip(0)
	}
	if wait := time.Until(l.next); wait > 0 && time.Since(hurried) >= hurryDuration {
		return skip(wait)
	}
	request := *r
	request.LeaderCommitIndex = run.CommitIndex()
	if g.logs.limitCommit(&request); len(r.Entries) > 0 && request.LeaderCommitIndex <= r.PrevLogEntry {
		return skip(lazyCommitWait)
	}
	err := g.sendBatch(run, node, l, &request, to)
	if refusal := (*peerError)(nil); err != nil && !errors.As(err, &refusal) {
		wake = nil
		return skip(maxRedialDelay) // Raft's own backoff would outlast a cut by ten seconds
	}
	r.Entries = request.Entries
	return err
}

// sendBatch fills a request with committed entries, sends it and records the outcome.
func (g *group) sendBatch(run *instance, node string, l lazyLearner, r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse) (err error) {
	p, maxBytes := g.h.peer(node), max(l.maxBytes, minLazyBytes)
	r.Entries = nil
	g.logs.addCommitted(r, maxBytes)
	contact := lazyContact{p, p.breaks.Load(), r.Term, time.Now()}
	response, done := new(raft.AppendEntriesResponse), make(chan error, 1)
	g.trans.append(p, r, response, 0, func(err error) { done <- err })
	select {
	case err = <-done:
		*to = *response
	case <-run.stopped:
		return errClosed
	}
	if err != nil || !to.Success {
		g.lazy.setLearner(node, lazyLearner{})
		return err
	}
	l.lazyContact, l.commit = contact, min(r.LeaderCommitIndex, r.PrevLogEntry+uint64(len(r.Entries)))
	if l.commit < r.LeaderCommitIndex {
		l.maxBytes = min(2*maxBytes, maxLazyBytes)
	} else {
		credit := min(max(contact.at.Sub(l.next), 0), lazyBurst*lazyBatchInterval)
		l.next = contact.at.Add(lazyBatchInterval - credit)
	}
	if time.Since(contact.at) > lazyRequestTime {
		l.maxBytes = minLazyBytes
	}
	g.lazy.setLearner(node, l)
	return nil
}

// inLazyContact reports whether node is a lazy learner that has answered the leader's last request.
func (g *group) inLazyContact(node string, term uint64) bool {
	l, _ := g.lazy.learner(node)
	return l.valid(term, 2*lazyIdleInterval) && g.isLazy(g.h.cfg.Node, node)
}

// observeLeader records a request that Raft has accepted.
func (g *group) observeLeader(p *peer, term uint64) {
	if g.h.metered(p.node) {
		g.lazy.mu.Lock()
		defer g.lazy.mu.Unlock()
		g.lazy.leader = lazyContact{p, p.breaks.Load(), term, time.Now()}
	}
}

// lazyLeader returns the leader of which this replica is a lazy learner, or "". Raft itself forgets
// a leader that sends no heartbeats.
func (g *group) lazyLeader() string {
	g.lazy.mu.Lock()
	c := g.lazy.leader
	g.lazy.mu.Unlock()
	if c.peer == nil {
		return ""
	}
	r := g.instance() // without a last contact it has restarted, and needs the commit index again
	if c.valid(r.CurrentTerm(), 2*lazyIdleInterval) && !r.LastContact().IsZero() && c.peer.connected() && g.isLazy(c.peer.node, g.h.cfg.Node) {
		return c.peer.node
	}
	return ""
}

package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A leader steps down when no quorum has answered for the time of its lease. Raft's lease is fixed
// when it starts, and is too short for a voter that is far away by now. So the transport extends it:
// for a limited time after a voter's last answer, it reports heartbeats to that voter as delivered.
// That is safe because Raft takes only the time of contact from a heartbeat. Commits and Barrier
// need real answers.

// maxUnansweredBeats bounds the heartbeats in flight to a voter during an extension. With two, a lost
// answer does not silence the leader. More would only queue behind the lost packet.
const maxUnansweredBeats = 2

// leaseState is a leader's record of its heartbeats.
type leaseState struct {
	mu         sync.Mutex
	term       uint64
	began      time.Time      // the first heartbeat of term
	extended   time.Time      // when a heartbeat was last reported as delivered without an answer
	unanswered map[string]int // by node
}

// raftLease is Raft's own LeaderLeaseTimeout.
func (g *group) raftLease() time.Duration { return leaseOf(g.cfg.Heartbeat) }

func leaseOf(heartbeat time.Duration) time.Duration { return raftTimeoutFactor * heartbeat * 8 / 10 }

// leaseExtension returns how much longer than Raft's lease a node's answer counts.
func (g *group) leaseExtension(node string) time.Duration {
	return allowForLoss(leaseOf(g.heartbeat()), g.h.rtt(node)) - g.raftLease()
}

// extendsLease reports whether heartbeats to node go through sendHeartbeat.
func (g *group) extendsLease(node string) bool {
	return g != nil && g.leaseExtension(node) > 0 && slices.Contains(g.voters(), node)
}

// lastAnswer returns when node last answered in term. At first, its vote counts as an answer.
func (g *group) lastAnswer(node string, term uint64) time.Time {
	if at := g.trans.progress.get(node, term).lastContact; !at.IsZero() {
		return at
	}
	s := &g.lease
	s.mu.Lock()
	defer s.mu.Unlock()
	if term > s.term {
		s.term, s.began = term, time.Now()
	}
	return s.began
}

// sendHeartbeat sends one of Raft's heartbeats to a voter. It returns nil once the voter has answered,
// or if the lease is extended.
func (g *group) sendHeartbeat(node string, term uint64) error {
	left := func() time.Duration { return g.leaseExtension(node) - time.Since(g.lastAnswer(node, term)) }
	wait := min(left(), g.raftLease()/2) // Raft pauses for up to another quarter between heartbeats
	if wait > 0 && g.lease.inFlight(node) >= maxUnansweredBeats {
		return g.lease.extend()
	}
	answer, poll := g.startHeartbeat(node, term), g.raftLease()/8
	timer := time.NewTimer(max(wait, 0))
	defer timer.Stop()
	for {
		select {
		case err := <-answer:
			if err != nil && left() > 0 { // the stream may be opened again in time
				return g.lease.extend()
			}
			return err
		case <-timer.C:
			if wait > 0 || left() > 0 { // an earlier request may have been answered meanwhile
				return g.lease.extend()
			}
			timer.Reset(poll)
		}
	}
}

// startHeartbeat sends a heartbeat, and returns a channel for its result.
func (g *group) startHeartbeat(node string, term uint64) <-chan error {
	answer := make(chan error, 1)
	request := &raft.AppendEntriesRequest{RPCHeader: header(g.h.cfg.Node), Term: term}
	g.lease.count(node, 1)
	g.trans.append(g.h.peer(node), request, new(raft.AppendEntriesResponse), g.heartbeatDelay(node, term), func(err error) {
		g.lease.count(node, -1)
		answer <- err
	})
	return answer
}

// addHeartbeats sends the heartbeats that the voters expect after Host.SetHeartbeat has shortened
// their timeout. Raft's interval cannot be shortened that far, because it depends on the lease. It
// reports whether the group needs such heartbeats.
func (g *group) addHeartbeats() bool {
	r := g.instance()
	term := r.CurrentTerm() // before the state, as in barrier
	if g.heartbeat() >= g.cfg.Heartbeat || r.State() != raft.Leader {
		return false
	}
	for _, node := range g.voters() {
		if node != g.h.cfg.Node && g.lease.inFlight(node) == 0 && time.Since(g.lastAnswer(node, term)) > g.heartbeat()/5 {
			g.lease.count(node, 1)
			g.start(func() { // sending may block
				defer g.lease.count(node, -1)
				g.startHeartbeat(node, term)
			})
		}
	}
	return true
}

// confirmedAt returns the time as of which a leader may take itself for the only one: now, or the
// last answer of a quorum if it leads only because its lease was extended.
func (g *group) confirmedAt(now time.Time) time.Time {
	g.lease.mu.Lock()
	extended := g.lease.extended
	g.lease.mu.Unlock()
	if now.Sub(extended) > maxLossDelay {
		return now
	}
	var answers []time.Time
	for _, n := range g.replicas(g.instance()) {
		if n.Voter {
			answers = append(answers, n.Heard)
		}
	}
	slices.SortFunc(answers, time.Time.Compare)
	if len(answers) == 0 {
		return time.Time{}
	}
	if quorum := answers[(len(answers)-1)/2]; now.Sub(quorum) > leaseOf(g.heartbeat()) {
		return quorum
	}
	return now
}

// extend records an extension, and returns the result to report to Raft.
func (s *leaseState) extend() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.extended = time.Now()
	return nil
}

func (s *leaseState) inFlight(node string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unanswered[node]
}

func (s *leaseState) count(node string, change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unanswered == nil {
		s.unanswered = map[string]int{}
	}
	s.unanswered[node] += change
	if s.unanswered[node] == 0 {
		delete(s.unanswered, node)
	}
}

package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// leaderCheckInterval separates the checks while no timeout is about to end. It is half the shortest
	// timeout of a node's groups, and the interval of watchDisk, so that one wake-up serves both.
	leaderCheckInterval = diskCheckInterval
	// maxCampaignAttempts bounds the pre-vote rounds after one leader timeout. They last another timeout,
	// because the other follower may have heard the leader that much later. Then Raft's own timer takes over.
	maxCampaignAttempts = 20
	// raftTimeoutFactor is Raft's own timeout as a multiple of Config.Heartbeat. That timeout is a
	// fallback, and must not compete with the followers that campaign in turn. The factor also
	// scales Raft's heartbeat interval, which is a tenth to a fifth of its timeout.
	raftTimeoutFactor = 2
)

// Raft checks for leader contact only after one to two timeouts, and a follower that has not
// checked yet rejects candidates. So the Host detects leader failure itself. Once a leader has been
// silent for one timeout, or its stream broke and was not reopened, the followers campaign in turn.
// Each starts with a pre-vote, so a false alarm costs only a message.

// watchLeaders detects leader failures in all groups until the Host closes.
func (h *Host) watchLeaders() {
	tick := time.NewTicker(leaderCheckInterval)
	defer tick.Stop()
	var sooner <-chan time.Time
	for {
		select {
		case <-tick.C:
		case <-sooner:
		case <-h.streamEnded: // that can shorten a timeout
		case <-h.ctx.Done():
			return
		}
		next := leaderCheckInterval
		for _, g := range h.all() {
			g.adjustRaftTimeouts()
			if g.addHeartbeats() {
				next = min(next, g.heartbeat()/5)
			}
			if left, follows := g.leaderTimeLeft(1); !follows {
				continue
			} else if left > 0 {
				next = min(next, left)
			} else {
				g.startFailover()
			}
		}
		sooner = nil
		if next < leaderCheckInterval {
			sooner = time.After(max(next, time.Millisecond))
		}
	}
}

// leaderTimeLeft returns the time until the leader counts as failed: a timeout after the last
// contact, or a grace period after its stream broke, both scaled by share. follows is false unless
// this node is a follower that has had contact with a leader.
func (g *group) leaderTimeLeft(share float64) (left time.Duration, follows bool) {
	r := g.instance()
	contact := r.LastContact()
	if r.State() != raft.Follower || contact.IsZero() {
		return 0, false
	}
	if received := g.requests.lastContactWith(g.leader()); received.After(contact) {
		contact = received
	}
	now, timeout := time.Now(), time.Duration(share*float64(g.timeoutFor(g.leader())))
	left = timeout - now.Sub(contact)
	if broke := g.leaderDisconnectedAt(); broke.After(contact) {
		// The longest time to the next heartbeat is two fifths of a timeout,
		// and another fifth is for a stream that is opened again.
		left = min(left, timeout*3/5-now.Sub(broke))
	}
	if promised := g.promise.left(); promised > 0 {
		left = max(left, promised)
	}
	return left, true
}

// leaderDisconnectedAt returns when the stream from the leader broke, or zero if one is open.
func (g *group) leaderDisconnectedAt() time.Time {
	l := g.leader()
	if l == "" || l == g.h.cfg.Node {
		return time.Time{}
	}
	p := g.h.peer(l)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.inbound > 0 {
		return time.Time{}
	}
	return p.disconnectedAt
}

// trackInbound counts an inbound stream from the peer until ended is called.
func (p *peer) trackInbound() (ended func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inbound++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.inbound--
		p.breaks.Add(1)
		p.disconnectedAt = time.Now()
		select {
		case p.h.streamEnded <- struct{}{}:
		default:
		}
	}
}

// probe sends an empty message if a stream is open in either direction. Followers exchange nothing
// until their leader fails, so an unnoticed broken stream would lose the first response of an
// election. probe also dials a peer that has not been sent the handshake yet.
func (p *peer) probe() {
	p.mu.Lock()
	open := p.conn != nil || p.inbound > 0
	c, sent := p.conn, p.handshakeSent
	p.mu.Unlock()
	switch metered := p.h.metered(p.node); {
	case metered && c != nil: // the peer may have become metered since the dial
		c.mu.Lock()
		defer c.mu.Unlock()
		c.watch()
	case metered, sent && p.beats.flushedWithin(maintenanceInterval/2): // heartbeats reveal a break too
	case open || !sent:
		_ = p.send(&wire.RaftMessage{Body: &wire.RaftMessage_BeatReplies{BeatReplies: &wire.BeatReplies{}}}, false)
	}
}

// leaderTimedOut reports whether this follower agrees with a candidate that the leader has failed.
// Its timeout is slightly shorter than the candidate's, because the leader's last message reaches
// them at different times.
func (g *group) leaderTimedOut() bool {
	left, follows := g.leaderTimeLeft(0.8)
	return follows && left <= 0
}

// wouldVote returns the response that Raft would give to a pre-vote if it knew no leader. longer
// reports that the candidate's log is ahead, so the candidate would not vote for this node.
func (g *group) wouldVote(candidate string, r *raft.RequestPreVoteRequest) (yes, longer bool) {
	now, theirs := g.instance(), logID{r.LastLogTerm, r.LastLogIndex}
	if r.Term <= now.CurrentTerm() || !slices.Contains(g.voters(), candidate) {
		return false, false
	}
	ours, err := g.lastID(now.LastIndex())
	return err == nil && !theirs.less(ours), err == nil && ours.less(theirs)
}

// grantEarlyPreVote grants a pre-vote if the leader has timed out but Raft has not noticed yet. It
// returns nil to leave the request to Raft.
func (g *group) grantEarlyPreVote(c any) any {
	r, ok := c.(*raft.RequestPreVoteRequest)
	if !ok || !g.leaderTimedOut() {
		return nil
	}
	if yes, longer := g.wouldVote(string(r.ID), r); !yes || !g.yield(string(r.ID), longer) {
		return nil
	}
	return &raft.RequestPreVoteResponse{RPCHeader: header(g.h.cfg.Node), Term: r.Term, Granted: true}
}

// startFailover campaigns, after a delay given by this node's rank, once per leader timeout.
func (g *group) startFailover() {
	r := g.instance()
	if contact := r.LastContact(); contact.Equal(g.failoverContact) || g.lossState() != lossNone || g.removed() {
		return
	} else {
		g.failoverContact = contact
	}
	rank := g.rank(g.h.cfg.Node)
	if rank < 0 {
		return
	}
	term, gone := r.CurrentTerm(), g.leader()
	g.start(func() {
		pause := g.heartbeat() / 10
		wait := time.NewTimer(time.Duration(rank) * pause)
		defer wait.Stop()
		for range maxCampaignAttempts {
			select {
			case <-wait.C:
			case <-g.ctx.Done():
				return
			}
			if r.CurrentTerm() != term || r.State() != raft.Follower || !g.leaderTimedOut() {
				return
			}
			if g.beginPreVote() && g.electable(gone) && !g.yielded() && r.CurrentTerm() == term && r.State() == raft.Follower {
				ch := make(chan raft.RPCResponse, 1)
				_, _ = g.deliver(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header(g.h.cfg.Node)}, RespChan: ch}, ch)
				return
			}
			wait.Reset(max(pause/2, g.suspendedFor())) // a suspension must not use up the attempts
		}
	})
}

// rank returns a node's position among the voters other than the leader, or -1 if it is not a
// voter.
func (g *group) rank(node string) int {
	leader := g.leader()
	n := 0
	for _, v := range g.voters() {
		switch v {
		case node:
			return n
		case leader:
		default:
			n++
		}
	}
	return -1
}

// candidacy prevents split votes. If two followers request pre-votes at once, the one with the
// shorter log yields, because the other would not elect it. With equal logs, the one later in rank
// yields.
type candidacy struct {
	mu      sync.Mutex
	asked   time.Time // when this node last requested pre-votes
	yielded time.Time // when it last granted one
	resumes time.Time // when it may request pre-votes again
}

// yield reports whether this node gives way to a candidate, and if so suspends its own campaign for
// half a timeout. longer means that the candidate's log is ahead.
func (g *group) yield(to string, longer bool) bool {
	s, now, half := &g.candidacy, time.Now(), g.timeoutFor(to)/2
	s.mu.Lock()
	defer s.mu.Unlock()
	if !longer && now.Sub(s.asked) < half && g.rank(to) > g.rank(g.h.cfg.Node) {
		return false
	}
	s.yielded, s.resumes = now, now.Add(half)
	return true
}

// beginPreVote reports whether this node may request pre-votes, and if so records the time.
func (g *group) beginPreVote() bool {
	s, now := &g.candidacy, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.resumes) {
		return false
	}
	s.asked = now
	return true
}

// suspendedFor returns how long this node still gives way to another candidate.
func (g *group) suspendedFor() time.Duration {
	s := &g.candidacy
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Until(s.resumes)
}

// yielded reports whether this node has yielded since it requested pre-votes.
func (g *group) yielded() bool {
	s := &g.candidacy
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.yielded.Before(s.asked)
}

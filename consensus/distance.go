package consensus

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// minTimeoutRTTs is the least timeout for a node, in round trips. The next heartbeat waits for the
	// answer to the last one, and a lost packet takes more than another round trip.
	minTimeoutRTTs = 4
	// lossRTTs is how many round trips an answer may take on a lossy path. Each loss costs more than
	// one, in either direction, and QUIC doubles its pause after a lost retransmission.
	lossRTTs = 14
	// maxLossDelay bounds that time, and so the lease of an isolated leader.
	maxLossDelay = 8 * time.Second
	// maxRememberedRTTs bounds the nodes in rememberRTTs, which then starts over.
	maxRememberedRTTs = 4096
)

// rememberRTTs wraps Config.RTT to return a node's last known round trip while it has no link.
// Otherwise all timeouts would shrink just when a link is being replaced.
func rememberRTTs(measure func(node string) time.Duration) func(node string) time.Duration {
	var mu sync.Mutex
	last := map[string]time.Duration{}
	return func(node string) time.Duration {
		rtt := measure(node)
		mu.Lock()
		defer mu.Unlock()
		if rtt == 0 {
			return last[node]
		}
		if len(last) >= maxRememberedRTTs {
			clear(last)
		}
		last[node] = rtt
		return rtt
	}
}

// rtt returns the round trip to a node, or 0 if it was never measured.
func (h *Host) rtt(node string) time.Duration {
	if h.cfg.RTT == nil {
		return 0
	}
	return h.cfg.RTT(node)
}

// allowForLoss returns timeout, or more if an answer over a lossy path of this length can take longer.
func allowForLoss(timeout, rtt time.Duration) time.Duration {
	return max(timeout, min(lossRTTs*rtt, maxLossDelay))
}

// timing holds what a group's timeouts depend on. Both its policy and its voters change while it runs.
type timing struct {
	heartbeat atomic.Int64 // see Host.SetHeartbeat
	farthest  atomic.Int64 // the round trip to the farthest voter
	distant   atomic.Int64 // see distantRTT
	upgraded  atomic.Bool  // see Config.Upgraded
	reloadMu  sync.Mutex   // held while Raft's timeouts are changed
}

// SetHeartbeat changes Group.Heartbeat of a running replica. It does nothing if there is none.
func (h *Host) SetHeartbeat(id uint32, heartbeat time.Duration) {
	if g := h.group(id); g != nil {
		g.timing.heartbeat.Store(int64(cmp.Or(heartbeat, h.cfg.Heartbeat)))
	}
}

// heartbeat returns the current Group.Heartbeat. g.cfg keeps the first one, which fixes Raft's lease.
func (g *group) heartbeat() time.Duration { return time.Duration(g.timing.heartbeat.Load()) }

// measureVoters updates farthestRTT and distantRTT.
func (g *group) measureVoters() {
	var farthest time.Duration
	voters := g.voters()
	for _, node := range voters {
		farthest = max(farthest, g.h.rtt(node))
	}
	g.timing.farthest.Store(int64(farthest))
	distant := quorumRTT(voters, g.h.cfg.Node, g.h.rtt)
	g.timing.upgraded.Store(g.h.cfg.Upgraded != nil && g.h.cfg.Upgraded())
	if distant < pacingMinRTT || !g.timing.upgraded.Load() {
		distant = 0
	}
	g.timing.distant.Store(int64(distant))
}

// distantRTT returns the round trip to the nearest quorum. It is 0 below pacingMinRTT, and until
// Config.Upgraded.
func (g *group) distantRTT() time.Duration { return time.Duration(g.timing.distant.Load()) }

func (g *group) isDistant() bool { return g.distantRTT() > 0 }

func (g *group) farthestRTT() time.Duration { return time.Duration(g.timing.farthest.Load()) }

// timeoutFor returns Group.Heartbeat, or more for a distant node.
func (g *group) timeoutFor(node string) time.Duration {
	return max(g.heartbeat(), minTimeoutRTTs*g.h.rtt(node))
}

// quorumTimeout returns timeout, or more if the group has a distant voter.
func (g *group) quorumTimeout(timeout time.Duration) time.Duration {
	return allowForLoss(timeout, g.farthestRTT())
}

// electionTimeout is how long Raft lets an election or a leadership transfer take, at least. A split
// vote costs up to twice as much, so it does not allow for repeated loss.
func (g *group) electionTimeout() time.Duration {
	return max(raftTimeoutFactor*max(g.cfg.Heartbeat, g.heartbeat()), minTimeoutRTTs*g.farthestRTT())
}

// adjustRaftTimeouts makes Raft's own timers follow the distances. A leader keeps its first
// HeartbeatTimeout, from which Raft derives the interval of heartbeats.
func (g *group) adjustRaftTimeouts() {
	g.timing.reloadMu.Lock()
	defer g.timing.reloadMu.Unlock()
	r := g.instance()
	old := r.ReloadableConfig()
	if old.HeartbeatTimeout == electionsDisabled {
		return
	}
	c := old
	c.HeartbeatTimeout = raftTimeoutFactor * g.cfg.Heartbeat
	if _, leader := r.LeaderWithID(); leader != "" && r.State() != raft.Leader {
		c.HeartbeatTimeout = max(c.HeartbeatTimeout, raftTimeoutFactor*g.timeoutFor(string(leader)))
	}
	c.ElectionTimeout = max(c.HeartbeatTimeout, g.electionTimeout())
	if c == old {
		return
	}
	if err := r.ReloadConfig(c); err != nil {
		_ = g.h.s.fail(err)
	}
}

package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// campaignInterval is how often a preferred node requests pre-votes while its group has no
	// leader.
	campaignInterval = 100 * time.Millisecond
	// maintenanceInterval is the period of maintenanceLoop.
	maintenanceInterval = time.Second
	// maxTransferLag is how many entries the next leader may lack; the transfer sends
	// them.
	maxTransferLag = 64
	// transferTimeout is how long a transfer may make Raft refuse commands.
	transferTimeout = 10 * time.Second
)

// campaign elects this node in a group that starts without a leader, sooner than Raft's timeouts
// would. It runs a pre-vote, which has no side effects and which voters reject if they know a
// leader, and starts an election only if a quorum agrees. Shorter Raft timeouts are no alternative:
// the leader lease must be shorter still, and cannot be changed later.
func (g *group) campaign() {
	tick := time.NewTicker(campaignInterval)
	defer tick.Stop()
	for g.leader() == "" {
		mayCampaign := g.lossState() == lossNone && g.promise.left() == 0
		if mayCampaign && g.electable("") && g.leader() == "" {
			ch := make(chan raft.RPCResponse, 1)
			// If Raft restarts meanwhile, the next iteration retries.
			_, _ = g.deliver(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header(g.h.cfg.Node)}, RespChan: ch}, ch)
			// Let the election finish before asking for another.
			for range 5 {
				select {
				case <-tick.C:
				case <-g.ctx.Done():
					return
				}
			}
		}
		select {
		case <-tick.C:
		case <-g.ctx.Done():
			return
		}
	}
}

// electable runs a pre-vote among the voters except the given one, and reports whether a quorum
// would vote for this node. It waits at most half an election timeout.
func (g *group) electable(except string) bool {
	r := g.instance()
	last := r.LastIndex()
	term, ok := g.termOf(last)
	voters := g.voters()
	need := len(voters)/2 + 1
	votes := make(chan bool, len(voters))
	asked, in, timeout := 0, false, g.heartbeat()
	for _, node := range voters {
		if node == g.h.cfg.Node {
			in = true
			need--
			continue
		}
		if node == except {
			continue
		}
		asked, timeout = asked+1, max(timeout, g.timeoutFor(node))
		g.h.peer(node).call(preVote(g.cfg.ID, g.epoch, r.CurrentTerm()+1, last, term), false, func(m *wire.RaftMessage, err error) {
			votes <- err == nil && m.GetPreVoteReply().GetGranted()
		})
	}
	limit := time.NewTimer(timeout / 2)
	defer limit.Stop()
	for ; asked > 0 && need > 0; asked-- {
		select {
		case yes := <-votes:
			if yes {
				need--
			}
		case <-limit.C:
			return false
		}
	}
	return ok && in && need <= 0
}

// termOf returns the term of the entry at index, from the log or the snapshot.
func (g *group) termOf(index uint64) (uint64, bool) {
	var e raft.Log
	if g.logs.GetLog(index, &e) == nil {
		return e.Term, true
	}
	g.snaps.mu.Lock()
	defer g.snaps.mu.Unlock()
	return g.snaps.meta.Term, g.snaps.meta.Index == index
}

// maintenanceLoop runs the periodic tasks of all groups and peers until the Host closes.
func (h *Host) maintenanceLoop() {
	tick := time.NewTicker(maintenanceInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-h.ctx.Done():
			return
		}
		for _, g := range h.all() {
			g.compactLog()
			g.measureLags()
			g.measureVoters()
			g.fsm.flushIfDue(false)
			g.checkRemoval()
		}
		for _, p := range h.allPeers() {
			p.probe()
		}
	}
}

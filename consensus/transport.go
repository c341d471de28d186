package consensus

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// transport is one group's raft.Transport. All groups share the Host's streams.
type transport struct {
	h     *Host
	logs  *logStore
	group uint32
	epoch uint64
	rpc   chan raft.RPC
	hints hints
	// progress tracks replication to the other replicas.
	progress progress
	// catchingUp holds the replicas that accept only committed entries.
	catchingUp catchUpPeers
	compared   comparisons

	// transferring is set during a leadership transfer. It disables heartbeat batching, because the
	// transfer waits for those responses.
	transferring atomic.Bool
	probeMu      sync.Mutex
	probedTerm   map[string]uint64 // the term in which each peer was sent a first request
}

func newTransport(h *Host, logs *logStore, epoch uint64) *transport {
	t := &transport{h: h, logs: logs, group: logs.group, epoch: epoch, rpc: make(chan raft.RPC), probedTerm: map[string]uint64{}}
	t.hints.t = t
	return t
}

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
)

func (t *transport) Consumer() <-chan raft.RPC     { return t.rpc }
func (t *transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.h.cfg.Node) }

func (t *transport) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte { return []byte(a) }
func (t *transport) DecodePeer(b []byte) raft.ServerAddress                  { return raft.ServerAddress(b) }

// SetHeartbeatHandler does nothing. That fast path lets a follower handle a heartbeat while its
// main loop changes the term, which can lose a vote.
func (t *transport) SetHeartbeatHandler(func(raft.RPC)) {}

func (t *transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse) (err error) {
	defer func() {
		if err == nil && to.Success && r.PrevLogEntry > 0 {
			t.progress.update(string(id), r.Term, func(n *replicaProgress) { n.retry = 0 })
		}
	}()
	if g := t.lazyGroup(string(id)); g != nil {
		return g.appendLazily(string(id), r, to)
	}
	var delay time.Duration
	if r.PrevLogEntry == 0 && len(r.Entries) == 0 {
		g := t.h.group(t.group)
		*to = raft.AppendEntriesResponse{} // only VerifyLeader reads it, and must not succeed without an answer
		if g.extendsLease(string(id)) {
			return g.sendHeartbeat(string(id), r.Term)
		}
		if !g.awaitSilence(string(id), r.Term) {
			return nil // Raft no longer counts that node's contact
		}
		defer t.paceHeartbeat(string(id), time.Now())
		delay = g.heartbeatDelay(string(id), r.Term)
	}
	done, adapt := make(chan error, 1), t.fitBacklog(string(id), r, false)
	t.append(t.h.peer(string(id)), r, to, delay, func(err error) { adapt(err == nil && to.Success); done <- err })
	return <-done
}

// append sends a request, stores the response in to, and calls done. A request without entries may wait
// up to delay for other messages to the peer.
func (t *transport) append(
	p *peer, r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse, delay time.Duration, done func(error),
) {
	g := t.ownGroup()
	g.delayForMark(p.node, r)
	if err := t.h.s.err(); err != nil { // Raft has not seen the error if a leader's own sync failed
		done(err)
		return
	}
	t.logs.limitCommit(r)
	if t.h.s.stall.stalled() {
		done(errStalled)
		return
	}
	if t.replaced(r) {
		done(errReplaced)
		return
	}
	if t.withholdEntries(p.node, r) {
		defer t.backOff()
	}
	p.count(r)
	ranges, complete := t.historyFor(p.node, r.Term)
	promise := g.promiseFor(p.node)
	finish := func(reply *wire.AppendEntriesReply, sentAt time.Time, err error) {
		accepted := err == nil && reply.Success && reply.Term == r.Term
		if promise > 0 && accepted && !reply.Doubtful {
			g.promises.add(p.node, r.Term, sentAt, promise)
		}
		done(t.handleReply(p.node, r, to, reply, err))
	}
	if len(r.Entries) == 0 && !t.isFirstProbe(p.node, r) && len(ranges) == 0 && !t.transferring.Load() {
		p.beats.add(t.beatOf(r, promise), delay, func(m *wire.BeatReply, sentAt time.Time, err error) {
			var reply *wire.AppendEntriesReply
			if err == nil {
				reply = &wire.AppendEntriesReply{Term: m.Term, LastLog: m.LastLog, Success: m.Success, NoRetryBackoff: m.NoRetryBackoff, Doubtful: m.Doubtful}
			}
			finish(reply, sentAt, err)
		})
		return
	}
	request, sentAt := appendMessage(t.group, t.epoch, r), time.Now()
	request.GetAppend().History = ranges
	request.GetAppend().PromiseMs = uint32(promise.Milliseconds())
	request.GetAppend().CompletesQuorum = g.markRequest(p.node, r)
	p.call(request, true, func(m *wire.RaftMessage, err error) {
		reply := m.GetAppendReply()
		switch {
		case err != nil:
		case reply == nil:
			err = unexpectedResponse(m)
		case reply.Diverged:
			err = errDiverged
			t.noteDivergence(p.node)
		case complete && reply.Term == r.Term:
			t.noteAgreement(p.node, r.Term)
		}
		finish(reply, sentAt, err)
	})
	t.hints.appended(p.node, r)
}

// ownGroup returns the transport's group, or nil unless it is running.
func (t *transport) ownGroup() *group {
	if g := t.h.group(t.group); g != nil && g.trans == t {
		return g
	}
	return nil
}

var errReplaced = errors.New("consensus: entries were read while the log changed")

// replaced reports whether the log may have changed while Raft built the request. A deposed leader
// keeps sending while its successor overwrites its entries, so a request could mix old and new
// entries into a log that no replica has. Raft raises its term before it deletes entries, so
// comparing terms detects that. A placeholder shows that a snapshot truncated the log meanwhile.
func (t *transport) replaced(r *raft.AppendEntriesRequest) bool {
	for _, e := range r.Entries {
		if e.Type == logPlaceholder {
			return true
		}
	}
	g := t.h.group(t.group)
	return g != nil && g.instance().CurrentTerm() != r.Term
}

// isFirstProbe reports whether r is the leader's first log comparison with node in this term.
// Replication waits for the response, so r must not be batched.
func (t *transport) isFirstProbe(node string, r *raft.AppendEntriesRequest) bool {
	if r.PrevLogEntry == 0 { // a heartbeat
		return false
	}
	t.probeMu.Lock()
	defer t.probeMu.Unlock()
	if r.Term <= t.probedTerm[node] {
		return false
	}
	t.probedTerm[node] = r.Term
	return true
}

// handleReply records a reply, copies it into to, and returns the error to report to Raft.
func (t *transport) handleReply(node string, r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse, reply *wire.AppendEntriesReply, err error) error {
	if err == nil {
		t.catchingUp.observe(node, reply)
		*to = raft.AppendEntriesResponse{
			RPCHeader: header(node), Term: reply.Term, LastLog: reply.LastLog, Success: reply.Success, NoRetryBackoff: reply.NoRetryBackoff,
		}
		if !to.Success && reply.Doubtful && uncommitted(r) {
			err = errCatchingUp
		}
	}
	t.progress.observe(node, r, to, err)
	return err
}

// count adds the commands of r to those copied to the peer.
func (p *peer) count(r *raft.AppendEntriesRequest) {
	n := 0
	for _, e := range r.Entries {
		if e.Type == raft.LogCommand {
			n += commandCount(e.Data)
		}
	}
	p.copies.Add(uint64(n))
}

func (t *transport) RequestVote(id raft.ServerID, _ raft.ServerAddress, r *raft.RequestVoteRequest, to *raft.RequestVoteResponse) error {
	m, err := t.askVoter(id, &wire.RaftMessage{Group: t.group, Epoch: t.epoch, Body: &wire.RaftMessage_Vote{Vote: &wire.RequestVote{
		Term: r.Term, LastLogIndex: r.LastLogIndex, LastLogTerm: r.LastLogTerm, LeadershipTransfer: r.LeadershipTransfer,
		History: t.logs.lineage.committed(),
	}}})
	if err != nil {
		return err
	}
	v := m.GetVoteReply()
	if v == nil {
		return unexpectedResponse(m)
	}
	*to = raft.RequestVoteResponse{RPCHeader: header(string(id)), Term: v.Term, Granted: v.Granted}
	return nil
}

func (t *transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, r *raft.RequestPreVoteRequest, to *raft.RequestPreVoteResponse) error {
	m, err := t.askVoter(id, preVote(t.group, t.epoch, r.Term, r.LastLogIndex, r.LastLogTerm))
	if err != nil {
		return err
	}
	v := m.GetPreVoteReply()
	if v == nil {
		return unexpectedResponse(m)
	}
	*to = raft.RequestPreVoteResponse{RPCHeader: header(string(id)), Term: v.Term, Granted: v.Granted}
	return nil
}

// askVoter requests a vote or a pre-vote. It fails if the replica may have lost data, however its
// campaign began. It checks again afterwards, because the voter's handshake can reveal an old disk.
func (t *transport) askVoter(id raft.ServerID, request *wire.RaftMessage) (*wire.RaftMessage, error) {
	g := t.h.group(t.group)
	if g == nil || g.lossState() != lossNone {
		return nil, errCannotCampaign
	}
	if g.promise.left() > 0 { // a candidate counts its own vote
		return nil, errPromised
	}
	if vote := request.GetVote(); vote != nil {
		vote.ReleasedTerm = g.promise.released()
	}
	reply, err := t.h.peer(string(id)).callWait(request, false)
	if g.lossState() != lossNone {
		return nil, errCannotCampaign
	}
	return reply, err
}

func preVote(group uint32, epoch, term, lastIndex, lastTerm uint64) *wire.RaftMessage {
	return &wire.RaftMessage{Group: group, Epoch: epoch, Body: &wire.RaftMessage_PreVote{PreVote: &wire.RequestVote{
		Term: term, LastLogIndex: lastIndex, LastLogTerm: lastTerm,
	}}}
}

func (t *transport) TimeoutNow(id raft.ServerID, _ raft.ServerAddress, _ *raft.TimeoutNowRequest, to *raft.TimeoutNowResponse) error {
	_, err := t.h.peer(string(id)).callWait(t.takeoverRequest(), false)
	to.RPCHeader = header(string(id))
	return err
}

// takeoverRequest gives up the leader's lease, and returns the request that makes a voter campaign.
func (t *transport) takeoverRequest() *wire.RaftMessage {
	request := &wire.TimeoutNow{ReleasedTerm: t.ownGroup().releaseLease()}
	return &wire.RaftMessage{Group: t.group, Epoch: t.epoch, Body: &wire.RaftMessage_TimeoutNow{TimeoutNow: request}}
}

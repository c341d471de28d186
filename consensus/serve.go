package consensus

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// Serve handles the Raft messages on an inbound stream from node, and closes the stream when it
// returns. It returns nil at EOF or when the Host closes, and otherwise the error that ended the
// stream. The caller must have authenticated node.
func (h *Host) Serve(node string, s Stream) error {
	defer s.Close()
	release, err := h.trackStream(s)
	if err != nil {
		return err
	}
	defer release()
	p := h.peer(node)
	p.retry()
	defer p.packer.Agree(nil) // the next process of the node may be of an older release
	r, known := wire.NewReader(s, wire.NodeFrame), false
	for {
		m, err := r.Raft()
		if err != nil {
			p.failAll(fmt.Errorf("consensus: stream from %s ended: %w", node, err))
			if errors.Is(err, io.EOF) || h.ctx.Err() != nil {
				return nil
			}
			return err
		}
		if m.GetLife() != nil || !known {
			if err := h.checkHandshake(p, m.GetLife()); err != nil {
				return err
			}
			if !known {
				defer p.trackInbound()()
			}
			known = true
			continue
		}
		if b := m.GetBeats(); b != nil {
			h.handleBeats(p, m.Id, b)
			continue
		}
		if b := m.GetBeatReplies(); b != nil {
			p.beats.handleReplies(m.Id, b)
			continue
		}
		if err := h.admit(node, m); err != nil {
			if !isResponse(m) {
				h.refuse(p, m, err.Error())
			}
			continue
		}
		if !h.checkEpoch(m.Group, m.Epoch) {
			h.rejectEpoch(p, m)
			continue
		}
		if isResponse(m) {
			p.complete(m.Id, m, nil)
			continue
		}
		if g := h.group(m.Group); g == nil {
			if m.GetAppend() != nil {
				h.join(m.Group)
			}
			h.refuse(p, m, reasonNoGroup)
		} else if m.GetFindTip() != nil {
			g.handleFindTip(p, m)
		} else if m.GetFindPlace() != nil {
			g.handleFindPlace(p, m)
		} else if !g.requests.push(p, m) {
			h.refuse(p, m, reasonQueueFull)
		}
	}
}

// Error texts of rejected peer requests.
const (
	reasonNoGroup   = "the group is not on this node"
	reasonQueueFull = "too many requests are queued"
)

func (h *Host) refuse(p *peer, m *wire.RaftMessage, why string) {
	if m.Id != 0 {
		a := responseMessage(m.Group, m.Id, nil, errors.New(why))
		a.Epoch = h.epochs.get(m.Group)
		_ = p.send(a, false)
	}
}

// requestQueue holds the peer requests for one group, in order. A goroutine runs only while it is
// not empty.
type requestQueue struct {
	g *group

	mu    sync.Mutex
	queue []queuedRequest
	bytes int
	busy  bool
	// leader is the node that last sent an AppendEntries. pending counts its requests that wait for
	// Raft, and lastContact is when one last arrived or completed.
	leader      string
	pending     int
	lastContact time.Time
}

// lastContactWith returns the time of the last contact with leader. A pending request counts as
// contact now: if the local disk is slow, the leader sends nothing because it is waiting for the
// response.
func (b *requestQueue) lastContactWith(leader string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.leader != leader:
		return time.Time{}
	case b.pending > 0:
		return time.Now()
	}
	return b.lastContact
}

func (it queuedRequest) isAppend() bool { return it.beat != nil || it.m.GetAppend() != nil }

// finish records that Raft has handled a request.
func (b *requestQueue) finish(it queuedRequest) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if it.isAppend() && it.from.node == b.leader && b.pending > 0 {
		b.pending--
		b.lastContact = time.Now()
	}
}

// queuedRequest is a request; one of m and beat is set.
type queuedRequest struct {
	from       *peer
	m          *wire.RaftMessage
	beat       *wire.Beat
	id         uint64 // of beat
	size       int
	receivedAt time.Time
}

// push queues a request. It returns false if the queue is full.
func (b *requestQueue) push(from *peer, m *wire.RaftMessage) bool {
	size := 0
	for _, e := range m.GetAppend().GetEntries() {
		size += len(e.Data)
	}
	return b.add(queuedRequest{from: from, m: m, size: size})
}

// pushBeat is like push for a batched heartbeat.
func (b *requestQueue) pushBeat(from *peer, id uint64, beat *wire.Beat) bool {
	return b.add(queuedRequest{from: from, beat: beat, id: id})
}

func (b *requestQueue) add(it queuedRequest) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) >= maxQueuedRequests || len(b.queue) > 0 && b.bytes+it.size > maxQueuedRequestBytes {
		return false
	}
	it.receivedAt = time.Now()
	if it.isAppend() {
		if b.leader != it.from.node {
			b.leader, b.pending = it.from.node, 0
		}
		b.pending++
		b.lastContact = it.receivedAt
	}
	b.queue = append(b.queue, it)
	b.bytes += it.size
	if !b.busy {
		b.busy = b.g.start(b.work)
	}
	return true
}

// work passes requests to Raft one at a time, as its main loop handles them.
func (b *requestQueue) work() {
	ch := make(chan raft.RPCResponse, 1)
	for {
		b.mu.Lock()
		if len(b.queue) == 0 {
			b.queue, b.busy = nil, false
			b.mu.Unlock()
			return
		}
		it := b.queue[0]
		b.queue[0] = queuedRequest{}
		b.queue = b.queue[1:]
		b.bytes -= it.size
		b.mu.Unlock()
		ok := b.handle(it, ch)
		b.finish(it)
		if !ok {
			ch = make(chan raft.RPCResponse, 1) // Raft may still respond on the old channel
		}
	}
}

func (b *requestQueue) handle(it queuedRequest, ch chan raft.RPCResponse) bool {
	if b.g.refuseDiverged(it) {
		return true
	}
	c, err := it.request()
	var resp raft.RPCResponse
	r, appends := c.(*raft.AppendEntriesRequest)
	if appends {
		b.g.logs.rebase(r)
	}
	cut, d := false, b.g.lossState()
	resp.Response = b.g.keepPromise(it, c)
	if err == nil && resp.Response == nil {
		resp.Response, cut, err = b.g.filterRequest(d, c)
	}
	if err == nil && appends {
		err = b.g.admitEntries(r)
	}
	if err == nil && appends {
		err = b.g.makePromise(it.from.node, r.Term, it.askedPromise())
	}
	if err == nil && resp.Response == nil {
		if appends {
			c = clampCommit(r)
		}
		resp, err = b.g.deliver(raft.RPC{Command: c, RespChan: ch}, ch)
	}
	if err == nil {
		err = resp.Error
	}
	result, answered := resp.Response.(*raft.AppendEntriesResponse)
	if theirs := it.m.GetAppend().GetHistory(); len(theirs) > 0 && answered && err == nil && result.Term == r.Term {
		b.g.logs.lineage.adopt(theirs)
	}
	accepted := answered && err == nil && result.Success
	if accepted && it.expectsResponse() {
		b.g.observeCommit(r, it.sentAt())
		b.g.observeLeader(it.from, r.Term)
	}
	if b.g.h.down() == nil {
		it.respond(b.g.epoch, resp.Response, err, d.mustCatchUp(), cut)
	}
	if accepted && it.m.GetAppend().GetCompletesQuorum() {
		err = b.g.commitStored(it.from.node, r, ch)
	}
	return err == nil
}

// clampCommit limits a request's commit index to the entries that the request proves to match the
// leader's log. This is rule 5 of AppendEntries in figure 2 of the Raft paper: min(leaderCommit,
// index of last new entry). hashicorp/raft uses the end of the follower's log instead. A deposed
// leader may have uncommitted entries there, and applying them would make its data diverge
// permanently.
//
// The result is a copy, because observeCommit needs the original index.
func clampCommit(r *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	last := r.PrevLogEntry
	if n := len(r.Entries); n > 0 {
		last = r.Entries[n-1].Index
	}
	s := *r
	s.LeaderCommitIndex = min(r.LeaderCommitIndex, last)
	return &s
}

// expectsResponse reports whether the request comes from the sender's Raft, unlike a commit hint.
func (it queuedRequest) expectsResponse() bool { return it.beat != nil || it.m.Id != 0 }

// sentAt returns the earliest time at which the request can have been created, ignoring transit
// time.
func (it queuedRequest) sentAt() time.Time {
	if it.beat != nil {
		return it.receivedAt.Add(-heartbeatBatchDelay)
	}
	return it.receivedAt
}

func (it queuedRequest) request() (any, error) {
	if it.beat != nil {
		return beatRequest(it.from.node, it.beat), nil
	}
	return decodeRequest(it.from.node, it.m)
}

// respond sends Raft's response. doubtful reports possible data loss to the leader. cut means that
// entries were stripped from the request, so it must not count as successful.
func (it queuedRequest) respond(epoch uint64, response any, err error, doubtful, cut bool) {
	if it.beat != nil {
		r := beatReply(response, err)
		r.Doubtful = doubtful && r.Error == ""
		it.from.beats.reply(it.id, r)
		return
	}
	if it.m.Id == 0 {
		return
	}
	m := responseMessage(it.m.Group, it.m.Id, response, err)
	m.Epoch = epoch
	if r := m.GetAppendReply(); r != nil && doubtful {
		r.Doubtful, r.Success = true, r.Success && !cut
	}
	_ = it.from.send(m, false)
}

// deliver gives an RPC to the group's Raft and waits for the response.
func (g *group) deliver(rpc raft.RPC, ch <-chan raft.RPCResponse) (raft.RPCResponse, error) {
	stopped := g.instance().stopped
	_, elects := rpc.Command.(*raft.TimeoutNowRequest)
	if elects && g.lossState() != lossNone {
		return raft.RPCResponse{}, errCannotCampaign // detected since the caller's check, such as during a pre-vote
	}
	if elects && g.promise.left() > 0 {
		return raft.RPCResponse{}, errPromised
	}
	select {
	case g.trans.rpc <- rpc:
	case <-stopped:
		return raft.RPCResponse{}, errClosed
	}
	select {
	case r := <-ch:
		return r, nil
	case <-stopped:
		return raft.RPCResponse{}, errClosed
	}
}

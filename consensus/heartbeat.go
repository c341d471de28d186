package consensus

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

const (
	// heartbeatBatchDelay is how long a heartbeat waits for those of other groups to the same node.
	// It is small compared with Raft's heartbeat interval.
	heartbeatBatchDelay = 20 * time.Millisecond
	// replyBatchDelay is how long a heartbeat reply waits for other replies.
	replyBatchDelay = 5 * time.Millisecond
	// maxHeartbeatBatch bounds the heartbeats or replies in one message.
	maxHeartbeatBatch = 4096
)

// heartbeatBatcher batches all groups' heartbeats (AppendEntries without entries; wire.Beat) and
// heartbeat replies to one peer. Any other message to the peer flushes the batch first, so each
// group's messages arrive in the order in which they were sent.
type heartbeatBatcher struct {
	p *peer

	mu      sync.Mutex
	next    uint64 // ID of the next heartbeat; independent of request IDs
	waiting map[uint64]beatDone
	out     []*wire.Beat // the last one has ID next-1
	replies []*wire.BeatReply
	first   uint64      // the id of the Beat that replies[0] answers
	timer   *time.Timer // calls flush
	due     time.Time   // when timer fires; zero if no flush is scheduled
}

// beatDone is called once with the reply to a heartbeat, or with an error.
type beatDone func(*wire.BeatReply, error)

func newHeartbeatBatcher(p *peer) *heartbeatBatcher {
	return &heartbeatBatcher{p: p, next: rand.Uint64(), waiting: map[uint64]beatDone{}}
}

// add queues a request without entries.
func (b *heartbeatBatcher) add(group uint32, epoch uint64, r *raft.AppendEntriesRequest, promiseMs uint32, done beatDone) {
	if !b.p.h.cfg.Trust.Shares(b.p.node, group) {
		go done(nil, errNotShared) // asynchronously, as in flush
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.out = append(b.out, &wire.Beat{
		Group: group, Epoch: epoch, Term: r.Term, PrevLogIndex: r.PrevLogEntry, PrevLogTerm: r.PrevLogTerm,
		LeaderCommit: r.LeaderCommitIndex, PromiseMs: promiseMs,
	})
	b.waiting[b.next] = done
	b.next++
	if len(b.out) >= maxHeartbeatBatch {
		b.flush()
		return
	}
	b.scheduleFlush(heartbeatBatchDelay)
}

// reply queues the reply to one of the peer's heartbeats.
func (b *heartbeatBatcher) reply(id uint64, r *wire.BeatReply) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.replies) == 0 {
		b.first = id
	}
	r.Offset = int64(id - b.first)
	b.replies = append(b.replies, r)
	if len(b.replies) >= maxHeartbeatBatch {
		b.flush()
		return
	}
	b.scheduleFlush(replyBatchDelay)
}

// scheduleFlush ensures a flush within d. The caller holds mu.
func (b *heartbeatBatcher) scheduleFlush(d time.Duration) {
	due := time.Now().Add(d)
	switch {
	case !b.due.IsZero() && !due.Before(b.due):
	case b.timer == nil:
		b.due, b.timer = due, time.AfterFunc(d, b.fire)
	default:
		b.due = due
		b.timer.Reset(d)
	}
}

func (b *heartbeatBatcher) fire() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.flush()
}

// flushThen flushes the batch and calls send, with nothing in between.
func (b *heartbeatBatcher) flushThen(send func() error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.flush()
	return send()
}

// flush sends the queued replies and heartbeats. The caller holds mu.
func (b *heartbeatBatcher) flush() {
	b.due = time.Time{}
	if len(b.replies) > 0 {
		_ = b.p.push(&wire.RaftMessage{Id: b.first, Body: &wire.RaftMessage_BeatReplies{BeatReplies: &wire.BeatReplies{Replies: b.replies}}}, false)
		b.replies = nil
	}
	if len(b.out) == 0 {
		return
	}
	n := uint64(len(b.out))
	from := b.next - n
	m := &wire.RaftMessage{Id: from, Body: &wire.RaftMessage_Beats{Beats: &wire.Beats{Beats: b.out}}}
	err := b.p.push(m, false)
	b.out = nil
	if err != nil {
		go b.fail(from, n, err) // asynchronously, because locks are held here
		return
	}
	time.AfterFunc(b.p.timeout(m), func() { b.fail(from, n, errTimeout) })
}

// fail completes the n heartbeats starting at ID from with err, if they are still pending.
func (b *heartbeatBatcher) fail(from, n uint64, err error) {
	for id := from; id != from+n; id++ {
		b.complete(id, nil, err)
	}
}

// failAll fails all pending heartbeats after a stream has broken.
func (b *heartbeatBatcher) failAll(err error) {
	b.mu.Lock()
	lost := b.waiting
	b.waiting, b.out = map[uint64]beatDone{}, nil
	b.mu.Unlock()
	for _, done := range lost {
		done(nil, err)
	}
}

// complete calls the callback of a heartbeat, if it is still pending.
func (b *heartbeatBatcher) complete(id uint64, r *wire.BeatReply, err error) {
	b.mu.Lock()
	done := b.waiting[id]
	delete(b.waiting, id)
	b.mu.Unlock()
	if done == nil {
		return
	}
	if err == nil && r.Error != "" {
		r, err = nil, &peerError{b.p.node, r.Error}
	}
	done(r, err)
}

// handleReplies processes a batch of replies from the peer.
func (b *heartbeatBatcher) handleReplies(first uint64, m *wire.BeatReplies) {
	for _, r := range m.Replies {
		b.complete(first+uint64(r.Offset), r, nil)
	}
}

// handleBeats dispatches a peer's heartbeats to the request queues of their groups.
func (h *Host) handleBeats(p *peer, first uint64, m *wire.Beats) {
	for i, beat := range m.Beats {
		id := first + uint64(i)
		if !h.cfg.Trust.Shares(p.node, beat.Group) {
			p.beats.reply(id, &wire.BeatReply{Error: errNotShared.Error()})
		} else if !h.checkEpoch(beat.Group, beat.Epoch) {
			h.rejectEpoch(p, &wire.RaftMessage{Group: beat.Group})
			p.beats.reply(id, &wire.BeatReply{Error: errStaleEpoch.Error()})
		} else if g := h.group(beat.Group); g == nil {
			h.join(beat.Group)
			p.beats.reply(id, &wire.BeatReply{Error: reasonNoGroup})
		} else if !g.requests.pushBeat(p, id, beat) {
			p.beats.reply(id, &wire.BeatReply{Error: reasonQueueFull})
		}
	}
}

// beatRequest converts a node's heartbeat to a Raft request.
func beatRequest(node string, b *wire.Beat) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		RPCHeader: header(node), Term: b.Term, PrevLogEntry: b.PrevLogIndex, PrevLogTerm: b.PrevLogTerm, LeaderCommitIndex: b.LeaderCommit,
	}
}

// beatReply converts Raft's response to a heartbeat to its wire form.
func beatReply(response any, err error) *wire.BeatReply {
	r, ok := response.(*raft.AppendEntriesResponse)
	if err == nil && !ok {
		err = errors.New("no response to AppendEntries")
	}
	if err != nil {
		return &wire.BeatReply{Error: err.Error()}
	}
	return &wire.BeatReply{Term: r.Term, LastLog: r.LastLog, Success: r.Success, NoRetryBackoff: r.NoRetryBackoff}
}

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
	// heartbeatBatchDelay is how long a heartbeat that is due waits for those of other groups to the same
	// node. It is small compared with Raft's heartbeat interval.
	heartbeatBatchDelay = 20 * time.Millisecond
	// heartbeatJitter is how much later than planned Raft's timers usually fire, at most.
	heartbeatJitter = 5 * time.Millisecond
	// maxRepeatDelay bounds the wait of a request that repeats the commit index, whose sender may be
	// deposed meanwhile.
	maxRepeatDelay = 200 * time.Millisecond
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
	waiting map[uint64]pendingBeat
	out     []*wire.Beat // the last one has ID next-1
	replies []*wire.BeatReply
	first   uint64      // the id of the Beat that replies[0] answers
	timer   *time.Timer // calls flush
	due     time.Time   // when timer fires; zero if no flush is scheduled
	batch   *beatBatch  // of out; nil if that is empty
	flushed time.Time   // when heartbeats or replies last left
}

// beatBatch is the state of one message of heartbeats.
type beatBatch struct {
	sentAt     time.Time
	unanswered int
	timeout    *time.Timer // nil until the message is sent
}

type pendingBeat struct {
	batch *beatBatch
	done  beatDone
}

// beatDone is called once with the reply to a heartbeat and the time at which that left, or with an error.
type beatDone func(reply *wire.BeatReply, sentAt time.Time, err error)

// longestPause returns how long Raft may pause between an answer and its next heartbeat. It pauses at
// least half as long.
func (g *group) longestPause() time.Duration { return min(g.cfg.Heartbeat, g.heartbeat()) * 2 / 5 }

// heartbeatDelay returns how long a heartbeat to node may wait for another message: until Raft's longest
// pause is over. All groups' heartbeats are waiting by then, so they leave together, are answered together,
// and stay in step. No timeout changes, because Raft could have paused that long itself.
func (g *group) heartbeatDelay(node string, term uint64) time.Duration {
	if g == nil || !g.timing.upgraded.Load() {
		return 0
	}
	return time.Until(g.trans.progress.get(node, term).lastContact.Add(g.longestPause() + heartbeatJitter))
}

// awaitSilence holds back a heartbeat while node keeps accepting the group's other requests, which serve as
// heartbeats at both ends. It reports false if this node has stopped replicating to node meanwhile.
func (g *group) awaitSilence(node string, term uint64) bool {
	waited := false
	for g != nil && g.timing.upgraded.Load() {
		n := g.trans.progress.get(node, term)
		shortestLeft := time.Until(n.lastContact.Add(g.longestPause() / 2))
		if n.since.IsZero() || shortestLeft <= 0 { // the last answer may have been to a heartbeat
			break
		}
		select {
		case <-time.After(max(shortestLeft, g.heartbeatDelay(node, term)-heartbeatBatchDelay)):
			waited = true
		case <-g.instance().stopped:
			return false
		}
	}
	return !waited || g.replicatesTo(node, term)
}

func (g *group) replicatesTo(node string, term uint64) bool {
	r := g.instance()
	_, isMember := find(g.replicas(r), node)
	return isMember && r.CurrentTerm() == term && r.State() == raft.Leader
}

func newHeartbeatBatcher(p *peer) *heartbeatBatcher {
	return &heartbeatBatcher{p: p, next: rand.Uint64(), waiting: map[uint64]pendingBeat{}}
}

// add queues a heartbeat for up to delay, or heartbeatBatchDelay if that is longer.
func (b *heartbeatBatcher) add(beat *wire.Beat, delay time.Duration, done beatDone) {
	if !b.p.h.cfg.Trust.Shares(b.p.node, beat.Group) {
		go done(nil, time.Time{}, errNotShared) // asynchronously, as in flush
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.batch == nil {
		b.batch = new(beatBatch)
	}
	b.batch.unanswered++
	b.out = append(b.out, beat)
	b.waiting[b.next] = pendingBeat{b.batch, done}
	b.next++
	if len(b.out) >= maxHeartbeatBatch {
		b.flush()
		return
	}
	b.scheduleFlush(max(delay, heartbeatBatchDelay))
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
	if !b.due.IsZero() {
		b.due = time.Time{}
		b.timer.Stop()
	}
	if len(b.replies) == 0 && len(b.out) == 0 {
		return
	}
	b.flushed = time.Now()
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
	batch := b.batch
	b.out, b.batch, batch.sentAt = nil, nil, b.flushed
	err := b.p.push(m, false)
	if err != nil {
		go b.fail(from, n, err) // asynchronously, because locks are held here
		return
	}
	batch.timeout = time.AfterFunc(b.p.timeout(m), func() { b.fail(from, n, errTimeout) })
}

// flushedWithin reports whether heartbeats or replies have left within d.
func (b *heartbeatBatcher) flushedWithin(d time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.flushed) < d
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
	b.waiting, b.out, b.batch = map[uint64]pendingBeat{}, nil, nil
	b.mu.Unlock()
	for _, beat := range lost {
		beat.done(nil, time.Time{}, err)
	}
}

// complete calls the callback of a heartbeat, if it is still pending.
func (b *heartbeatBatcher) complete(id uint64, r *wire.BeatReply, err error) {
	b.mu.Lock()
	beat, pending := b.waiting[id]
	if !pending {
		b.mu.Unlock()
		return
	}
	delete(b.waiting, id)
	beat.batch.unanswered--
	if beat.batch.unanswered == 0 && beat.batch.timeout != nil {
		beat.batch.timeout.Stop()
	}
	sentAt := beat.batch.sentAt
	b.mu.Unlock()
	if err == nil && r.Error != "" {
		r, err = nil, &peerError{b.p.node, r.Error}
	}
	beat.done(r, sentAt, err)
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

// beatOf converts a Raft request without entries to a heartbeat.
func (t *transport) beatOf(r *raft.AppendEntriesRequest, promise time.Duration) *wire.Beat {
	return &wire.Beat{
		Group: t.group, Epoch: t.epoch, Term: r.Term, PrevLogIndex: r.PrevLogEntry, PrevLogTerm: r.PrevLogTerm,
		LeaderCommit: r.LeaderCommitIndex, PromiseMs: uint32(promise.Milliseconds()),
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

package consensus

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// proposal is a queued command and its callbacks.
type proposal struct {
	command  []byte
	onSubmit func() // may be nil
	done     func(any, error)
	deferred bool // it waits for an urgent command; see groupCommit
}

// proposer submits one group's commands to Raft, batching the queued commands into one entry. Up to
// Config.Depth entries are in flight. Each has a worker goroutine, which exits when the queue is
// empty. If the voters are far apart, more workers start at even intervals; see nextWorker.
type proposer struct {
	g *group
	// order is held from taking a batch until Raft has it, so that entries
	// follow each other as their commands did. It is a channel because Raft may
	// take until a timeout, and waiting for a mutex stops the time of testing/synctest.
	order chan struct{}

	mu      sync.Mutex
	waiting []proposal
	bytes   int
	urgent  int // of those waiting
	running int
	newest  *batch
	failing *batch // the newest batch at the time of a failure, until it completes
	epoch   uint64 // of the chain of entries, see entry
	number  uint64
	refused time.Time // since when Raft has rejected commands because of a transfer
	pacing  bool      // a worker is waiting for its start time
	paused  bool      // no entries are submitted; see pause
	idle    chan struct{}
	rtt     rttSample
	commit  groupCommit
}

// batch is one in-flight entry.
type batch struct {
	proposals []proposal
	start     time.Time
	prev      <-chan struct{} // closed when the previous batch has completed
	answered  chan struct{}
	// behind holds the proposals that were queued or arrived during a failure. They fail after this
	// batch completes. Guarded by proposer.mu.
	behind []proposal
}

// Propose submits a command to a group's Raft log without blocking. done is called exactly once,
// with the result of Machine.Apply or an error, and must return quickly. The caller must not modify
// command before then. Callbacks run in the order of the Propose calls, except that a command that
// cannot be queued is rejected immediately.
//
// The error is a *wire.Error. After too_large, overloaded and not_leader (which names the leader,
// if known), the command has had no effect. After unavailable, the outcome is unknown. When a
// queued command fails, all commands queued behind it fail too.
func (h *Host) Propose(id uint32, command []byte, done func(result any, err error)) {
	h.ProposeTold(id, command, nil, done)
}

// ProposeTold is like Propose, but also calls onSubmit, if not nil, when the command leaves the
// queue and is passed to Raft for replication. onSubmit must return quickly.
func (h *Host) ProposeTold(id uint32, command []byte, onSubmit func(), done func(result any, err error)) {
	if len(command) > EntryBytes {
		done(nil, wire.TooLarge("command", uint64(len(command)), EntryBytes))
		return
	}
	g := h.group(id)
	if g == nil {
		done(nil, noGroup(id))
		return
	}
	deferrable := h.cfg.Deferrable != nil && h.cfg.Deferrable(command)
	if err := g.proposer.add(proposal{command: command, onSubmit: onSubmit, done: done}, deferrable); err != nil {
		done(nil, err)
	}
}

// newChain starts a new chain of entries.
func (l *proposer) newChain() { l.epoch, l.number = rand.Uint64(), 0 }

// add queues a command. An error is definite and independent of earlier commands, so it can be
// reported before they complete.
func (l *proposer) add(p proposal, deferrable bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) >= QueuedCommands || len(l.waiting) > 0 && l.bytes+len(p.command) > QueuedBytes {
		return l.overloaded(len(l.waiting))
	}
	if l.failing != nil {
		if n := len(l.failing.behind); n >= 2*QueuedCommands {
			return l.overloaded(n)
		}
		l.failing.behind = append(l.failing.behind, p)
		return nil
	}
	if worker := l.nextWorker(); worker != nil {
		if !l.g.h.startWorker(worker) {
			return shuttingDown()
		}
		l.running++
	}
	now := time.Now()
	p.deferred = l.commit.defers(deferrable, now)
	l.waiting = append(l.waiting, p)
	l.bytes += len(p.command)
	if !p.deferred {
		l.urgent++
	}
	l.commit.queued(p, l.queueSize(), now)
	return nil
}

func (l *proposer) overloaded(waiting int) *wire.Error {
	return wire.Errorf(wire.CodeOverloaded, "group %d has %d commands waiting", l.g.cfg.ID, waiting).After(overloadRetryDelay)
}

func shuttingDown() *wire.Error {
	return wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
}

// startWorker is like start for a proposal worker. It fails once Close has begun.
func (h *Host) startWorker(fn func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closing || h.down() != nil {
		return false
	}
	h.proposing.Add(1)
	h.running.Go(func() {
		defer h.proposing.Done()
		fn()
	})
	return true
}

// run is the loop of one worker.
func (l *proposer) run() {
	for {
		b, future := l.next()
		if b == nil {
			return
		}
		o, err := l.await(future)
		if err == nil && !l.nextCarriesCommit(b) {
			l.g.hint(o.index, o.term)
		}
		<-b.prev
		l.complete(b, o, err)
		close(b.answered)
	}
}

// next submits a batch of queued commands to Raft. If there is none, it unregisters the worker and
// returns nil.
func (l *proposer) next() (*batch, raft.ApplyFuture) {
	l.order <- struct{}{}
	defer func() { <-l.order }()
	l.awaitMoreCommands()
	l.mu.Lock()
	b, e := l.take()
	if b == nil {
		l.workerDone()
		l.mu.Unlock()
		return nil, nil
	}
	l.mu.Unlock()
	r := l.g.instance()
	if r.State() != raft.Leader || l.g.h.s.stall.stalled() {
		return b, refusedFuture{raft.ErrNotLeader}
	}
	for _, p := range b.proposals {
		if p.onSubmit != nil {
			p.onSubmit()
		}
	}
	return b, r.Apply(e.encode(), l.g.h.cfg.ProposeTimeout)
}

// take removes the next batch from the queue. The caller holds mu.
func (l *proposer) take() (*batch, entry) {
	n, size := 0, 0
	for n < len(l.waiting) && (n == 0 || size+len(l.waiting[n].command) <= EntryBytes) {
		size += len(l.waiting[n].command)
		n++
	}
	if n == 0 || l.paused {
		return nil, entry{}
	}
	b := &batch{proposals: l.waiting[:n:n], start: time.Now(), answered: make(chan struct{})}
	l.waiting = l.waiting[n:]
	l.bytes -= size
	l.urgent -= countUrgent(b.proposals)
	if l.newest != nil {
		b.prev = l.newest.answered
	} else {
		b.prev = closedChannel
	}
	l.newest = b
	l.commit.submitted(b.start)
	e := entry{stamp: l.g.h.cfg.Now().UnixMilli(), epoch: l.epoch, number: l.number, commands: make([][]byte, n)}
	l.number++
	for i, p := range b.proposals {
		e.commands[i] = p.command
	}
	return b, e
}

var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// nextCarriesCommit records that b is committed, and reports whether its hint can be saved because the next
// entry leaves at once. A follower syncs that entry before it applies b, so a node with CPU to spare, which
// has no commit window, always sends the hint.
func (l *proposer) nextCarriesCommit(b *batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commit.expected = min(countUrgent(b.proposals)+l.urgent, fullEntry)
	hasNext := l.urgent > 0 && !l.paused
	return hasNext && l.commit.window() > 0 && l.entryDelay() == 0
}

// await waits for an entry's outcome. It has a timeout, because Raft may abandon a future when it
// stops.
func (l *proposer) await(f raft.ApplyFuture) (*outcome, error) {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	timeout := l.g.quorumTimeout(l.g.h.cfg.ProposeTimeout)
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case err := <-done:
		if err != nil {
			return nil, l.translate(err)
		}
	case <-timer.C:
		return nil, wire.Errorf(wire.CodeUnavailable, "group %d did not commit within %v", l.g.cfg.ID, timeout)
	case <-l.g.h.ctx.Done():
		return nil, wire.Errorf(wire.CodeUnavailable, "the node is shutting down")
	}
	o, _ := f.Response().(*outcome)
	switch {
	case o == nil: // the store broke while applying
		return nil, wire.Errorf(wire.CodeUnavailable, "storage failed")
	case o.void:
		return nil, l.g.notLeader()
	}
	return o, nil
}

// translate converts a Raft error to the error of the affected commands.
func (l *proposer) translate(err error) error {
	switch {
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		l.checkStuckTransfer()
		return l.g.notLeader()
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout):
		return l.g.notLeader()
	}
	return wire.Errorf(wire.CodeUnavailable, "group %d: %v", l.g.cfg.ID, err)
}

// notLeader returns a not_leader error that names the leader, if known.
func (g *group) notLeader() *wire.Error {
	e := wire.Errorf(wire.CodeNotLeader, "this node is not the leader of group %d", g.cfg.ID)
	if leader := g.leader(); leader != g.h.cfg.Node {
		e.Node = leader
	}
	return e
}

// complete calls the callbacks of a batch.
func (l *proposer) complete(b *batch, o *outcome, err error) {
	l.mu.Lock()
	if err != nil {
		// Queued commands fail too, after the in-flight batches. So do commands that arrive before
		// those callbacks have run.
		l.failing = l.newest
		l.failing.behind = append(l.failing.behind, l.waiting...)
		l.waiting, l.bytes, l.urgent = nil, 0, 0
		l.newChain()
	} else {
		l.refused = time.Time{}
	}
	l.mu.Unlock()
	for i, p := range b.proposals {
		if err != nil {
			p.done(nil, err)
		} else {
			p.done(o.results[i], nil)
		}
	}
	b.proposals = nil // l.newest keeps b alive
	for {
		behind := l.takeBehind(b)
		if len(behind) == 0 {
			return
		}
		for _, p := range behind {
			p.done(nil, l.g.notLeader())
		}
	}
}

// takeBehind removes and returns the proposals that must fail after b. Once there are none, new
// commands are accepted again.
func (l *proposer) takeBehind(b *batch) []proposal {
	l.mu.Lock()
	defer l.mu.Unlock()
	behind := b.behind
	b.behind = nil
	if len(behind) == 0 && l.failing == b {
		l.failing = nil
	}
	return behind
}

// refusedFuture is the future of a request that was never submitted to Raft.
type refusedFuture struct{ err error }

func (f refusedFuture) Error() error  { return f.err }
func (f refusedFuture) Response() any { return nil }
func (f refusedFuture) Index() uint64 { return 0 }

// checkStuckTransfer restarts Raft if a leadership transfer has made it reject commands for longer
// than transferTimeout.
func (l *proposer) checkStuckTransfer() {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch now := time.Now(); {
	case l.refused.IsZero():
		l.refused = now
	case now.Sub(l.refused) > transferTimeout:
		l.refused = time.Time{}
		l.g.start(func() { l.g.restart("a leadership transfer is stuck") })
	}
}

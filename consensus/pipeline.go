package consensus

import (
	"cmp"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// AppendEntriesPipeline lets the leader send requests without waiting for earlier responses.
func (t *transport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	if t.lazyGroup(string(id)) != nil {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return &pipeline{
		t: t, p: t.h.peer(string(id)),
		slots:  make(chan struct{}, maxPipelined),
		out:    make(chan raft.AppendFuture, 16*maxPipelined), // Raft consumes these promptly, but asynchronously
		closed: make(chan struct{}),
	}, nil
}

type pipeline struct {
	t      *transport
	p      *peer
	slots  chan struct{} // one per in-flight request
	out    chan raft.AppendFuture
	once   sync.Once
	closed chan struct{}

	mu    sync.Mutex
	order []*appendFuture // as sent
	last  sentCommit
}

// sentCommit is the commit index of a request, and when Raft made that.
type sentCommit struct {
	index uint64
	at    time.Time
}

// appendFuture is one pipelined request.
type appendFuture struct {
	start time.Time
	req   *raft.AppendEntriesRequest
	resp  *raft.AppendEntriesResponse
	err   error
	done  bool // guarded by the pipeline's mu until the future is delivered
}

func (f *appendFuture) Error() error                          { return f.err }
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.req }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.resp }

func (l *pipeline) AppendEntries(r *raft.AppendEntriesRequest, to *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if l.t.lazyGroup(l.p.node) != nil {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	select {
	case l.slots <- struct{}{}:
	case <-l.closed:
		return nil, errClosed
	case <-l.t.h.ctx.Done():
		return nil, errClosed
	}
	adapt := l.t.fitBacklog(l.p.node, r, true)
	f := &appendFuture{start: time.Now(), req: r, resp: to}
	l.mu.Lock()
	previous, idle := l.last, len(l.order) == 0
	l.order, l.last = append(l.order, f), sentCommit{r.LeaderCommitIndex, f.start}
	l.mu.Unlock()
	var delay time.Duration
	if idle { // so any news for the replica leaves at once, and takes a waiting request along
		delay = l.repeatDelay(previous, r)
	}
	l.t.append(l.p, r, to, delay, func(err error) {
		if adapt(err == nil && to.Success); err != nil {
			l.recordFailure(r)
		}
		l.finish(f, err)
	})
	return f, nil
}

// repeatDelay returns how long r may wait for the next heartbeats: not at all, unless it only repeats the
// commit index. Like a heartbeat, it leaves no later than Raft could have sent it.
func (l *pipeline) repeatDelay(previous sentCommit, r *raft.AppendEntriesRequest) time.Duration {
	if len(r.Entries) > 0 || r.LeaderCommitIndex != previous.index {
		return 0
	}
	latest := previous.at.Add(2 * l.t.h.cfg.CommitTimeout)
	return min(l.t.ownGroup().heartbeatDelay(l.p.node, r.Term), time.Until(latest), maxRepeatDelay)
}

// recordFailure makes the log keep the entries that Raft will send again.
func (l *pipeline) recordFailure(r *raft.AppendEntriesRequest) {
	l.t.progress.update(l.p.node, r.Term, func(n *replicaProgress) {
		select {
		case <-l.closed: // Raft has already left this pipeline
		default:
			n.retry = cmp.Or(n.retry, r.PrevLogEntry)
		}
	})
}

// finish marks f as done and delivers completed futures in send order. After a failed one, Raft
// stops consuming and may be blocked in AppendEntries. So finish never blocks: it closes the
// pipeline if the output channel is full.
func (l *pipeline) finish(f *appendFuture, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.err, f.done = err, true
	for len(l.order) > 0 && l.order[0].done {
		select {
		case l.out <- l.order[0]:
		default:
			l.once.Do(func() { close(l.closed) })
			return
		}
		l.order = l.order[1:]
		<-l.slots
	}
}

func (l *pipeline) Consumer() <-chan raft.AppendFuture { return l.out }

// Close delivers a final failed future, which stops Raft's consumer goroutine. If the store is
// broken, the sending goroutine exits in GetLog without stopping the consumer.
func (l *pipeline) Close() error {
	l.once.Do(func() { close(l.closed) })
	last := &appendFuture{start: time.Now(), req: &raft.AppendEntriesRequest{}, resp: &raft.AppendEntriesResponse{}, err: errClosed}
	for {
		select {
		case l.out <- last:
			return nil
		case <-l.out: // discard a future to make space
		}
	}
}

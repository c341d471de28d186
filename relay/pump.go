package relay

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/wire"
)

// A pump writes events for all sessions of a hub, with at most one worker per CPU and none when
// idle.
//
// A new event hands the pump its room's waiting cursors as one job. Apps take turns, as do the
// rooms of each app, one batch at a time. So an overloaded room or app cannot starve the others,
// however many jobs or rooms it has. A stalled peer blocks no worker: see Sender.
type pump struct {
	workers    int
	stats      *stats
	batchDelay atomic.Int64 // current batching delay, in nanoseconds
	storm      storm

	mu    sync.Mutex
	busy  int // running workers
	apps  map[string]*queue[*turn]
	turns queue[*queue[*turn]] // apps with jobs, each a queue of its rooms with jobs
	spare []*job               // finished jobs, for reuse
	// Sessions that batch for batchDelay, and for stormBatchDelay.
	delayed, stormDelayed delayQueue
}

// A delayQueue holds sessions that batch events for about the same time, so the oldest is due first.
type delayQueue struct {
	due   []dueSession
	timer *time.Timer
}

// A queue is a FIFO whose elements are all[first:].
type queue[T any] struct {
	all   []T
	first int
}

func (q *queue[T]) len() int { return len(q.all) - q.first }
func (q *queue[T]) add(x T)  { q.all = append(q.all, x) }

// next removes and returns the oldest element.
func (q *queue[T]) next() (x T) {
	x, q.all[q.first] = q.all[q.first], x
	q.first++
	if q.first > len(q.all)/2 {
		q.all = slices.Delete(q.all, 0, q.first)
		q.first = 0
	}
	return x
}

// A turn holds one room's jobs, oldest first.
type turn struct{ jobs []*job }

// A job is either a topic's woken cursors, or sessions that are ready to write the topic's events.
type job struct {
	topic    *topic
	cursors  []*cursor // nil in a job of sessions
	sessions []*Session
	since    time.Time
	at       int // index of the first element that no worker has taken
	open     int // batches in progress
}

// A dueSession is a session that batches events until the given time.
type dueSession struct {
	session *Session
	at      time.Time
}

const (
	// pumpBatchSize is how many sessions of a job a worker serves in a turn.
	pumpBatchSize = 32
	// pumpBytes bounds the frames of one write.
	pumpBytes = 64 << 10
	// chunkBytes limits what one cursor adds to a write, so that busy rooms take turns. A single
	// larger event still fits in a client frame.
	chunkBytes = 16 << 10
	// spareJobs limits the jobs kept for reuse, and spareSessions the capacity of each.
	spareJobs, spareSessions = 256, 1024
)

// minBatchDelay and maxBatchDelay bound how long a session batches events after a write. The first
// event after a pause is sent at once. Writing one event costs about as much CPU as writing thirty,
// so the delay grows with the pump's load.
const (
	minBatchDelay = 2 * time.Millisecond
	maxBatchDelay = 10 * time.Millisecond
)

func newPump(s *stats) *pump {
	p := &pump{workers: procs.Count(), stats: s, apps: map[string]*queue[*turn]{}}
	p.batchDelay.Store(int64(minBatchDelay))
	return p
}

// adapt raises the batching delay if a batch was queued for more than half of it, and otherwise
// lowers it.
func (p *pump) adapt(waited time.Duration) {
	g := time.Duration(p.batchDelay.Load())
	if waited > g/2 {
		g += g / 16
	} else {
		g -= g / 64
	}
	p.batchDelay.Store(int64(min(max(g, minBatchDelay), maxBatchDelay)))
}

// wake queues a job for the cursors that waited in t. It does not block.
func (p *pump) wake(t *topic, woken []*cursor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.job(t, time.Now()).cursors = woken
	p.maybeStartWorker()
}

// write queues a write for s.
func (p *pump) write(s *Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add(s, time.Now())
	p.maybeStartWorker()
}

// job appends an empty job to the topic's turn. p.mu must be held.
func (p *pump) job(t *topic, now time.Time) *job {
	var j *job
	if n := len(p.spare); n > 0 {
		j, p.spare = p.spare[n-1], p.spare[:n-1]
	} else {
		j = new(job)
	}
	j.topic, j.since = t, now
	if len(t.turn.jobs) == 0 {
		p.queueTopic(t)
	}
	t.turn.jobs = append(t.turn.jobs, j)
	return j
}

// queueTopic adds t to its app's queue. p.mu must be held.
func (p *pump) queueTopic(t *topic) {
	app := p.apps[t.id.App]
	if app == nil {
		app = new(queue[*turn])
		p.apps[t.id.App] = app
	}
	if app.len() == 0 {
		p.turns.add(app)
	}
	app.add(&t.turn)
}

// add queues s in the turn of s.room. p.mu must be held.
func (p *pump) add(s *Session, now time.Time) {
	jobs := s.room.turn.jobs
	if n := len(jobs); n > 0 {
		if last := jobs[n-1]; last.cursors == nil && last.at == 0 {
			last.sessions = append(last.sessions, s)
			return
		}
	}
	j := p.job(s.room, now)
	j.sessions = append(j.sessions, s)
}

// maybeStartWorker starts a worker if work is queued and the pool is not full. p.mu must be held.
func (p *pump) maybeStartWorker() {
	if p.busy < p.workers && p.turns.len() > 0 {
		p.busy++
		go p.work()
	}
}

// batching returns how long a session batches events after a write, and the queue to wait in.
func (p *pump) batching(subscribed, now time.Time) (time.Duration, *delayQueue) {
	if p.storm.delays(subscribed, now) {
		return stormBatchDelay, &p.stormDelayed
	}
	return time.Duration(p.batchDelay.Load()), &p.delayed
}

// writeAt schedules a write for s at the given time.
func (p *pump) writeAt(q *delayQueue, s *Session, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.due = append(q.due, dueSession{s, at})
	if len(q.due) == 1 {
		p.arm(q)
	}
}

// arm sets the timer to the first session that is due. p.mu must be held.
func (p *pump) arm(q *delayQueue) {
	wait := time.Until(q.due[0].at)
	if q.timer == nil {
		q.timer = time.AfterFunc(wait, func() { p.onTimer(q) })
		return
	}
	q.timer.Reset(wait)
}

// onTimer queues the sessions that are due.
func (p *pump) onTimer(q *delayQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	n := 0
	for n < len(q.due) && !q.due[n].at.After(now) {
		n++
	}
	if n > 0 {
		for _, d := range q.due[:n] {
			p.add(d.session, now)
		}
		q.due = slices.Delete(q.due, 0, n)
		p.maybeStartWorker()
	}
	if len(q.due) > 0 {
		p.arm(q)
	}
}

// buffers pools the workers' buffers. Each holds a full write plus one frame.
var buffers = sync.Pool{New: func() any {
	b := make([]byte, 0, wire.Headroom+pumpBytes+wire.ClientFrame)
	return &b
}}

// work serves batches until no job is left.
func (p *pump) work() {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	for {
		j, cursors, sessions := p.take()
		if j == nil {
			return
		}
		began := time.Now()
		waited := began.Sub(j.since) // read it now, because done may recycle j
		for _, c := range cursors {
			if c.session.woken(c) {
				c.session.write(buf)
			}
		}
		for _, s := range sessions {
			if s.begin() {
				s.write(buf)
			}
		}
		p.done(j)
		p.adapt(waited)
		p.stats.turn(waited, time.Since(began))
	}
}

// done completes one batch of j. Lock order: a topic before the pump.
func (p *pump) done(j *job) {
	p.mu.Lock()
	if j.open--; j.open > 0 || !j.taken() {
		p.mu.Unlock()
		return
	}
	t, woken := j.topic, j.cursors
	clear(j.sessions)
	*j = job{sessions: j.sessions[:0]}
	if len(p.spare) < spareJobs && cap(j.sessions) <= spareSessions {
		p.spare = append(p.spare, j)
	}
	p.mu.Unlock()
	if woken != nil {
		t.reuse(woken)
	}
}

// take returns the next job and a batch of it, or nil if there is no job.
func (p *pump) take() (j *job, cursors []*cursor, sessions []*Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns.len() == 0 {
		p.busy--
		return nil, nil, nil
	}
	app := p.turns.next()
	now := app.next()
	j = now.jobs[0]
	from := j.at
	j.at += pumpBatchSize
	j.open++
	if j.cursors != nil {
		cursors = j.cursors[from:min(j.at, len(j.cursors))]
	} else {
		sessions = j.sessions[from:min(j.at, len(j.sessions))]
	}
	if j.taken() {
		now.jobs = pop(now.jobs)
	}
	if len(now.jobs) > 0 {
		app.add(now)
	}
	if app.len() > 0 {
		p.turns.add(app)
	}
	p.maybeStartWorker()
	return j, cursors, sessions
}

// pop removes the first of a short list.
func pop[T any](all []*T) []*T {
	n := copy(all, all[1:])
	all[n] = nil
	return all[:n]
}

// taken reports whether every batch of the job has been handed to a worker.
func (j *job) taken() bool { return j.at >= max(len(j.cursors), len(j.sessions)) }

package attachment

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
)

// A workQueue holds the files that need attention, each once.
type workQueue struct {
	added trigger

	mu   sync.Mutex
	jobs map[fileRef]job
}

type job struct {
	due      time.Time
	failures int
}

func newWorkQueue() *workQueue { return &workQueue{added: make(trigger, 1), jobs: map[fileRef]job{}} }

// add makes a file due after a delay, unless it is due earlier.
func (q *workQueue) add(ref fileRef, delay time.Duration) {
	q.put(ref, job{due: time.Now().Add(delay)})
}

func (q *workQueue) put(ref fileRef, j job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	old, queued := q.jobs[ref]
	if j.failures = max(j.failures, old.failures); queued && old.due.Before(j.due) {
		j.due = old.due
	}
	q.jobs[ref] = j
	q.added.wake()
}

func (q *workQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.jobs)
}

// retryNow makes the files due whose last attempt has failed.
func (q *workQueue) retryNow() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for ref, j := range q.jobs {
		if j.failures > 0 {
			q.jobs[ref] = job{}
		}
	}
	q.added.wake()
}

// take removes the jobs that are due, and returns the time until the next one.
func (q *workQueue) take() (due map[fileRef]job, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	due, wait = map[fileRef]job{}, maxPassInterval
	for ref, j := range q.jobs {
		if j.due.After(now) {
			wait = min(wait, j.due.Sub(now))
		} else {
			due[ref] = j
			delete(q.jobs, ref)
		}
	}
	if len(q.jobs) == 0 {
		q.jobs = map[fileRef]job{} // frees the memory of a backlog
	}
	return due, wait
}

// run passes the due files to work until ctx ends. It retries those that work returns, after at most
// maxDelay of their number.
func (q *workQueue) run(ctx context.Context, maxDelay func(failed int) time.Duration, work func([]fileRef) (failed []fileRef)) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, batchDelay) {
		due, wait := q.take()
		if len(due) == 0 {
			q.added.wait(ctx, wait)
			continue
		}
		failed := work(slices.Collect(maps.Keys(due)))
		for _, ref := range failed {
			n := due[ref].failures
			q.put(ref, job{time.Now().Add(backoff.Exponential(watchInterval, maxDelay(len(failed)), n)), n + 1})
		}
	}
}

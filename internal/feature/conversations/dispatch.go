package conversations

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/internal/backoff"
)

const (
	// batchInterval is the shortest time between two batches of lists.
	batchInterval = 50 * time.Millisecond
	// updateInterval is how often a client gets the changes of its rooms. The first after a pause, and
	// changes of the inbox itself, do not wait.
	updateInterval = 250 * time.Millisecond
	// retryDelay follows an entry that could not be derived or delivered.
	retryDelay = 2 * time.Second
	// maxBatchLists limits the lists of one batch, and maxConcurrentRefreshes the batches.
	maxBatchLists, maxConcurrentRefreshes = 128, 256
)

// dispatch refreshes the lists that are due, in batches, until ctx ends.
func (s *Service) dispatch(ctx context.Context) {
	var batches errgroup.Group
	batches.SetLimit(maxConcurrentRefreshes)
	for ctx.Err() == nil {
		due, waiting := s.live.takeDue(s.cfg.Pressure.UpdateInterval(updateInterval))
		for _, lists := range due {
			for batch := range slices.Chunk(lists, maxBatchLists) {
				batches.Go(func() error {
					s.refresh(ctx, batch)
					return nil
				})
			}
		}
		if backoff.Sleep(ctx, s.cfg.Pressure.Stretch(batchInterval)); !waiting {
			select {
			case <-s.live.wake:
			case <-ctx.Done():
			}
		}
	}
	_ = batches.Wait() // they return no error
}

// schedule makes the list of a dirty entry wait for it. l.mu is held.
func (l *liveLists) schedule(e *entry) {
	w, due := e.list, l.epoch.Add(e.notBefore)
	if w.running {
		return
	}
	if w.send != nil && e != &w.self && w.nextUpdate.After(due) {
		due = w.nextUpdate
	}
	if _, waits := l.waiting[w]; !waits || due.Before(w.due) {
		l.waiting[w], w.due = struct{}{}, due
		signal(l.wake)
	}
}

// batchKey keeps lists that need only local replicas from waiting for other nodes, and all lists from
// waiting for the retries of others.
type batchKey struct {
	app             string
	remote, failing bool
}

func (w *list) batchKey() batchKey {
	key := batchKey{app: w.inbox.id.App}
	for _, e := range w.dirty {
		key.remote, key.failing = key.remote || e.source != nil, key.failing || e.absent || e.group == 0
	}
	return key
}

// takeDue returns the lists to refresh now, and whether others are waiting. Their next updates wait
// for interval.
func (l *liveLists) takeDue(interval time.Duration) (due map[batchKey][]*list, waiting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key := range l.changes {
		for e := l.byRoom[key]; e != nil; e = e.next {
			l.mark(e)
		}
	}
	clear(l.changes)
	due, now := map[batchKey][]*list{}, time.Now()
	for w := range l.waiting {
		if !w.due.After(now) {
			delete(l.waiting, w)
			w.running, w.nextUpdate = true, now.Add(interval)
			key := w.batchKey()
			due[key] = append(due[key], w)
		}
	}
	return due, len(l.waiting) > 0
}

// takeDirty returns the dirty conversations that are due.
func (l *liveLists) takeDirty(w *list) (taken []*entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.epoch)
	w.dirty = slices.DeleteFunc(w.dirty, func(e *entry) bool {
		if e.list != nil && e != &w.self && e.notBefore <= now {
			e.dirty, taken = false, append(taken, e)
		}
		return e.list == nil || !e.dirty
	})
	if len(w.dirty) == 0 {
		w.dirty = nil
	}
	return taken
}

// settle records where the room of a derived item is watched. The entry is not derived again during
// pause, and in any case after it if retry is set.
func (l *liveLists) settle(it *item, retry bool, pause time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := it.watched
	if e.list == nil {
		return
	}
	e.setSource(it.source)
	e.group, e.absent, e.notBefore = it.group, !it.found, time.Since(l.epoch)+pause
	if it.cutOff {
		l.cutOff[it.group] = true
	}
	// The end of a cut marks its entries, so they need no retries.
	if retry && (it.reached || !it.cutOff) || it.source != nil && it.source.ended {
		l.mark(e)
	}
}

// drop removes the entry of a room that the user is no longer in.
func (l *liveLists) drop(it *item) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if it.watched.list != nil {
		l.unlink(l.key(it.id), it.watched)
	}
}

// finish ends the refresh of a list.
func (l *liveLists) finish(w *list) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(w.removed) > 0 && w.subscribers > 0 { // the client had no room for them
		w.self.notBefore = time.Since(l.epoch) + slowClientDelay
		l.mark(&w.self)
	}
	w.running = false
	for _, e := range w.dirty {
		if e.list != nil {
			l.schedule(e)
		}
	}
}

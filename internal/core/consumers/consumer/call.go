package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// call is a running turn of a room.
type call[S any] struct {
	job    *job[S]
	cancel context.CancelFunc
	wake   chan struct{}
}

// appLoad is an app's share of a Runner that has a MaxPerApp.
type appLoad[S any] struct {
	running int
	waiting []*job[S] // for a call of the app to end, oldest first
}

// Wake returns a channel that receives when a room gets a wanted event during the current call of
// the handler. Only that call may use it.
func (r *Runner[S]) Wake(key Key) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running[key].wake
}

// Advance reports the progress of the current call of the handler, so that checkpoints continue
// while it runs. Only that call may use it.
func (r *Runner[S]) Advance(key Key, delivered uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.running[key].job; r.table.Holds(j) && delivered > j.delivered {
		j.delivered = delivered
		r.checkpoint(j, time.Now())
	}
}

// offer schedules a room that has new events, or wakes its running call.
func (r *Runner[S]) offer(j *job[S]) {
	if c := r.running[j.Key]; c != nil {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	r.schedule(j, time.Now())
}

// admit takes one of the app's slots for a room. If none is free, the room waits for one.
func (r *Runner[S]) admit(j *job[S]) bool {
	limit := r.cfg.MaxPerApp
	if limit == 0 {
		return true
	}
	app := r.apps[j.ID.App]
	if app == nil {
		app = &appLoad[S]{}
		r.apps[j.ID.App] = app
	}
	switch {
	case app.running < limit:
		app.running++
		return true
	case len(app.waiting) < limit:
		app.waiting = append(app.waiting, j)
	case j.delivered > j.Stored.After: // eviction would repeat the events that no checkpoint covers
		j.scheduled = false
		r.checkpoint(j, time.Now())
	default: // the table must keep space for other apps
		r.table.Evict(j)
		r.table.groups[j.Group].missed = true
	}
	return false
}

// start runs a room's turn in the background.
func (r *Runner[S]) start(j *job[S]) {
	ctx, cancel := context.WithCancel(r.table.ctx)
	after, known := j.delivered, r.knownHead(j)
	r.running[j.Key], j.seen = &call[S]{job: j, cancel: cancel, wake: make(chan struct{}, 1)}, j.Head
	r.table.work.Go(func() {
		defer cancel()
		r.turn(ctx, j, after, known)
	})
}

// knownHead returns the head for a turn that need not read the room's record, or 0. That is a turn for
// new events while the record certainly exists. Such a head may lack later events that caused no wake-up.
// A retry passes those, or else the outcome of an aligned checkpoint reveals them and sets more.
func (r *Runner[S]) knownHead(j *job[S]) uint64 {
	hasRecord := j.Stored.After < cmp.Or(j.seen, j.Head) && !j.saving
	onlyNews := j.Head > j.seen && !j.more && !r.table.CheckpointDue(j, false, time.Now())
	if r.cfg.AlignCheckpoints && hasRecord && onlyNews {
		return j.Head
	}
	return 0
}

// finish frees the slot of a turn, and offers it to the app's next room.
func (r *Runner[S]) finish(j *job[S]) {
	delete(r.running, j.Key)
	app := r.apps[j.ID.App]
	if app == nil {
		return
	}
	app.running--
	for len(app.waiting) > 0 {
		next := app.waiting[0]
		app.waiting[0], app.waiting = nil, app.waiting[1:]
		if r.table.Holds(next) {
			r.ready = append(r.ready, next)
			break
		}
	}
	r.releaseIdle(j.ID.App, app)
}

// releaseIdle forgets an app without running calls. Its rooms must not wait for one to end.
func (r *Runner[S]) releaseIdle(name string, app *appLoad[S]) {
	if app.running == 0 {
		r.ready = append(r.ready, app.waiting...)
		delete(r.apps, name)
	}
}

// forgetDropped stops the work on rooms that the table no longer holds.
func (r *Runner[S]) forgetDropped() {
	dropped := func(j *job[S]) bool { return !r.table.Holds(j) }
	r.ready = slices.DeleteFunc(r.ready, dropped)
	for _, app := range r.apps {
		app.waiting = slices.DeleteFunc(app.waiting, dropped)
	}
	for _, c := range r.running {
		r.cancelIfDropped(c)
	}
}

func (r *Runner[S]) cancelIfDropped(c *call[S]) {
	if r.cfg.CancelDropped && !r.table.Holds(c.job) {
		c.cancel()
	}
}

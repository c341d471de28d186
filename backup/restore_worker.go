package backup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// restoreWorker restores a subset of the rooms, with one import request at a time.
type restoreWorker struct {
	r   *restoration
	ctx context.Context
	// partial holds the rooms whose restore has started but not finished.
	partial map[room.ID]partialRoom
	batch   []*wire.Part
	bytes   int

	opening bool // the worker sends the parts that holdBack kept
}

// partialRoom is the replay state of a partly restored room, with the erased users who may still be
// members.
type partialRoom struct {
	room.State
	erased    room.Erased
	expired   bool // of a companion: its records since the last snapshot are incomplete
	scheduled bool // the room is an inbox whose history has a scheduled message
}

// A restore fails if the cluster accepts no part of a batch for importTimeout, for example because
// a group has no leader. Retries are importRetryDelay apart.
const (
	importTimeout    = time.Minute
	importRetryDelay = 100 * time.Millisecond
)

// run restores parts. It drains the channel even after a failure, so that the sender never blocks
// forever.
func (l *restoreWorker) run(parts <-chan *wire.Part, failed func(error)) error {
	for p := range parts {
		if l.ctx.Err() == nil {
			if err := l.process(p); err != nil {
				failed(err)
			}
		}
		l.r.waiting.release(p.SizeVT())
	}
	if l.ctx.Err() != nil {
		return nil
	}
	return l.flush()
}

// process replays and redacts a part, and adds it to the batch.
func (l *restoreWorker) process(p *wire.Part) error {
	id := room.ID{App: p.App, Room: p.Room}
	archived := l.r.archived[id].state
	state, ok := l.partial[id]
	if !ok && p.AfterSeq > 0 || archived.Head == 0 {
		return nil
	}
	if state.Access = archived.Access; !ok {
		state.erased = room.Erased{}
	}
	until := restoreCutoff(id, p, &state, l.r.until)
	after, events, err := replay(state.State, id, p, until)
	if err == nil && after.Head == archived.Head && after.Digest != archived.Digest {
		err = fmt.Errorf("the room's history in the backup does not match the recorded state")
	}
	if err == nil {
		events, err = l.r.redact(id, events, state.erased)
	}
	if err != nil {
		delete(l.partial, id)
		l.r.failed(id, err.Error())
		return nil
	}
	l.r.noteSignIns(id, events)
	l.r.noteEffects(id, events)
	state.scheduled = state.scheduled || hasScheduled(events)
	whole := after.Head < p.AfterSeq+uint64(len(p.Events)) || after.Head == archived.Head
	if l.partial[id] = (partialRoom{after, state.erased, state.expired, state.scheduled}); whole {
		delete(l.partial, id)
	}
	if after.Head == 0 {
		return nil // the room was created after the cutoff
	}
	after.Epoch = max(l.r.epoch, archived.Epoch+1)
	if len(events) == 0 && !whole {
		return nil
	}
	next := &wire.Part{App: p.App, Room: p.Room, AfterSeq: state.Head, Events: events, State: after.Append(nil), Whole: whole, Region: l.r.archived[id].region}
	if whole {
		next.Erased = state.erased
	}
	if whole && state.scheduled {
		next = l.r.holdBack(next)
	}
	return l.add(next)
}

// add appends a part to the batch, merging it with an earlier part of the same room. It flushes a
// full batch first.
func (l *restoreWorker) add(p *wire.Part) error {
	size := p.SizeVT()
	if l.bytes+size > wire.CopyBytes || len(l.batch) == importBatchSize {
		if err := l.flush(); err != nil {
			return err
		}
	}
	l.bytes += size
	for _, q := range l.batch {
		if q.App == p.App && q.Room == p.Room {
			q.Events, q.State, q.Whole, q.Erased = append(q.Events[:len(q.Events):len(q.Events)], p.Events...), p.State, p.Whole, p.Erased
			return nil
		}
	}
	l.batch = append(l.batch, p)
	return nil
}

// flush imports the batch, retrying until it is done or has made no progress for importTimeout.
func (l *restoreWorker) flush() error {
	began := time.Now()
	for len(l.batch) > 0 {
		why := "no reason was given"
		answer, err := l.r.mesh.Adopt(l.ctx, &wire.Parts{Parts: l.batch})
		if err != nil {
			return err
		}
		if len(answer.Parts) != len(l.batch) {
			return wire.Errorf(wire.CodeProtocol, "the response has %d rooms, expected %d", len(answer.Parts), len(l.batch))
		}
		var again []*wire.Part
		for i, p := range l.batch {
			if a := answer.Parts[i]; !l.handleResult(p, a) {
				again = append(again, p)
				if a.Error != nil {
					why = a.Error.Error()
				}
			}
		}
		if len(again) < len(l.batch) {
			began = time.Now()
		} else if time.Since(began) > importTimeout {
			return fmt.Errorf("the cluster has accepted no data for %v: %s", importTimeout, why)
		}
		if l.batch = again; len(again) > 0 {
			pause(l.ctx, importRetryDelay)
		}
	}
	l.bytes = 0
	return l.ctx.Err()
}

// handleResult records the result a of importing p. It returns false if p must be sent again.
func (l *restoreWorker) handleResult(p, a *wire.Part) bool {
	id := room.ID{App: p.App, Room: p.Room}
	switch {
	case a.Error.GetRetryable(), a.Error == nil && a.AfterSeq < p.AfterSeq+uint64(len(p.Events)):
		return false
	case a.Error != nil:
		delete(l.partial, id)
		l.r.dropHeld(id)
		l.r.failed(id, a.Error.Message)
		return true
	}
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
	if h := l.r.holds[id]; h != nil && p.Whole {
		h.inCluster = true
	}
	if a.Present {
		l.r.forgetEffects(id)
	}
	if a.Present && !l.r.KeepSignIns { // the cluster's inbox keeps its devices
		delete(l.r.signIns, id)
	}
	switch {
	case !a.Present && l.opening:
		l.r.done.Rooms++ // its events were counted before
	case !a.Present:
		l.r.done.add(p)
	case p.Whole:
		l.r.done.Present++
	}
	if l.r.Progress != nil {
		l.r.Progress(l.r.done.Progress)
	}
	return true
}

// maxQueuedBytes limits the parts that are queued for the workers.
const maxQueuedBytes = 64 << 20

// budget is a semaphore of bytes. It can be overdrawn by one part, so that a part of any size can
// pass.
type budget struct {
	mu   *sync.Cond
	left int
}

func newBudget(bytes int) budget { return budget{sync.NewCond(new(sync.Mutex)), bytes} }

func (b *budget) acquire(bytes int) {
	b.mu.L.Lock()
	defer b.mu.L.Unlock()
	for b.left < 0 {
		b.mu.Wait()
	}
	b.left -= bytes
}

func (b *budget) release(bytes int) {
	b.mu.L.Lock()
	defer b.mu.L.Unlock()
	b.left += bytes
	b.mu.Signal()
}

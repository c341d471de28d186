package backup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lane restores some of the rooms, one question after the other.
type lane struct {
	r   *restoration
	ctx context.Context
	// are is how far the rooms are that are not whole. One that is not there has yet to
	// begin, or is over.
	are   map[room.ID]half
	next  []*wire.Part
	bytes int

	opening bool // the lane sends the parts that holdBack kept
}

// half is a room of which a part was read, and who may be there though they were erased since.
type half struct {
	room.State
	erased    room.Erased
	expired   bool // of a companion: its records since the last snapshot are incomplete
	scheduled bool // the room is an inbox whose history has a scheduled message
}

// adoptWithin is how long nothing of a question may be taken, such as while a group has no
// leader; then the restore ends. It is asked again after adoptAgain.
const (
	adoptWithin = time.Minute
	adoptAgain  = 100 * time.Millisecond
)

// run takes all parts, whatever happens: who gives them must not wait for ever.
func (l *lane) run(parts <-chan *wire.Part, failed func(error)) error {
	for p := range parts {
		if l.ctx.Err() == nil {
			if err := l.take(p); err != nil {
				failed(err)
			}
		}
		l.r.waiting.give(p.SizeVT())
	}
	if l.ctx.Err() != nil {
		return nil
	}
	return l.ask()
}

// take adds a part to the next question.
func (l *lane) take(p *wire.Part) error {
	id := room.ID{App: p.App, Room: p.Room}
	have := l.r.have[id].state
	is, ok := l.are[id]
	if !ok && p.AfterSeq > 0 || have.Head == 0 {
		return nil
	}
	if is.Access = have.Access; !ok {
		is.erased = room.Erased{}
	}
	until := untilOf(id, p, &is, l.r.until)
	after, news, err := follow(is.State, id, p, until)
	if err == nil && after.Head == have.Head && after.Digest != have.Digest {
		err = fmt.Errorf("the room's history in the backup does not match the recorded state")
	}
	if err == nil {
		news, err = l.r.forget(id, news, is.erased)
	}
	if err != nil {
		delete(l.are, id)
		l.r.failed(id, err.Error())
		return nil
	}
	is.scheduled = is.scheduled || hasScheduled(news)
	whole := after.Head < p.AfterSeq+uint64(len(p.Events)) || after.Head == have.Head
	if l.are[id] = (half{after, is.erased, is.expired, is.scheduled}); whole {
		delete(l.are, id)
	}
	if after.Head == 0 {
		return nil // it was made later
	}
	after.Epoch = max(l.r.epoch, have.Epoch+1)
	if len(news) == 0 && !whole {
		return nil
	}
	next := &wire.Part{App: p.App, Room: p.Room, AfterSeq: is.Head, Events: news, State: after.Append(nil), Whole: whole}
	if whole {
		next.Erased = is.erased
	}
	if whole && is.scheduled {
		next = l.r.holdBack(next)
	}
	return l.add(next)
}

// add puts a part into the next question, in which each room is once.
func (l *lane) add(p *wire.Part) error {
	size := p.SizeVT()
	if l.bytes+size > wire.CopyBytes || len(l.next) == laneRooms {
		if err := l.ask(); err != nil {
			return err
		}
	}
	l.bytes += size
	for _, q := range l.next {
		if q.App == p.App && q.Room == p.Room {
			q.Events, q.State, q.Whole, q.Erased = append(q.Events[:len(q.Events):len(q.Events)], p.Events...), p.State, p.Whole, p.Erased
			return nil
		}
	}
	l.next = append(l.next, p)
	return nil
}

// ask brings the next question into the mesh, again and again as long as something of it is
// taken.
func (l *lane) ask() error {
	began := time.Now()
	for len(l.next) > 0 {
		why := "no reason was given"
		answer, err := l.r.mesh.Adopt(l.ctx, &wire.Parts{Parts: l.next})
		if err != nil {
			return err
		}
		if len(answer.Parts) != len(l.next) {
			return wire.Errorf(wire.CodeProtocol, "the response has %d rooms, expected %d", len(answer.Parts), len(l.next))
		}
		var again []*wire.Part
		for i, p := range l.next {
			if a := answer.Parts[i]; !l.settle(p, a) {
				again = append(again, p)
				if a.Error != nil {
					why = a.Error.Error()
				}
			}
		}
		if len(again) < len(l.next) {
			began = time.Now()
		} else if time.Since(began) > adoptWithin {
			return fmt.Errorf("the cluster has accepted no data for %v: %s", adoptWithin, why)
		}
		if l.next = again; len(again) > 0 {
			pause(l.ctx, adoptAgain)
		}
	}
	l.bytes = 0
	return l.ctx.Err()
}

// settle notes what became of a part; false = it is to be sent again.
func (l *lane) settle(p, a *wire.Part) bool {
	id := room.ID{App: p.App, Room: p.Room}
	switch {
	case a.Error.GetRetryable(), a.Error == nil && a.AfterSeq < p.AfterSeq+uint64(len(p.Events)):
		return false
	case a.Error != nil:
		delete(l.are, id)
		l.r.dropHeld(id)
		l.r.failed(id, a.Error.Message)
		return true
	}
	l.r.mu.Lock()
	defer l.r.mu.Unlock()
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

// waitingBytes bounds the parts that wait for their lanes.
const waitingBytes = 64 << 20

// budget bounds what waits, in bytes; one part may always.
type budget struct {
	mu   *sync.Cond
	left int
}

func newBudget(bytes int) budget { return budget{sync.NewCond(new(sync.Mutex)), bytes} }

func (b *budget) take(bytes int) {
	b.mu.L.Lock()
	defer b.mu.L.Unlock()
	for b.left < 0 {
		b.mu.Wait()
	}
	b.left -= bytes
}

func (b *budget) give(bytes int) {
	b.mu.L.Lock()
	defer b.mu.L.Unlock()
	b.left += bytes
	b.mu.Signal()
}

package hook

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Gate keeps each sender's commands in order while some of them wait for a slow check, such as a
// pre-send hook. The checks run concurrently, and the commands leave in the order of their arrival.
//
// When a command fails with a retryable error, those queued behind it must fail too, or they would
// overtake its retry. The Gate recognizes them by their failure generation: the value, when the
// command was admitted, of a counter that rises after each failure that is reported to a sender.
//
// Deprecated: a node no longer uses it. Its router orders commands across all pre-send checks.
type Gate struct {
	clock *atomic.Uint64
	start func(func())

	mu        sync.Mutex
	lanes     map[Lane]*lane
	laneCount atomic.Int64 // len(lanes), for reading without mu
}

// Lane identifies a queue of a [Gate]: the commands of one sender to one room.
//
// Deprecated: a node no longer uses a Gate.
type Lane struct {
	Room   room.ID
	Sender string
}

// Ask checks a command. It returns the command to send, which it may have changed, or an error
// that keeps the command from being sent.
type Ask func(room.Command) (room.Command, error)

// Send receives a command that leaves a [Gate], with a failure generation at which no earlier
// command of its lane had failed. It must call done once with the outcome.
//
// Deprecated: a node no longer uses a Gate.
type Send func(c room.Command, generation uint64, done func(*wire.Ack, error))

type lane struct {
	waiting   []*gatedCommand
	releasing bool   // a goroutine is in release
	open      int    // commands that have left the queue and have no outcome yet
	reporting int    // retryable failures that are being reported
	failedAt  uint64 // the generation after the last retryable failure
	retained  bool   // the lane stays for failureRetention
}

// gatedCommand is a command in a lane.
type gatedCommand struct {
	generation uint64
	command    room.Command
	err        error
	ready      bool
	send       Send
	done       func(*wire.Ack, error)
}

// failureRetention is how long a lane remembers a failure. Commands that were admitted before
// the failure have reached the gate by then.
const failureRetention = time.Second

// NewGate returns an empty Gate. clock holds the failure generation, which the Gate reads and
// raises. start runs a function in a new goroutine.
//
// Deprecated: a node no longer uses a Gate.
func NewGate(clock *atomic.Uint64, start func(func())) *Gate {
	return &Gate{clock: clock, start: start, lanes: map[Lane]*lane{}}
}

// Holds reports whether a lane has a queued or unanswered command, or a recent retryable failure.
// If so, its next command must go through [Gate.Pass] too, even if it needs no check.
func (g *Gate) Holds(at Lane) bool {
	if g.laneCount.Load() == 0 {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lanes[at] != nil
}

// Pass checks a command with ask, and gives it to send once the earlier commands of its lane have
// left. ask runs in its own goroutine and may block; nil means no check. done receives the outcome.
//
// restart means that the sender's earlier commands may have bypassed the gate, and may still be in
// flight or have failed. The first command of a new lane then fails with out_of_order, so that the
// sender resends everything that is unacknowledged.
func (g *Gate) Pass(at Lane, c room.Command, generation uint64, restart bool, ask Ask, send Send, done func(*wire.Ack, error)) {
	p := &gatedCommand{generation: generation, command: c, send: send, done: done}
	g.mu.Lock()
	l := g.lanes[at]
	if l == nil {
		l = &lane{}
		g.lanes[at] = l
		g.laneCount.Add(1)
		if restart {
			p.err, ask = wire.Errorf(wire.CodeOutOfOrder, "a before_send hook was just added to the app: send the message again").After(time.Millisecond), nil
		}
	}
	p.ready = ask == nil
	l.waiting = append(l.waiting, p)
	g.mu.Unlock()
	if ask == nil {
		g.release(at, l)
		return
	}
	g.start(func() {
		c, err := ask(c)
		g.mu.Lock()
		p.command, p.err, p.ready = c, err, true
		g.mu.Unlock()
		g.release(at, l)
	})
}

// release sends the checked commands at the front of a lane.
func (g *Gate) release(at Lane, l *lane) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if l.releasing {
		return
	}
	l.releasing = true
	for len(l.waiting) > 0 && l.waiting[0].ready {
		p := l.waiting[0]
		l.waiting = l.waiting[1:]
		now := g.clock.Load()
		if p.err == nil && (l.reporting > 0 || p.generation < l.failedAt) {
			p.err = wire.Errorf(wire.CodeOutOfOrder, "an earlier message to room %q failed", at.Room.Room)
		}
		l.open++
		end := func(ack *wire.Ack, err error) { g.complete(at, l, p, ack, err) }
		g.mu.Unlock()
		if p.err != nil {
			end(nil, p.err)
		} else {
			p.send(p.command, now, end)
		}
		g.mu.Lock()
	}
	l.releasing = false
	g.removeIfIdle(at, l)
}

// complete reports the outcome of a command to its sender.
func (g *Gate) complete(at Lane, l *lane, p *gatedCommand, ack *wire.Ack, err error) {
	retryable := err != nil && wire.AsError(err).Retryable
	if retryable {
		g.mu.Lock()
		l.reporting++
		g.mu.Unlock()
	}
	p.done(ack, err)
	g.mu.Lock()
	defer g.mu.Unlock()
	l.open--
	if retryable {
		l.reporting--
		l.failedAt = g.clock.Add(1)
		if !l.retained {
			l.retained = true
			time.AfterFunc(failureRetention, func() { g.expireFailure(at, l) })
		}
	}
	g.removeIfIdle(at, l)
}

func (g *Gate) expireFailure(at Lane, l *lane) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l.retained = false
	g.removeIfIdle(at, l)
}

// removeIfIdle removes a lane that is no longer needed. The caller holds mu.
func (g *Gate) removeIfIdle(at Lane, l *lane) {
	if len(l.waiting)+l.open == 0 && !l.retained && !l.releasing && g.lanes[at] == l {
		delete(g.lanes, at)
		g.laneCount.Add(-1)
	}
}

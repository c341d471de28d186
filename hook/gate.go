package hook

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Gate keeps the order of what senders say while some of it waits for a backend's answer:
// commands are asked about at the same time, and go on one after the other.
//
// After a command that its sender will try again, those behind it must fail too, or they
// would overtake it. Whatever a sender was allowed to send before it knew of a failure is
// known by its moment, on a clock that ticks with each telling.
type Gate struct {
	clock *atomic.Uint64
	start func(func())

	mu    sync.Mutex
	lanes map[Lane]*lane
	some  atomic.Int64 // how many there are
}

// Lane is where order counts: what one sender says in one room.
type Lane struct {
	Room   room.ID
	Sender string
}

// Ask returns a command as it may be sent, or why it may not.
type Ask func(room.Command) (room.Command, error)

// Send sends a command on, with a moment at which nothing before it had failed.
type Send func(c room.Command, moment uint64, done func(*wire.Ack, error))

type lane struct {
	waiting []*passing
	passes  bool // somebody lets them go on
	open    int  // those that have gone on and have no end
	telling int  // senders who are being told of a failure
	told    uint64
	kept    bool // for those that were sent just before their sender knew
}

// passing is a command at the gate.
type passing struct {
	moment  uint64
	command room.Command
	err     error
	ready   bool
	send    Send
	done    func(*wire.Ack, error)
}

// toldFor is for how long a lane remembers a failure: what was sent before is here by then.
const toldFor = time.Second

// NewGate returns a Gate; clock tells the moments of commands, and start runs a function in a
// goroutine.
func NewGate(clock *atomic.Uint64, start func(func())) *Gate {
	return &Gate{clock: clock, start: start, lanes: map[Lane]*lane{}}
}

// Holds reports whether something of a lane waits, or is on its way: what comes behind it must
// pass the gate too, though nobody is asked any more.
func (g *Gate) Holds(at Lane) bool {
	if g.some.Load() == 0 {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lanes[at] != nil
}

// Pass sends a command once those before it in the lane have gone on. ask may take its time,
// and is called in a goroutine of its own; nil = nobody is asked. done gets the end.
//
// young says that what the sender said before may have gone past the gate, and still be under
// way, or have failed. Then the first command of the lane is refused, so that the sender starts
// again with whatever has no end.
func (g *Gate) Pass(at Lane, c room.Command, moment uint64, young bool, ask Ask, send Send, done func(*wire.Ack, error)) {
	p := &passing{moment: moment, command: c, send: send, done: done}
	g.mu.Lock()
	l := g.lanes[at]
	if l == nil {
		l = &lane{}
		g.lanes[at] = l
		g.some.Add(1)
		if young {
			p.err, ask = wire.Errorf(wire.CodeOutOfOrder, "a before_send hook was just added to the app: send the message again").After(time.Millisecond), nil
		}
	}
	p.ready = ask == nil
	l.waiting = append(l.waiting, p)
	g.mu.Unlock()
	if ask == nil {
		g.next(at, l)
		return
	}
	g.start(func() {
		c, err := ask(c)
		g.mu.Lock()
		p.command, p.err, p.ready = c, err, true
		g.mu.Unlock()
		g.next(at, l)
	})
}

// next lets those go on that are ready and have nobody before them.
func (g *Gate) next(at Lane, l *lane) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if l.passes {
		return
	}
	l.passes = true
	for len(l.waiting) > 0 && l.waiting[0].ready {
		p := l.waiting[0]
		l.waiting = l.waiting[1:]
		now := g.clock.Load()
		if p.err == nil && (l.telling > 0 || p.moment < l.told) {
			p.err = wire.Errorf(wire.CodeOutOfOrder, "an earlier message to room %q failed", at.Room.Room)
		}
		l.open++
		end := func(ack *wire.Ack, err error) { g.ended(at, l, p, ack, err) }
		g.mu.Unlock()
		if p.err != nil {
			end(nil, p.err)
		} else {
			p.send(p.command, now, end)
		}
		g.mu.Lock()
	}
	l.passes = false
	g.leave(at, l)
}

// ended tells a sender the end of a command.
func (g *Gate) ended(at Lane, l *lane, p *passing, ack *wire.Ack, err error) {
	again := err != nil && wire.AsError(err).Retryable
	if again {
		g.mu.Lock()
		l.telling++
		g.mu.Unlock()
	}
	p.done(ack, err)
	g.mu.Lock()
	defer g.mu.Unlock()
	l.open--
	if again {
		l.telling--
		l.told = g.clock.Add(1)
		if !l.kept {
			l.kept = true
			time.AfterFunc(toldFor, func() { g.forget(at, l) })
		}
	}
	g.leave(at, l)
}

func (g *Gate) forget(at Lane, l *lane) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l.kept = false
	g.leave(at, l)
}

// leave removes a lane that is of no use any more. It is called with mu held.
func (g *Gate) leave(at Lane, l *lane) {
	if len(l.waiting)+l.open == 0 && !l.kept && !l.passes && g.lanes[at] == l {
		delete(g.lanes, at)
		g.some.Add(-1)
	}
}

package hook

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

const (
	// lookEvery is how often the courier looks after its rooms. readEvents and readBytes bound what
	// is read of one.
	lookEvery  = 500 * time.Millisecond
	readEvents = 64
	readBytes  = 256 << 10
	// lookAgain is how often all rooms of a group are looked at once more, whatever the courier has
	// heard of them.
	lookAgain = 10 * time.Minute
)

// Source is where a Courier has the events from, and where it keeps its cursors: the groups
// that the node leads.
type Source interface {
	// Hooks returns those of an app, of all kinds.
	Hooks(app string) []directory.Hook
	// Owing returns up to limit rooms of a group of which something is owed, after the given one.
	Owing(group uint32, after room.ID, limit int) []room.Owed
	// Room returns what is owed of a room, and its last seq; false if it is not there.
	Room(group uint32, id room.ID) (o room.Owed, head uint64, ok bool)
	// Events returns what comes after a seq, and the room's epoch; no events and no error if the room
	// is not there.
	Events(group uint32, id room.ID, after uint64, limit, bytes int) (events []room.Event, epoch uint64, err error)
	// Away returns those of some users of an app who have no session on any node.
	Away(ctx context.Context, app string, users []string) map[string]bool
	// Badge returns how many messages the user of an inbox has yet to read.
	Badge(group uint32, inbox room.ID) uint64
	// Keep makes cursors durable; done is called once it is known whether they are.
	Keep(group uint32, o room.Owed, done func(error))
}

// Courier delivers the events of the rooms whose groups this node leads to the webhooks of
// their apps. Use NewCourier, then Run.
type Courier struct {
	source  Source
	caller  *Caller
	log     *slog.Logger
	disable DisableFunc
	devices DevicesFunc // may be nil

	mu        sync.Mutex
	table     *consumer.Table[*ledger]
	endpoints map[address]*endpoint
	asking    map[string][]*ledger // inboxes of apps whose users are to be asked for; see ask
}

// address is a webhook of an app.
type address struct{ app, hook string }

// ledger is a room of which something is owed.
type ledger struct {
	consumer.Room
	cursors  map[string]*cursor // by webhook
	presence                    // if it is an inbox
}

// cursor is up to where one webhook has a room.
type cursor struct {
	seq   uint64
	since int64 // what happened before is of no interest to it, Unix ms
	state cursorState
	tries int
	turns int // how often it was set back
}

type cursorState byte

const (
	idle    cursorState = iota
	queued              // waits for its endpoint
	busy                // events are on their way
	waiting             // for another try
)

// NewCourier returns a Courier that delivers nothing yet.
func NewCourier(source Source, caller *Caller, log *slog.Logger) *Courier {
	c := &Courier{source: source, caller: caller, log: log, endpoints: map[address]*endpoint{}, asking: map[string][]*ledger{}}
	c.table = consumer.NewTable(consumer.TableConfig[*ledger]{
		Limits: consumer.Limits{
			PollInterval: lookEvery, RescanInterval: lookAgain,
			CheckpointInterval: KeptEvery, IdleCheckpointDelay: KeptAfter, MaxQueued: RoomsWaiting,
		},
		Store: sourceStore{source}, Mu: &c.mu,
		Open: c.open, Offer: c.offer, Visit: c.checkpoint, Poll: c.poll,
	})
	return c
}

// Run delivers until ctx ends. led returns the groups that this node leads and has all of, with
// their terms.
func (c *Courier) Run(ctx context.Context, led func() map[uint32]uint64) {
	c.table.Run(ctx, led)
}

// News says that something has happened in a room. It is quick, and may be called for rooms
// that nobody is to hear of.
func (c *Courier) News(group uint32, id room.ID, seq uint64) {
	c.table.Notify(group, id, seq)
}

// Turned says that a room has come to a group, or has left it. What is owed of it came along, and
// is read anew.
func (c *Courier) Turned(group uint32, id room.ID) {
	c.table.Reset(group, id)
}

// poll is called regularly, with mu held.
func (c *Courier) poll() {
	for _, e := range c.endpoints {
		c.start(e) // its suspension may have ended
		c.storeDisabled(e)
	}
	c.rescanEndpoints()
}

// rescanEndpoints scans the store for the rooms that did not fit into an endpoint's queue, once the
// queue has space again. It is called with mu held, which it releases while it reads.
func (c *Courier) rescanEndpoints() {
	for _, e := range c.endpoints {
		if e.passed && len(e.looks) == 0 && len(e.ready) <= RoomsWaiting/2 && time.Since(e.began) > RetryMost {
			e.passed, e.began = false, time.Now()
			for id := range c.table.Groups() {
				e.looks[id] = consumer.ScanApp(e.app)
			}
		}
		for id, scan := range e.looks {
			if len(e.ready)+c.table.Queued() > RoomsWaiting/2 {
				break
			}
			if e.looks[id] = c.table.ScanPage(id, scan); e.looks[id].Done() {
				delete(e.looks, id)
			}
		}
	}
}

// open builds the cursors of a room from its stored record.
func (c *Courier) open(r consumer.Room) *ledger {
	l := &ledger{Room: r, cursors: map[string]*cursor{}}
	for _, f := range r.Stored.Further {
		l.cursors[f.Hook] = &cursor{seq: f.Seq}
	}
	if r.Stored.After == r.Head { // no backlog: every webhook has all events
		for h := range c.webhooks(r.ID.App) {
			l.cursors[h.Name] = &cursor{seq: r.Head}
		}
	}
	return l
}

// offer has each webhook that lacks something of a room get it.
func (c *Courier) offer(l *ledger) {
	if !c.table.Holds(l) {
		return
	}
	for h := range c.webhooks(l.ID.App) {
		x := l.of(h)
		if x.state != idle || x.seq >= l.Head {
			continue
		}
		switch e := c.endpoint(address{l.ID.App, h.Name}); {
		case isInbox(l.ID) && x.seq >= l.known:
			c.ask(l)
		case len(e.ready) >= RoomsWaiting:
			e.passed = true
		default:
			x.state = queued
			e.ready = append(e.ready, l)
			c.start(e)
		}
	}
}

// webhooks are those of an app.
func (c *Courier) webhooks(app string) iter.Seq[directory.Hook] {
	return func(yield func(directory.Hook) bool) {
		for _, h := range c.source.Hooks(app) {
			if h.Kind == directory.Webhook && !yield(h) {
				return
			}
		}
	}
}

// of returns the cursor of a webhook. One that has none in the store came after the room had
// begun to owe.
func (l *ledger) of(h directory.Hook) *cursor {
	x := l.cursors[h.Name]
	if x == nil {
		x = &cursor{seq: l.Stored.After, since: h.Since}
		l.cursors[h.Name] = x
	}
	return x
}

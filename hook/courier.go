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
	// pollInterval is the interval of checks for due work. readEvents and readBytes limit one read
	// from a room.
	pollInterval = 500 * time.Millisecond
	readEvents   = 64
	readBytes    = 256 << 10
	// rescanInterval is the interval of full scans of a group's backlogs, in case a notification
	// was missed.
	rescanInterval = 10 * time.Minute
)

// Source gives a Courier access to the groups that this node leads. It supplies events and stores
// delivery cursors.
type Source interface {
	// Hooks returns an app's hooks of all kinds.
	Hooks(app string) []directory.Hook
	// Owing returns the backlog records of up to limit rooms of a group that have undelivered
	// events, starting after the given room.
	Owing(group uint32, after room.ID, limit int) []room.Owed
	// Room returns a room's backlog record and last seq. ok is false if the room is not in the
	// group.
	Room(group uint32, id room.ID) (o room.Owed, head uint64, ok bool)
	// Events returns a room's events after the given seq, limited in count and bytes, and its
	// epoch. It returns no events and no error if the room is not in the group. The events are
	// as from room.Sequenced, so several can have one seq.
	Events(group uint32, id room.ID, after uint64, limit, bytes int) (events []room.Event, epoch uint64, err error)
	// Away returns the subset of users who are offline: they have no session on any node.
	Away(ctx context.Context, app string, users []string) map[string]bool
	// Badge returns the unread message count of an inbox's user.
	Badge(group uint32, inbox room.ID) uint64
	// Keep persists a room's delivery cursors, and calls done with the result.
	Keep(group uint32, o room.Owed, done func(error))
}

// Courier is the webhook dispatcher. It delivers the events of rooms in the groups that this node
// leads to their apps' webhooks. Create it with NewCourier, then call Run.
type Courier struct {
	source  Source
	caller  *Caller
	log     *slog.Logger
	disable DisableFunc
	devices DevicesFunc // may be nil
	quiet   QuietFunc   // nil = no quiet hours

	mu        sync.Mutex
	table     *consumer.Table[*roomState]
	endpoints map[hookKey]*endpoint
	working   int                     // deliveries in progress to all endpoints
	lookups   map[string][]*roomState // inboxes awaiting a presence lookup, by app
}

// hookKey identifies a hook of an app.
type hookKey struct{ app, hook string }

// roomState is the delivery state of a room with a backlog.
type roomState struct {
	consumer.Room
	cursors  map[string]*cursor // by webhook
	presence                    // inboxes only
}

// cursor is one webhook's delivery position in a room.
type cursor struct {
	seq        uint64
	partial    int64 // the Order of the last delivered join of the event after seq, or 0
	since      int64 // earlier events are skipped; Unix ms
	state      cursorState
	tries      int
	generation int // incremented by Replay, to invalidate deliveries in progress
}

type cursorState byte

const (
	idle    cursorState = iota
	queued              // in the endpoint's queue
	busy                // a delivery is in progress
	waiting             // waiting for a retry timer
)

// NewCourier returns a Courier. Delivery starts with Run.
func NewCourier(source Source, caller *Caller, log *slog.Logger) *Courier {
	c := &Courier{source: source, caller: caller, log: log, endpoints: map[hookKey]*endpoint{}, lookups: map[string][]*roomState{}}
	c.table = consumer.NewTable(consumer.TableConfig[*roomState]{
		Limits: consumer.Limits{
			PollInterval: pollInterval, RescanInterval: rescanInterval,
			CheckpointInterval: KeptEvery, IdleCheckpointDelay: KeptAfter, MaxQueued: RoomsWaiting,
		},
		Store: sourceStore{source}, Mu: &c.mu,
		Open: c.open, Offer: c.offer, Visit: c.checkpoint, Poll: c.poll,
	})
	return c
}

// Run delivers events until ctx ends. led must return the Raft term of each group that this node
// leads and in which it has applied all previously committed entries.
func (c *Courier) Run(ctx context.Context, led func() map[uint32]uint64) {
	c.table.Run(ctx, led)
}

// News notifies the Courier that a room has a new event at seq. It returns quickly, and may be
// called for rooms without webhooks.
func (c *Courier) News(group uint32, id room.ID, seq uint64) {
	c.table.Notify(group, id, seq)
}

// Turned notifies the Courier that a room has moved into or out of a group. The backlog moves with
// the room, so the Courier reloads it from the Source.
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
		if e.overflowed && len(e.scans) == 0 && len(e.ready) <= RoomsWaiting/2 && time.Since(e.scanStart) > RetryMost {
			e.overflowed, e.scanStart = false, time.Now()
			for id := range c.table.Groups() {
				e.scans[id] = consumer.ScanApp(e.app)
			}
		}
		for id, scan := range e.scans {
			if len(e.ready)+c.table.Queued() > RoomsWaiting/2 {
				break
			}
			if e.scans[id] = c.table.ScanPage(id, scan); e.scans[id].Done() {
				delete(e.scans, id)
			}
		}
	}
}

// open builds the cursors of a room from its stored record.
func (c *Courier) open(r consumer.Room) *roomState {
	l := &roomState{Room: r, cursors: map[string]*cursor{}}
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

// offer queues a room for each webhook that has undelivered events in it.
func (c *Courier) offer(l *roomState) {
	if !c.table.Holds(l) || c.table.Paused(l.Key) {
		return
	}
	for h := range c.webhooks(l.ID.App) {
		x := l.cursorFor(h)
		if x.state != idle || x.seq >= l.Head {
			continue
		}
		switch e := c.endpoint(hookKey{l.ID.App, h.Name}); {
		case isInbox(l.ID) && x.seq >= l.checkedSeq:
			c.queueLookup(l)
		case len(e.ready) >= RoomsWaiting:
			e.overflowed = true
		default:
			x.state = queued
			e.ready = append(e.ready, l)
			c.start(e)
		}
	}
}

// webhooks yields an app's hooks of kind directory.Webhook.
func (c *Courier) webhooks(app string) iter.Seq[directory.Hook] {
	return func(yield func(directory.Hook) bool) {
		for _, h := range c.source.Hooks(app) {
			if h.Kind == directory.Webhook && !yield(h) {
				return
			}
		}
	}
}

// cursorFor returns a webhook's cursor, creating it if needed. A webhook without a stored cursor
// may be newer than the backlog, so it skips events from before h.Since.
func (l *roomState) cursorFor(h directory.Hook) *cursor {
	x := l.cursors[h.Name]
	if x == nil {
		x = &cursor{seq: l.Stored.After, since: h.Since}
		l.cursors[h.Name] = x
	}
	return x
}

package pending

import (
	"cmp"
	"context"
	"hash/maphash"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Record is what a Store keeps under a key.
type Record struct{ Key, Value []byte }

// Store keeps records on the node's disk. After an error of it the node ends.
type Store interface {
	// Keep makes records durable before it returns, all or none; a nil value removes one.
	Keep(records []Record) error
	// Get returns the value of a record.
	Get(key []byte) ([]byte, error)
	// Each calls fn with all records in the order of their keys. What fn gets is good
	// until it returns.
	Each(fn func(Record) error) error
}

// Config says how a Queue works. Limits that are zero get their defaults.
type Config struct {
	Store Store
	// Moment returns what Publish is to be called with. It is to be asked before whether
	// the send may go: the failure of an earlier one that is told between these two is
	// noticed then.
	Moment func() uint64
	// Publish brings a command to its room's leader. It does not block; done is called
	// once, from any goroutine, perhaps before Publish returns.
	Publish func(c room.Command, moment uint64, done func(*wire.Ack, error))
	// Seal makes what a command says unreadable for who has only the disk, and Open readable again;
	// nil = nothing is to be. One that cannot be opened now waits.
	Seal func(*room.Command)
	Open func(*room.Command) error
	// Sends and Bytes bound what is kept for an app (default 100,000 and 256 MiB).
	Sends int
	Bytes int64
	Log   *slog.Logger
}

// Queue holds the sends of the level accepted that a node has taken and that have no
// end yet. It is safe for concurrent use. Use Open, then Run.
type Queue struct {
	cfg  Config
	seed maphash.Seed
	wake chan struct{} // holds a token when there is something to write
	work sync.WaitGroup

	mu       sync.Mutex
	lanes    map[room.ID]*lane
	apps     map[string]usage
	all      usage
	refusals refusals
	watchers map[room.ID]map[*watcher]bool
	last     uint64 // the number given last
	writes   []write
	told     []func() // to be called without the lock: see unlock
	closed   bool
	counts   counts
}

type counts struct{ accepted, committed, refused uint64 }

// Open reads what the node has kept before; Run goes on with it.
func Open(cfg Config) (*Queue, error) {
	cfg.Sends = cmp.Or(cfg.Sends, SendsPerApp)
	cfg.Bytes = cmp.Or(cfg.Bytes, BytesPerApp)
	if cfg.Seal == nil {
		cfg.Seal, cfg.Open = func(*room.Command) {}, func(*room.Command) error { return nil }
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	q := &Queue{
		cfg: cfg, seed: maphash.MakeSeed(), wake: make(chan struct{}, 1),
		lanes: make(map[room.ID]*lane), apps: make(map[string]usage), refusals: newRefusals(),
		watchers: make(map[room.ID]map[*watcher]bool),
	}
	return q, q.load()
}

// Run commits what is pending, and writes down what has to wait, until ctx ends.
func (q *Queue) Run(ctx context.Context) error {
	defer q.close()
	q.mu.Lock()
	for _, l := range q.lanes {
		q.spawn(l)
	}
	q.mu.Unlock()
	tick := time.NewTicker(time.Hour)
	defer tick.Stop()
	for {
		select {
		case <-q.wake:
		case <-tick.C:
			q.mu.Lock()
			q.forget(time.Now())
			q.unlock()
		case <-ctx.Done():
			return nil
		}
		if err := q.write(); err != nil {
			return err
		}
	}
}

func (q *Queue) close() {
	q.mu.Lock()
	q.closed = true
	for _, l := range q.lanes {
		l.stop()
	}
	q.mu.Unlock()
	q.work.Wait()
}

// unlock lets go of mu, and then tells those who have to hear something.
func (q *Queue) unlock() {
	told := q.told
	q.told = nil
	q.mu.Unlock()
	for _, tell := range told {
		tell()
	}
}

// Accept takes a send. done is called once, perhaps before Accept returns: with the
// room's ack or refusal if these come soon, else with an ack of the level accepted once
// the send is on this node's disk; later is called then with its end, and reports whether
// there was somebody to hear it.
//
// A send that is pending already gets its ack of that, and whoever sends it again is told
// its end.
func (q *Queue) Accept(c room.Command, done func(*wire.Ack, error), later func(*wire.Ack, error) bool) {
	s := &send{
		key: keyOf(c.User, c.ClientMsgID), user: len(c.User), size: commandSize(&c), payload: q.payload(&c),
		since: time.Now(), command: &c, done: done, later: later,
	}
	q.mu.Lock()
	defer q.unlock()
	if r := q.refusals.take(c.ID, s.key); r != nil {
		q.change(write{remove: r.number})
		q.tell(func() { done(nil, r.err) })
		return
	}
	l := q.lanes[c.ID]
	if l == nil {
		l = newLane(c.ID)
	} else if before := l.known[s.key]; before != nil {
		q.again(before, s)
		return
	} else if l.kept > 0 && !q.fits(c.ID.App, s.size) {
		q.tell(func() { done(nil, errFull) })
		return
	}
	q.lanes[c.ID] = l
	l.push(s)
	if l.kept > 0 {
		q.keep(l)
	} else if l.patience == nil {
		q.watch(l, Patience)
	}
	q.pump(l)
}

// again answers a send that is here already.
func (q *Queue) again(s, repeated *send) {
	done, old := repeated.done, s.done
	switch {
	case s.payload != repeated.payload:
		q.tell(func() { done(nil, wire.Errorf(wire.CodeConflict, "another pending send has the same client_msg_id")) })
	case old == nil:
		s.later = repeated.later
		q.tell(func() { done(s.accepted(), nil) })
	default: // of a session that is gone, or one that asks twice
		s.done, s.later = done, repeated.later
		q.tell(func() {
			old(nil, wire.Errorf(wire.CodeUnavailable, "this request was superseded by a retry of the same message"))
		})
	}
}

// Holds reports whether something of a user to a room waits here. What the user sends
// there another way would overtake it.
func (q *Queue) Holds(id room.ID, user string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lanes[id]
	return l != nil && (l.held || l.kept > 0 || l.next < l.end()) && l.users[user] > 0
}

func (q *Queue) tell(f func()) { q.told = append(q.told, f) }

func (q *Queue) payload(c *room.Command) uint64 {
	var h maphash.Hash
	h.SetSeed(q.seed)
	_ = h.WriteByte(byte(c.Kind))
	_, _ = h.WriteString(c.Type)
	_ = h.WriteByte(0) // which no type has
	_, _ = h.WriteString(c.Content)
	if d := c.Detail; d != nil { // both are JSON, which shows where each ends
		_, _ = h.WriteString(d.Metadata)
		_, _ = h.WriteString(d.Attachments)
	}
	return h.Sum64()
}

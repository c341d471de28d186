package consumer

import (
	"context"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
)

// sweepBatchSize is how many rooms a sweep visits before it releases the lock, for which the Raft
// apply path may be waiting.
const sweepBatchSize = 256

// Store holds the backlog records of one consumer.
type Store interface {
	// Backlogs returns up to limit records of a group, in key order, for the rooms after the given one.
	Backlogs(group uint32, after room.ID, limit int) []room.Owed
	// Load returns a room's record and its last seq, or false if the room is not in the group.
	// Without a backlog, the record's After equals head.
	Load(group uint32, id room.ID) (record room.Owed, head uint64, ok bool)
	// Save replaces a record and calls done once with the outcome. It may block. head is the room's
	// last seq when the record was written, or 0 if the store does not report it.
	Save(ctx context.Context, group uint32, record room.Owed, done func(head uint64, err error))
}

// Key names a room in a group. A room that moves can briefly be in two groups.
type Key struct {
	Group uint32
	ID    room.ID
}

// Room is what a Table knows about a room. A consumer embeds it in its own state of the room.
type Room struct {
	Key
	Head   uint64    // the highest seq known to exist
	Stored room.Owed // the record as last read or written
	Active time.Time // when an event last arrived or was delivered

	checked time.Time // when Stored was last known to be current
	saving  bool
}

func (r *Room) base() *Room { return r }

// Saving reports whether a checkpoint of the room is in flight.
func (r *Room) Saving() bool { return r.saving }

// Entry is a pointer to a struct that embeds Room.
type Entry interface {
	comparable
	base() *Room
}

// Limits are the intervals and sizes of a Table.
type Limits struct {
	// PollInterval is how often the table checks leadership, continues scans and visits its rooms.
	PollInterval time.Duration
	// RescanInterval is how often a group is scanned again, whatever wake-ups have arrived.
	RescanInterval time.Duration
	// CheckpointInterval is how often the progress of a busy room is saved.
	CheckpointInterval time.Duration
	// AlignCheckpoints makes all rooms due at the same time.
	AlignCheckpoints bool
	// IdleCheckpointDelay, if not zero, saves the progress of a room that has been idle that long.
	IdleCheckpointDelay time.Duration
	// MaxQueued limits the rooms that wait to be loaded. A later scan finds the others.
	MaxQueued int
	// MaxRooms limits the rooms in memory. Scans fill only half of it, which leaves the rest to rooms
	// with new events. If it is zero, the consumer must bound the rooms that it reports as not idle.
	MaxRooms int
}

// TableConfig configures a Table. The table calls the functions with Mu held.
type TableConfig[R Entry] struct {
	Limits
	Store Store
	// Mu guards the table and its rooms. The consumer may use it for its own state too.
	Mu *sync.Mutex
	// Open returns the consumer's state for a room that was just loaded.
	Open func(Room) R
	// Offer reports that a room may have undelivered events. It runs on the Raft apply path and must
	// not block.
	Offer func(R)
	// Visit is called for each room every PollInterval. It is the place to call Checkpoint.
	Visit func(r R, now time.Time)
	// Poll is called every PollInterval, before the rooms are visited.
	Poll func()
}

// Table holds the rooms that have a backlog in the groups that this node leads. Run, Notify, Pause
// and Reset acquire TableConfig.Mu. The caller must hold it for all other methods.
type Table[R Entry] struct {
	cfg  TableConfig[R]
	wake chan struct{}
	work sync.WaitGroup

	ctx    context.Context // nil unless Run is running
	groups map[uint32]*leadership
	rooms  map[Key]R
	queue  []wakeup
	paused map[Key]bool // the rooms that are about to move

	aligned time.Time // when all rooms last became due for a checkpoint
}

// wakeup is a room that waits to be loaded, with a seq that it is known to have.
type wakeup struct {
	Key
	seq uint64
}

// NewTable returns an empty Table.
func NewTable[R Entry](cfg TableConfig[R]) *Table[R] {
	return &Table[R]{cfg: cfg, wake: make(chan struct{}, 1), groups: map[uint32]*leadership{}, rooms: map[Key]R{}, paused: map[Key]bool{}}
}

// Run maintains the table until ctx ends, then waits for the functions started with Go. led
// returns the term of each group that this node leads and has fully applied.
func (t *Table[R]) Run(ctx context.Context, led func() map[uint32]uint64) {
	t.cfg.Mu.Lock()
	t.ctx = ctx
	t.cfg.Mu.Unlock()
	defer t.work.Wait()
	defer t.stop()
	tick := time.NewTicker(t.cfg.PollInterval)
	defer tick.Stop()
	for {
		select {
		case <-t.wake:
			t.loadQueued()
		case <-tick.C:
			t.poll(led())
		case <-ctx.Done():
			return
		}
	}
}

func (t *Table[R]) stop() {
	t.cfg.Mu.Lock()
	defer t.cfg.Mu.Unlock()
	t.ctx = nil
}

// Running reports whether Go would start a function.
func (t *Table[R]) Running() bool { return t.ctx != nil && t.ctx.Err() == nil }

// Go runs f in a goroutine that Run waits for, and reports whether it did.
func (t *Table[R]) Go(f func(context.Context)) bool {
	if !t.Running() {
		return false
	}
	ctx := t.ctx
	t.work.Go(func() { f(ctx) })
	return true
}

func (t *Table[R]) poll(led map[uint32]uint64) {
	t.cfg.Mu.Lock()
	defer t.cfg.Mu.Unlock()
	t.setLed(led)
	t.scanGroups()
	t.cfg.Poll()
	now, n := time.Now(), 0
	if now.Sub(t.aligned) >= t.cfg.CheckpointInterval {
		t.aligned = now
	}
	for _, r := range t.rooms {
		t.cfg.Visit(r, now)
		if n++; n%sweepBatchSize == 0 {
			t.cfg.Mu.Unlock()
			t.cfg.Mu.Lock()
		}
	}
}

// Notify reports a committed event. It does no I/O, and ignores groups that this node does not lead.
func (t *Table[R]) Notify(group uint32, id room.ID, seq uint64) {
	t.cfg.Mu.Lock()
	defer t.cfg.Mu.Unlock()
	g := t.groups[group]
	if g == nil {
		return
	}
	key := Key{group, id}
	if r, ok := t.rooms[key]; ok {
		b := r.base()
		b.Head, b.Active = max(b.Head, seq), time.Now()
		t.cfg.Offer(r)
	} else if len(t.queue) >= t.cfg.MaxQueued {
		g.missed = true
	} else {
		t.enqueue(key, seq)
	}
}

// Reset reports that a room has entered or left a group. Its record moves with it, so the table
// loads the room again.
func (t *Table[R]) Reset(group uint32, id room.ID) {
	t.cfg.Mu.Lock()
	delete(t.rooms, Key{group, id})
	t.cfg.Mu.Unlock()
	t.Notify(group, id, 0)
}

// Pause marks a room as Paused until resume is called. Pauses of one room must not overlap.
func (t *Table[R]) Pause(key Key) (resume func()) {
	t.cfg.Mu.Lock()
	defer t.cfg.Mu.Unlock()
	t.paused[key] = true
	return func() {
		t.cfg.Mu.Lock()
		delete(t.paused, key)
		t.cfg.Mu.Unlock()
		t.Notify(key.Group, key.ID, 0)
	}
}

// Paused reports whether the consumer must start no delivery for a room.
func (t *Table[R]) Paused(key Key) bool { return t.paused[key] }

// Get returns a room if it is in memory.
func (t *Table[R]) Get(key Key) (R, bool) {
	r, ok := t.rooms[key]
	return r, ok
}

// DropApp drops the rooms of a deleted app. A scan then finds those of a new app of that name.
func (t *Table[R]) DropApp(app string) {
	maps.DeleteFunc(t.rooms, func(key Key, _ R) bool { return key.ID.App == app })
	for _, g := range t.groups {
		g.missed = true
	}
}

func (t *Table[R]) enqueue(key Key, seq uint64) {
	t.queue = append(t.queue, wakeup{key, seq})
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// loadQueued loads one batch of rooms. Rooms that are queued meanwhile signal wake again, so a
// steady stream of them cannot keep Run from polling.
func (t *Table[R]) loadQueued() {
	t.cfg.Mu.Lock()
	defer t.cfg.Mu.Unlock()
	queue := t.queue
	t.queue = nil
	for _, w := range queue {
		if r, ok := t.Load(w.Key); ok {
			r.base().Head = max(r.base().Head, w.seq)
			t.cfg.Offer(r)
		}
	}
}

// Load returns a room, and reads it from the store if it is not in memory. It releases the lock
// while it reads. It returns false if this node does not lead the group, the room is not in the
// group, or the table is full.
func (t *Table[R]) Load(key Key) (R, bool) {
	g := t.groups[key.Group]
	if r, ok := t.rooms[key]; ok || g == nil || t.cfg.MaxRooms > 0 && len(t.rooms) >= t.cfg.MaxRooms {
		return r, ok
	}
	t.cfg.Mu.Unlock()
	record, head, found := t.cfg.Store.Load(key.Group, key.ID)
	t.cfg.Mu.Lock()
	if r, ok := t.rooms[key]; ok || !found || t.groups[key.Group] != g {
		return r, ok
	}
	now := time.Now()
	r := t.cfg.Open(Room{Key: key, Head: head, Stored: record, Active: now, checked: now})
	t.rooms[key] = r
	return r, true
}

// Holds reports whether r is still the table's entry for its room. An entry is dropped when it is
// evicted, its room moves or the term ends. Work on such an entry should stop.
func (t *Table[R]) Holds(r R) bool { return t.rooms[r.base().Key] == r }

// Evict drops r from memory. A wake-up or a scan loads the room again from its last checkpoint.
func (t *Table[R]) Evict(r R) {
	if t.Holds(r) {
		delete(t.rooms, r.base().Key)
	}
}

// Rooms returns the rooms in memory.
func (t *Table[R]) Rooms() iter.Seq2[Key, R] { return maps.All(t.rooms) }

// Len returns the number of rooms in memory.
func (t *Table[R]) Len() int { return len(t.rooms) }

// Queued returns the number of rooms that wait to be loaded.
func (t *Table[R]) Queued() int { return len(t.queue) }

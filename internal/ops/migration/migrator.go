package migration

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentCopies bounds the rooms that a node copies at once.
	maxConcurrentCopies = 4
	// resumeBatchSize bounds the unfinished moves of one group that a scan picks up.
	resumeBatchSize = 256
	// resumeInterval is how often a leader scans for unfinished moves.
	resumeInterval = 2 * time.Second
	// partialArrivalTTL is the longest that a group keeps a partly received room that makes no progress.
	// It is long because a restore from two backups sends a room's end long after its beginning.
	partialArrivalTTL = 24 * time.Hour
	// directoryTimeout bounds recording a move in the directory.
	directoryTimeout = 5 * time.Second
)

// migrator runs the moves out of the groups that this node leads.
type migrator struct {
	cfg       *Config
	copySlots chan struct{}
	stalled   map[moveKey]lastProgress // used by run only
	restores  endedRestores

	mu      sync.Mutex
	moves   map[moveKey]*move
	ctx     context.Context // of all moves; nil while none may start
	running sync.WaitGroup
}

// moveKey identifies a move. A room may leave its new group while the old one still removes it.
type moveKey struct {
	id   room.ID
	from uint32
}

// move is one room on its way to another group.
type move struct {
	moveKey
	to         uint32
	departed   bool      // the room has left its group and must arrive
	progressed time.Time // when the target last accepted something

	mu           sync.Mutex
	copied, head uint64        // the last event at the target and at the source
	paused       time.Duration // how long senders had to wait

	done chan struct{} // closed when the room has arrived, or err is set
	err  error
}

// lastProgress records when the head of a room in transit last changed.
type lastProgress struct {
	head    uint64
	at      time.Time
	checked time.Time // see suspect
}

func newMigrator(cfg *Config) *migrator {
	return &migrator{cfg: cfg, copySlots: make(chan struct{}, maxConcurrentCopies), moves: map[moveKey]*move{}, restores: endedRestores{at: map[string]time.Time{}}}
}

// run accepts moves and resumes unfinished ones until ctx ends.
func (m *migrator) run(ctx context.Context) {
	m.mu.Lock()
	m.ctx = ctx
	m.mu.Unlock()
	defer m.stop()
	tick := time.NewTicker(resumeInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			m.resume()
		case <-ctx.Done():
			return
		}
	}
}

// stop refuses new moves and waits for the running ones.
func (m *migrator) stop() {
	m.mu.Lock()
	m.ctx = nil
	m.mu.Unlock()
	m.running.Wait()
}

// resume completes the moves of departed rooms, and discards abandoned arrivals,
// in the groups that this node leads.
func (m *migrator) resume() {
	stalled := map[moveKey]lastProgress{}
	for _, s := range m.cfg.Replicas.Host().Status() {
		if s.State != "leader" {
			continue
		}
		var transits []room.Transit
		_ = m.cfg.Replicas.Read(s.ID, func(r consensus.Reader) { transits = room.Transits(r, resumeBatchSize) })
		discarded := 0
		for _, t := range transits {
			key := moveKey{t.ID, s.ID}
			last, ok := m.stalled[key]
			if !ok || last.head != t.State.Head {
				last = lastProgress{head: t.State.Head, at: time.Now()}
			}
			switch {
			case t.To != 0:
				m.start(t.ID, s.ID, t.To)
			case discarded < resumeBatchSize && m.suspect(t.ID.App, last):
				discarded++
				last.checked = time.Now()
				m.startSince(t.ID, s.ID, s.ID, last.at)
			}
			stalled[key] = last
		}
	}
	m.stalled = stalled
}

// start moves a room in the background, or returns its running move. It returns nil if the migrator
// is not running.
func (m *migrator) start(id room.ID, from, to uint32) *move {
	return m.startSince(id, from, to, time.Now())
}

// startSince is start with the time of the last progress. If to equals from, it only discards the
// group's partial copy, if that is abandoned.
func (m *migrator) startSince(id room.ID, from, to uint32, progressed time.Time) *move {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := moveKey{id, from}
	mv, ctx := m.moves[key], m.ctx
	if mv != nil || ctx == nil {
		return mv
	}
	mv = &move{moveKey: key, to: to, progressed: progressed, done: make(chan struct{})}
	m.moves[key] = mv
	m.running.Go(func() {
		ctx, cancel := m.cfg.Cluster.WithApp(ctx, id.App)
		defer cancel()
		mv.err = m.migrate(ctx, mv)
		close(mv.done)
		err := mv.err
		if err == nil {
			err = m.discard(ctx, mv, from)
		}
		if err != nil && !errors.Is(err, errMayArrive) && ctx.Err() == nil {
			m.cfg.Log.Warn("failed to move a room", "app", id.App, "room", id.Room, "from", from, "to", to, "err", err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.moves, key)
	})
	return mv
}

// migrate transfers a room and records its new group in the directory. It gives up if this node
// loses the leadership or the target refuses the room.
func (m *migrator) migrate(ctx context.Context, mv *move) error {
	if mv.from == mv.to {
		return m.checkAbandoned(ctx, mv)
	}
	if err := m.transfer(ctx, mv); err != nil {
		return err
	}
	location, err := m.cfg.Router.Probe(ctx, mv.to, mv.id, true) // the room may have moved on
	if err != nil {
		// Not the original code: a not_leader error would name the leader of the wrong group.
		return wire.Errorf(wire.CodeUnavailable, "group %d did not confirm the arrival of room %q: %v", mv.to, mv.id.Room, err)
	}
	if !location.Exists {
		return wire.Errorf(wire.CodeUnavailable, "room %q has not arrived in group %d", mv.id.Room, mv.to)
	}
	if to, ok := rebalanceTarget(m.cfg.Cluster.State(), mv.id, mv.from); ok && to == location.Group {
		return nil // the placement leads there, and the directory could not list every room of a region
	}
	m.cfg.Log.Info("a room has moved", "app", mv.id.App, "room", mv.id.Room, "from", mv.from, "to", mv.to, "events", mv.head, "paused", mv.paused)
	return m.recordLocation(ctx, mv.id, location.Group) // resume retries after a failure
}

// recordLocation writes a room's group to the directory, unless it is there already. A room that
// follows its users' homes is found through them and through redirects.
func (m *migrator) recordLocation(ctx context.Context, id room.ID, group uint32) error {
	dir := m.cfg.Cluster.State()
	if places, err := dir.Places(id.App, id.Room); err == nil && len(places) == 1 && places[0] == group || dir.MayFollowHome(id.App, id.Room) {
		return nil
	}
	change, err := locationChange(dir, id, group)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, directoryTimeout)
	defer cancel()
	return m.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change)
}

// locationChange returns the directory change that records a move. It tries the change on dir
// first, because a refused change would still stay in the directory's log.
func locationChange(dir *directory.State, id room.ID, group uint32) (directory.Change, error) {
	change := directory.Change{MoveRoom: directory.Exception{App: id.App, Room: id.Room, Group: group}}
	_, err := dir.Apply(change)
	return change, cluster.WireError(err)
}

package migration

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/replica"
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
)

// migrator runs the moves out of the groups that this node leads.
type migrator struct {
	cfg           *Config
	copySlots     chan struct{}
	stalled       map[moveKey]lastProgress // used by run only
	appStateScans map[uint32]appStateScan  // by group; used by run only
	awaited       sync.Map                 // the moveKey of each ExpediteDiscard since the last scan
	restores      endedRestores
	announcer     *announcer
	pacers        sync.Map // by region, the *rate.Limiter of automatic moves to it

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
	automatic  bool      // the placement policy started it
	departed   bool      // the room has left its group and must arrive
	progressed time.Time // when the target last accepted something
	stay       uint32    // the room's State.Stay in the source
	unpaced    int       // the bytes sent since the last call of pace
	// throttled is the event up to which the copy yields to senders. Later events are copied at full
	// speed, so that the target catches up with a busy room.
	throttled uint64
	delivered consumers.Progress // as of the departure
	maxIdle   time.Duration      // for checkAbandoned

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
	awaited bool      // see Service.ExpediteDiscard
}

func newMigrator(cfg *Config) *migrator {
	return &migrator{
		cfg: cfg, copySlots: make(chan struct{}, maxConcurrentCopies), moves: map[moveKey]*move{}, appStateScans: map[uint32]appStateScan{},
		restores: endedRestores{at: map[string]time.Time{}}, announcer: newAnnouncer(cfg),
	}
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
		m.moveAppState(s.ID)
		var transits []room.Transit
		_ = m.cfg.Replicas.Read(s.ID, func(r consensus.Reader) { transits = room.Transits(r, resumeBatchSize) })
		discarded := 0
		for _, t := range transits {
			key := moveKey{t.ID, s.ID}
			last, ok := m.stalled[key]
			if !ok || last.head != t.State.Head {
				last = lastProgress{head: t.State.Head, at: time.Now()}
			}
			if _, awaited := m.awaited.Load(key); awaited {
				last.awaited = true
			}
			switch {
			case t.To != 0:
				m.start(t.ID, s.ID, t.To)
			case discarded < resumeBatchSize && m.suspect(t.ID.App, last):
				discarded++
				last.checked = time.Now()
				m.startMove(&move{moveKey: key, to: s.ID, progressed: last.at, maxIdle: last.maxIdle()})
			}
			stalled[key] = last
		}
	}
	m.stalled = stalled
	m.awaited.Clear()
}

// start moves a room in the background, or returns its running move. It returns nil if the migrator
// is not running.
func (m *migrator) start(id room.ID, from, to uint32) *move {
	return m.startMove(&move{moveKey: moveKey{id, from}, to: to, progressed: time.Now()})
}

// startMove is start for a prepared move. If its target is its source, it only discards the group's
// partial copy, if that is abandoned.
func (m *migrator) startMove(mv *move) *move {
	m.mu.Lock()
	defer m.mu.Unlock()
	running, ctx := m.moves[mv.moveKey], m.ctx
	if running != nil || ctx == nil {
		return running
	}
	mv.done = make(chan struct{})
	m.moves[mv.moveKey] = mv
	m.running.Go(func() {
		ctx, cancel := m.cfg.Cluster.WithApp(ctx, mv.id.App)
		defer cancel()
		mv.err = m.migrate(ctx, mv)
		close(mv.done)
		err := mv.err
		if err == nil {
			err = m.cleanUp(ctx, mv)
		}
		if err != nil && !errors.Is(err, errMayArrive) && ctx.Err() == nil {
			m.cfg.Log.Warn("failed to move a room", "app", mv.id.App, "room", mv.id.Room, "from", mv.from, "to", mv.to, "err", err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.moves, mv.moveKey)
	})
	return mv
}

// isRecorded reports whether lookups find a room in its target, so that only its old copy is left.
func (m *migrator) isRecorded(key moveKey) bool {
	m.mu.Lock()
	mv := m.moves[key]
	m.mu.Unlock()
	if mv == nil {
		return false
	}
	select {
	case <-mv.done:
		return mv.err == nil
	default:
		return false
	}
}

// cleanUp removes the source's copy of a room. An erasure waits for that copy, so it cannot end before
// the room has been erased in a target that the erasure had already passed.
func (m *migrator) cleanUp(ctx context.Context, mv *move) error {
	if mv.from == mv.to {
		return m.discardInSource(ctx, mv)
	}
	locality := m.cfg.Cluster.HasLocality(mv.id.App)
	if locality || m.cfg.ServedDuringCut(mv.from) { // only the source knows how far an erasure reaches after a cut
		// A limited site or an earlier release refuses for good. The erasure then visits the target itself.
		err := m.cfg.CarryErasures(ctx, mv.id, mv.from, mv.to)
		refused := wire.Code(err) == wire.CodeForbidden && !locality
		if err != nil && !refused {
			return err // resume retries
		}
	}
	if locality {
		backoff.Sleep(ctx, replica.DepartureGrace)
	}
	if !m.hasOldCopy(ctx, mv) {
		return nil // the leader resumes what is left
	}
	if err := m.cfg.SaveDeparted(ctx, mv.from, mv.id); err != nil {
		return err // resume retries
	}
	return m.discardInSource(ctx, mv)
}

// hasOldCopy reports whether this node leads the source, and that still has the copy that a move has
// left. Under another leader the room may have returned and departed again, and must then arrive first.
func (m *migrator) hasOldCopy(ctx context.Context, mv *move) (has bool) {
	if m.cfg.Replicas.Host().Barrier(ctx, mv.from) != nil {
		return false
	}
	_ = m.cfg.Replicas.Read(mv.from, func(r consensus.Reader) { // fails only if the replica has stopped
		state, departed := room.Left(r, mv.id)
		has = departed && state.Stay == mv.stay
	})
	return has
}

// migrate transfers a room and records its new group. It gives up if this node
// loses the leadership or the target refuses the room.
func (m *migrator) migrate(ctx context.Context, mv *move) error {
	if mv.from == mv.to {
		return m.checkAbandoned(ctx, mv)
	}
	err := m.transfer(ctx, mv)
	if wire.Code(err) == wire.CodeExists && !mv.departed && m.dropLeftoverRedirect(ctx, mv) {
		err = m.transfer(ctx, mv)
	}
	if errors.Is(err, errRemoved) {
		return cmp.Or(m.discardInTarget(ctx, mv), err)
	}
	if err != nil {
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
	return m.recordMove(ctx, mv, location) // resume retries after a failure
}

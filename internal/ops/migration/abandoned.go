package migration

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
)

// A partly received room blocks its name in its group. The group's leader discards it once the move
// or restore is known to be over, and otherwise after partialArrivalTTL.

const (
	// abandonedMoveAge is the time without progress after which a move counts as abandoned, unless
	// the room has departed. It is also the pause between two checks of one room.
	abandonedMoveAge = 4 * stallTimeout
	// awaitedMoveAge replaces it while an erasure waits for the copy. Each new leader starts to count again,
	// so the longer time may never pass. A move that was only slow loses no more than its progress.
	awaitedMoveAge = 10 * time.Second
	// abandonedRestoreAge is the same for the rooms of an app whose restore has ended.
	abandonedRestoreAge = 2 * resumeInterval
	// endedRestoreTTL is how long a node remembers the end of a restore. Older clients restore without
	// announcing it, so the absence of a restore proves nothing.
	endedRestoreTTL = time.Hour
	// maxProbedGroups bounds the search for a room along its redirects.
	maxProbedGroups = 64
)

var errMayArrive = errors.New("the room may still arrive")

// endedRestores has the times at which the restores of apps have recently ended.
type endedRestores struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (e *endedRestores) observe(a dirsync.Applied) {
	if name := a.Change.App(); name != "" && !a.Old.Restoring(name) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.at, func(_ string, at time.Time) bool { return time.Since(at) > endedRestoreTTL })
	for _, app := range a.Old.Apps() {
		if app.Restoring != "" && !a.New.Restoring(app.Name) {
			e.at[app.Name] = time.Now()
		}
	}
}

func (e *endedRestores) has(app string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.at[app]) <= endedRestoreTTL
}

// ExpediteDiscard shortens the wait before a group that this node leads discards its partial copy of a
// room, if that makes no progress.
func (s *Service) ExpediteDiscard(group uint32, id room.ID) {
	s.migrator.awaited.Store(moveKey{id, group}, true)
}

// maxIdle returns the time without progress after which a partial copy counts as abandoned.
func (p lastProgress) maxIdle() time.Duration {
	if p.awaited {
		return awaitedMoveAge
	}
	return abandonedMoveAge
}

// suspect reports whether it is time for checkAbandoned.
func (m *migrator) suspect(app string, last lastProgress) bool {
	switch idle := time.Since(last.at); {
	case idle > partialArrivalTTL:
		return true
	case m.cfg.Cluster.State().Restoring(app) || time.Since(last.checked) < last.maxIdle():
		return false
	default:
		return idle > last.maxIdle() || idle > abandonedRestoreAge && m.restores.has(app)
	}
}

// checkAbandoned returns errMayArrive unless a group may discard its partial copy of a room. A move
// that resumes meanwhile starts its copy again: the source keeps the room until it has arrived.
func (m *migrator) checkAbandoned(ctx context.Context, mv *move) error {
	idle := time.Since(mv.progressed)
	if idle > partialArrivalTTL {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	switch elsewhere, err := m.livesElsewhere(ctx, mv.id, mv.to); {
	case err != nil:
	case elsewhere && idle > mv.maxIdle:
		return nil
	case !elsewhere && m.restores.has(mv.id.App) && m.cfg.Directory.CatchUp(ctx) == nil && !m.cfg.Cluster.State().Restoring(mv.id.App):
		return nil
	}
	return errMayArrive
}

// livesElsewhere reports whether a room is active in another group than target. If it is not, an
// error means that a group did not answer, or that the room has departed for target.
func (m *migrator) livesElsewhere(ctx context.Context, id room.ID, target uint32) (_ bool, doubt error) {
	groups, doubt := m.cfg.Cluster.State().Places(id.App, id.Room)
	for i := 0; i < len(groups); i++ {
		loc, err := m.cfg.Router.Probe(ctx, groups[i], id, true)
		if loc.Unconfirmed && !slices.Contains(groups, loc.Group) && len(groups) < maxProbedGroups {
			groups = append(groups, loc.Group)
		}
		switch {
		case err != nil && !router.IsArriving(err, id):
			doubt = err
		case !loc.Exists:
		case loc.Group == target || len(groups) >= maxProbedGroups:
			doubt = errMayArrive
		case !loc.Unconfirmed:
			return true, nil
		}
	}
	return false, doubt
}

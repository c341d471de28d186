package function

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maintenanceInterval is how often a node looks for changes that need a scan of an app's rooms, and
	// scanInterval how often it scans them anyway.
	maintenanceInterval, scanInterval = 30 * time.Second, 30 * time.Minute
	// recordLife is the age at which a companion's records are replaced by its current state.
	recordLife = 24 * time.Hour
	// maxQueuedArrivals limits the rooms that wait for a check of their companion's place. A scan finds the others.
	maxQueuedArrivals = 1024
)

type scanKey struct {
	group uint32
	app   string
}

// scanned is what a complete scan of an app's rooms in a group was based on.
type scanned struct {
	functions string // a digest of their keys
	placement uint64
	at        time.Time
}

// runMaintenance keeps companions small and next to their rooms, until ctx ends. Exactly-once
// effects do not depend on it.
func (s *Service) runMaintenance(ctx context.Context) {
	ticker := time.NewTicker(maintenanceInterval)
	defer ticker.Stop()
	for scans := map[scanKey]scanned{}; ; {
		select {
		case id := <-s.arrivals:
			if r, leads := s.leadsRoom(id); leads && !s.cfg.Cluster.State().Restoring(id.App) {
				s.note(id, s.placer.Place(ctx, r.lease.Group, id, true))
			}
		case <-ticker.C:
			s.rooms.trim()
			s.logs.Expire(s.cfg.Cluster.Now())
			s.scanApps(ctx, scans)
		case <-ctx.Done():
			return
		}
	}
}

// checkPlacementLater asks for a check of where a room's companion is. It does not block.
func (s *Service) checkPlacementLater(id room.ID) {
	if len(s.cfg.Deployed.Functions(id.App)) > 0 && isPublic(id.Room) {
		select {
		case s.arrivals <- id:
		default:
		}
	}
}

// note logs a failed step of maintenance, and reports whether there was none.
func (s *Service) note(id room.ID, err error) bool {
	if err != nil {
		s.cfg.Log.Debug("cannot maintain the state of a room's functions", "app", id.App, "room", id.Room, "err", err)
	}
	return err == nil
}

// scanApps scans each app in each group that this node leads, if that is due.
func (s *Service) scanApps(ctx context.Context, scans map[scanKey]scanned) {
	dir, led := s.cfg.Cluster.State(), s.cfg.Replicas.LedAt(directory.LevelConsumers)
	maps.DeleteFunc(scans, func(_ scanKey, last scanned) bool { return s.cfg.Cluster.Now().Sub(last.at).Abs() > 2*scanInterval })
	for _, app := range dir.Apps() {
		if app.StoreVersion == "" || app.Restoring != "" {
			continue
		}
		now := scanned{digest(s.keys(app.Name)), dir.Placement(), s.cfg.Cluster.Now()}
		for group := range led {
			last := scans[scanKey{group, app.Name}]
			if last.functions == now.functions && last.placement == now.placement && now.at.Sub(last.at) < scanInterval {
				continue
			}
			compacted := s.compactCompanions(ctx, group, app.Name, last.functions != now.functions)
			if placed := s.placeCompanions(ctx, group, app.Name); compacted && placed {
				scans[scanKey{group, app.Name}] = now
			}
		}
	}
}

func (s *Service) keys(app string) (keys []string) {
	for _, f := range s.cfg.Deployed.Functions(app) {
		keys = append(keys, f.Key())
	}
	return keys
}

// compactCompanions removes old records and, if the app's functions have changed, the state of
// deleted ones. It stops at the first failure.
func (s *Service) compactCompanions(ctx context.Context, group uint32, app string, changed bool) (ok bool) {
	ok = true
	s.eachCompanion(ctx, group, app, "", func(parent string, summary journal.Summary) bool {
		if old := !summary.Idle && s.cfg.Cluster.Now().Sub(time.UnixMilli(summary.Oldest)) > recordLife; old || changed || summary.HasFailures {
			id := room.ID{App: app, Room: parent}
			ok = s.note(id, s.compact(ctx, id, old))
		}
		return ok
	})
	return ok
}

// compact compacts a companion if it is old, or has the state of a deleted function or the error of a
// deleted event.
func (s *Service) compact(ctx context.Context, id room.ID, old bool) error {
	cached, _ := s.rooms.acquire(s.placer, id)
	defer s.rooms.release(cached)
	if err := cached.journal.Sync(ctx, journal.Lease{}, false); err != nil {
		return err
	}
	stored := slices.Collect(maps.Keys(cached.journal.States()))
	unknown := func() []string {
		keys := s.keys(id.App)
		return slices.DeleteFunc(slices.Clone(stored), func(key string) bool { return slices.Contains(keys, key) })
	}
	if len(unknown()) > 0 { // they were deployed before this read, so they are deleted unless this node lags
		if err := s.confirmFunctions(ctx, id.App); err != nil {
			return err
		}
	}
	deleted := unknown()
	gone, err := s.deletedEvents(ctx, id, cached.journal.States(), false)
	s.note(id, err) // the next scan looks again
	if !old && len(deleted)+len(gone) == 0 {
		return nil
	}
	_ = s.eachOutbox(ctx, id, func(l *lane) error { // what cannot be sent stays in the snapshot
		return cmp.Or(l.flush(ctx), l.write(ctx))
	})
	return cached.journal.Compact(ctx, s.cfg.Cluster.Now(), func(key string, state journal.State) (journal.State, bool) {
		return withoutErrorsOf(state, gone), !slices.Contains(deleted, key)
	})
}

// confirmFunctions returns once this node's copy of an app's functions has every completed change.
func (s *Service) confirmFunctions(ctx context.Context, app string) error {
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	if len(s.cfg.Store.List(app, "")) == 0 { // a restore may bring companions before the store
		return wire.Errorf(wire.CodeUnavailable, "the stored settings of app %q are missing", app)
	}
	return s.cfg.Deployed.Ready(ctx, app)
}

// placeCompanions places the companions of an app's rooms in a group. It stops at the first failure.
func (s *Service) placeCompanions(ctx context.Context, group uint32, app string) bool {
	return len(s.cfg.Deployed.Functions(app)) == 0 || s.note(room.ID{App: app}, s.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{App: app}, func(rooms []room.Info) (bool, error) {
		for _, info := range rooms {
			if info.State.Deleted || !isPublic(info.ID.Room) {
				continue
			}
			if err := s.placer.Place(ctx, group, info.ID, info.State.Stay > 0); err != nil {
				return false, err
			}
		}
		return true, nil
	}))
}

// mayHaveState reports whether some function has a trigger in a room that can have effects.
func (s *Service) mayHaveState(id room.ID) bool {
	return slices.ContainsFunc(s.cfg.Deployed.Functions(id.App), func(f *deploy.Function) bool {
		return f.Covers(id.Room) && (f.HandlesEvents() || f.Has(admin.ExportOnCall) || f.Has(admin.ExportOnTool) || f.Has(admin.ExportFetch)) ||
			slices.ContainsFunc(f.Schedules, func(spec admin.FunctionSchedule) bool { return spec.Room == id.Room })
	})
}

package retention

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// openErasures is a node's view of an app's unfinished erasures. It is read on demand.
type openErasures struct {
	reading chan struct{} // a lock held during a refresh

	mu    sync.Mutex
	log   unfinishedErasures
	epoch uint64
	asOf  time.Time
}

func (s *Service) openErasuresOf(app string) *openErasures {
	o, ok := s.open.Load(app)
	if !ok {
		o, _ = s.open.LoadOrStore(app, &openErasures{reading: make(chan struct{}, 1), log: unfinishedErasures{users: map[string]*unfinished{}}})
	}
	return o.(*openErasures)
}

// until returns the time of a user's unfinished erasure, or 0, and whether the view is recent.
func (o *openErasures) until(user string) (until int64, recent bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if job := o.log.users[user]; job != nil {
		until = job.until
	}
	return until, time.Since(o.asOf) < erasurelog.ReadLife
}

// refresh reads the new records, unless the view is newer than since. After an error, the next call continues.
func (s *Service) refresh(ctx context.Context, app string, o *openErasures, since time.Time) error {
	select {
	case o.reading <- struct{}{}:
		defer func() { <-o.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for more := !o.asOf.After(since); more; {
		asOf, h := time.Now(), &wire.History{AfterSeq: o.log.read, Linearizable: true}
		page, err := s.cfg.Router.Read(ctx, room.ID{App: app, Room: room.ErasedRoom}, h, s.cfg.Cluster.PageBytes(wire.PageBytes))
		if err != nil {
			return err
		}
		o.mu.Lock()
		if more = page.HasMore; page.Epoch != o.epoch && o.log.read > 0 { // the log was restored
			clear(o.log.users)
			o.log.read, page.Events, more = 0, nil, true
		}
		for _, e := range page.Events {
			if o.log.read = e.Seq; len(o.log.users) < maxUnfinished || e.Type == "" {
				o.log.add(new(e.Room()))
			}
		}
		if o.epoch = page.Epoch; !more {
			o.asOf = asOf
		}
		o.mu.Unlock()
	}
	return nil
}

// PreSend refuses imported history that an unfinished erasure would delete for its old timestamps.
func (s *Service) PreSend() router.Step {
	return router.Step{Name: "erasures", Plan: func(c room.Command) (router.Plan, error) {
		plan := router.Plan{Command: c}
		if !c.Detail.Imported() || !s.cfg.Cluster.Supports(directory.LevelDerivedLists) {
			return plan, nil
		}
		until, recent := s.openErasuresOf(c.ID.App).until(c.User)
		if (until != 0 || !recent) && !s.cfg.Router.RoomCutOff(room.ID{App: c.ID.App, Room: room.ErasedRoom}) {
			plan.Wait = s.checkImport
		}
		return plan, nil
	}}
}

func (s *Service) checkImport(c room.Command) (room.Command, error) {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	log := s.openErasuresOf(c.ID.App)
	if err := s.refresh(ctx, c.ID.App, log, time.Now().Add(-time.Second)); err != nil {
		return c, wire.Errorf(wire.CodeStale, "cannot read the erasure log: %v", err).After(cluster.RetryDelay)
	}
	if until, _ := log.until(c.User); int64(c.Detail.Sent) <= until {
		return c, wire.Errorf(wire.CodeRejected, "the erasure of %q has not reached all groups, and would delete this history: import it afterwards", c.User)
	}
	return c, nil
}

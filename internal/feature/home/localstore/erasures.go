package localstore

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// erasureInterval is how often the erasure logs of the apps with values are read.
	erasureInterval = time.Minute
	// erasureDelay is the wait after a directory change, which may be the start of an erasure.
	erasureDelay = 3 * time.Second
	// copyMargin is how long after an erasure a copy may still have been made of the erased data,
	// including the error of a site's clock.
	copyMargin = 10 * time.Minute
)

// logPosition is how far an app's erasure log has been applied.
type logPosition struct{ epoch, seq uint64 }

func (s *Store) followErasures(ctx context.Context) {
	read := map[string]time.Time{} // by app, since the last announced change
	for changed := s.cfg.Cluster.Changed(); ctx.Err() == nil; {
		select {
		case <-changed:
			changed = s.cfg.Cluster.Changed()
			clear(read)
			backoff.Sleep(ctx, erasureDelay)
		case <-time.After(erasureInterval):
		case <-ctx.Done():
			return
		}
		for app := range s.oldest() {
			announced := s.cfg.Cluster.QuietSite() && !s.cfg.Cluster.Listed(s.cfg.Router.LikelyGroup(room.ID{App: app, Room: room.ErasedRoom}))
			if (!announced || time.Since(read[app]) >= cluster.LongPollTimeout) && s.ApplyErasures(ctx, app) == nil {
				read[app] = time.Now()
			}
		}
	}
}

// oldest returns the time of each app's oldest value.
func (s *Store) oldest() map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	apps := map[string]int64{}
	for _, entries := range s.entries {
		for k, e := range entries {
			if since, ok := apps[k.App]; !ok || e.since < since {
				apps[k.App] = e.since
			}
		}
	}
	return apps
}

// ApplyErasures deletes the values of the users whom an app has erased since they were stored. Call
// it before applying a waiting change.
func (s *Store) ApplyErasures(ctx context.Context, app string) error {
	if _, exists := s.cfg.Cluster.State().App(app); !exists { // a recovery has lost it, and it may return
		return cluster.NoApp(app)
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	for {
		s.mu.Lock()
		at := s.erasures[app]
		s.mu.Unlock()
		h := &wire.History{AfterSeq: at.seq, Linearizable: true}
		if at.seq == 0 {
			h.FromMs = max(1, s.oldest()[app]-copyMargin.Milliseconds())
		}
		page, err := s.cfg.Router.Read(ctx, room.ID{App: app, Room: room.ErasedRoom}, h, wire.PageBytes)
		if err != nil || !s.applyPage(app, at, page) {
			return err
		}
	}
}

// applyPage applies a page of the erasure log, and reports whether there is more to read.
func (s *Store) applyPage(app string, at logPosition, page *wire.Page) (more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.seq > 0 && at.epoch != page.Epoch { // the log was recovered or restored
		delete(s.erasures, app)
		return true
	}
	for _, event := range page.Events {
		s.erasures[app] = logPosition{page.Epoch, event.Seq}
		until := erasurelog.Time(new(event.Room()))
		for kind, entries := range s.entries {
			k, margin := kind.Key(app, event.Type), wire.ClockSkew
			if kind.isCopy() {
				margin = copyMargin
			}
			if event.Kind <= wire.Kind_KIND_MESSAGE && entries[k].since <= until+margin.Milliseconds() {
				s.deleteLocked(k)
			}
		}
	}
	return page.HasMore
}

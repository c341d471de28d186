package attachment

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// gcInterval is the shortest pause between searches for unused files.
	gcInterval = time.Minute
	// gcPauseFactor is how many times longer than a search the following pause is. It
	// is small because a search mostly waits for other nodes.
	gcPauseFactor = 4
)

// collectGarbage deletes the unused files of a store until ctx ends.
func (s *Service) collectGarbage(ctx context.Context, st *store) {
	s.outages.add(room.ID{}) // the node was off
	for ctx.Err() == nil {
		start := time.Now()
		s.cache.Tidy()
		s.outages.beginPass(s.cfg.Cluster.Now())
		if !s.tends(st) {
			st.files.Forget() // another node measures and cleans the shared bucket
		} else if err := s.checkDirectory(ctx); err != nil {
			s.outages.add(room.ID{})
			s.cfg.Log.Debug("postponed the deletion of unused files", "err", err)
		} else if err := st.files.Tidy(ctx, s.appNames()); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("cannot delete all unused files; the next pass retries", "err", err)
		}
		backoff.Sleep(ctx, max(gcInterval, gcPauseFactor*time.Since(start)))
	}
}

// checkDirectory returns an error unless this node's directory is current. A search
// would delete the files of an app that this node does not know yet.
func (s *Service) checkDirectory(ctx context.Context) error {
	if s.cfg.Cluster.AtSite() {
		return s.cfg.CatchUp(ctx)
	}
	page, err := s.cfg.Router.Read(ctx, cluster.DirectoryRoom, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil {
		return err
	}
	if local := s.cfg.Cluster.Copy(); local.Seq < page.HeadSeq || max(1, local.Epoch) < page.Epoch || local.Interim || local.State.Version() == 0 {
		return wire.Errorf(wire.CodeStale, "this node's copy of the directory is out of date")
	}
	return nil
}

var cleanupFailures = metric.New("file_cleanup_failures_total", "Failed attempts to read, update or delete stored objects during the cleanup of attachments.")

// Collect reports the metrics of attachments.
func (s *Service) Collect(sink metric.Sink) {
	var failures uint64
	for _, st := range s.stores {
		failures += st.files.CleanupFailures()
	}
	sink.Counter(cleanupFailures, failures)
	s.collectCopies(sink)
}

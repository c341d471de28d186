package attachment

import (
	"context"
	"io/fs"
	"strings"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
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

// collectGarbage deletes unused files until ctx ends.
func (s *Service) collectGarbage(ctx context.Context) {
	for ctx.Err() == nil {
		start := time.Now()
		s.cache.Tidy()
		if s.owner == "" && s.cfg.Cluster.Alive()[0] != s.cfg.Cluster.Node {
			s.files.Forget() // another node measures and cleans the shared bucket
		} else if err := s.deleteUnused(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Log.Debug("cannot delete unused files", "err", err)
		}
		backoff.Sleep(ctx, max(gcInterval, gcPauseFactor*time.Since(start)))
	}
}

// deleteUnused runs one search. It requires a current directory, because it would
// delete the files of an app that this node does not know yet.
func (s *Service) deleteUnused(ctx context.Context) error {
	page, err := s.cfg.Router.Read(ctx, cluster.DirectoryRoom, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil {
		return err
	}
	if local := s.cfg.Cluster.Copy(); local.Seq < page.HeadSeq || local.State.Version() == 0 {
		return wire.Errorf(wire.CodeStale, "this node's copy of the directory is out of date")
	}
	return s.files.Tidy(ctx, s.appNames())
}

// findReference searches a room for a message that refers to a file. It is files.Config.Find.
func (s *Service) findReference(ctx context.Context, r files.Record) (files.Found, error) {
	id := room.ID{App: r.App, Room: r.Room}
	found := files.Found{Upto: r.After}
	for {
		page, err := s.cfg.Router.ReadOrCached(ctx, id, &wire.History{AfterSeq: found.Upto, Linearizable: true}, wire.PageBytes)
		if wire.Code(err) == wire.CodeDeleted {
			err = fs.ErrNotExist
		}
		if err != nil {
			return found, err
		}
		for _, e := range page.Events {
			found.Upto = e.Seq
			if len(e.Removed) > 0 {
				found.Gone = found.Gone || e.User == r.User
			} else if strings.Contains(e.Content, r.File) {
				found.Seq = e.Seq
				return found, nil
			}
		}
		if len(page.Events) == 0 || !page.HasMore {
			return found, nil
		}
	}
}

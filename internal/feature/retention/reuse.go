package retention

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
)

// Until an erasure has reached all groups, the next user of the ID would inherit memberships. So from
// feature level 8 the revocation log, which every node has, repeats the erasure log's beginnings and ends,
// and access.Service.CheckUser refuses the ID in between. The node that writes a record repeats it at once.
// The log's consumer does so again, in case that node has crashed.

// reuseTimeout is how long an erasure waits for the revocation log.
const reuseTimeout = time.Second

// reuseEntry returns the entry that repeats a record, if it needs one.
func (s *Service) reuseEntry(r erasurelog.Record) (entry.Entry, bool) {
	e := entry.Entry{Key: entry.Key{Kind: entry.Erasing, ID: entry.UserID(r.User)}, At: r.Until}
	if r.Kind == erasurelog.Finished { // it lifts the beginnings up to its time, in whatever order they arrive
		e.At, e.Until = r.Until+1, r.Until+1
	}
	needed := r.Kind == erasurelog.Begun || r.Kind == erasurelog.Finished
	return e, needed && s.cfg.Cluster.Supports(directory.LevelRelease08)
}

// announceRecord appends a record's entry to the revocation log, or else queues it.
func (s *Service) announceRecord(ctx context.Context, app string, r erasurelog.Record) {
	ctx, cancel := context.WithTimeout(ctx, reuseTimeout)
	defer cancel()
	e, needed := s.reuseEntry(r)
	if needed && (!s.cfg.Revocations.Reachable(app) || s.cfg.Revocations.Append(ctx, app, e) != nil) {
		s.queueRecord(app, r)
	}
}

// queueRecord enforces a record's entry on this node, which appends it once the revocation log is reachable.
func (s *Service) queueRecord(app string, r erasurelog.Record) {
	e, needed := s.reuseEntry(r)
	if !needed {
		return
	}
	if err := s.cfg.Revocations.Remember(app, e); err != nil {
		s.cfg.Log.Warn("cannot store whether an erased user's ID may be used again", "app", app, "err", err)
	}
}

package retention

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// erasuresPageSize bounds the erasure records in one result.
const erasuresPageSize = 200

// recordErasure permanently records that a user's events up to now are erased,
// because older backups still contain them.
func (s *Service) recordErasure(ctx context.Context, p relay.Peer, a admin.RecordErasureArgs) (admin.ErasedUser, error) {
	if _, ok := s.cfg.Cluster.State().App(a.App); !ok {
		return admin.ErasedUser{}, cluster.NoApp(a.App)
	}
	if err := checkErasable(a.User); err != nil {
		return admin.ErasedUser{}, err
	}
	record := erasurelog.Record{Kind: erasurelog.Restored, User: a.User, Until: a.Until}
	switch {
	case a.Until < 0 || a.Finished && a.Until == 0:
		return admin.ErasedUser{}, wire.Errorf(wire.CodeBadRequest, "invalid time %d of an earlier erasure: must be positive", a.Until)
	case a.Until == 0:
		record.Kind = erasurelog.Untracked
		ending := access.Ending{Way: accessend.Erasure, App: a.App, User: a.User, By: p.User}
		if err := s.cfg.EndAccess(ctx, &ending); err != nil { // first, so that the user adds nothing
			return admin.ErasedUser{}, err
		}
		if s.cfg.Cluster.Supports(directory.LevelDerivedLists) {
			record.Kind, record.Until = erasurelog.Begun, s.timeIfLogIsAhead(ctx, a.App)
		}
	case !s.cfg.Cluster.Supports(directory.LevelDerivedLists):
		return admin.ErasedUser{}, nil
	case a.Finished:
		record.Kind = erasurelog.Finished
	case a.Until > s.cfg.Cluster.Clock.Latest().Add(clock.Tolerance).UnixMilli():
		return admin.ErasedUser{}, wire.Errorf(wire.CodeBadRequest, "invalid time %d of an earlier erasure: must not be in the future", a.Until)
	}
	return s.appendRecord(ctx, a.App, a.ID, record)
}

// timeIfLogIsAhead returns this node's time if a wrong clock has left a future timestamp in an app's
// log, which the next record would inherit. Otherwise it returns 0.
func (s *Service) timeIfLogIsAhead(ctx context.Context, app string) int64 {
	now, confirmed := s.cfg.Cluster.Clock.Confirmed()
	h := &wire.History{FromMs: now.Add(clock.Tolerance).UnixMilli(), Limit: 1}
	page, _ := s.cfg.Router.Read(ctx, room.ID{App: app, Room: room.ErasedRoom}, h, wire.PageBytes) // the write reports an outage
	if !confirmed || len(page.GetEvents()) == 0 {
		return 0
	}
	return now.UnixMilli()
}

// appendRecord adds a record to an app's erasure log, and from feature level 4 to the backlog of finishErasures.
func (s *Service) appendRecord(ctx context.Context, app, id string, r erasurelog.Record) (admin.ErasedUser, error) {
	c := r.Command(app, id)
	if r.Kind != erasurelog.Untracked {
		c.Consumers = finishConsumer
	}
	ack, err := s.cfg.Router.SendWait(ctx, c)
	if err != nil {
		return admin.ErasedUser{}, err
	}
	r.Until = cmp.Or(r.Until, ack.GetTsMs())
	s.announceRecord(ctx, app, r)
	return admin.ErasedUser{Seq: ack.GetSeq(), User: r.User, TS: r.Until, Continues: c.Consumers != ""}, nil
}

func (s *Service) erasures(ctx context.Context, _ relay.Peer, a admin.ErasuresArgs) ([]admin.ErasedUser, error) {
	records := []admin.ErasedUser{}
	for more := true; more && len(records) == 0; { // an empty result ends the list
		h := &wire.History{AfterSeq: a.After, Limit: erasuresPageSize, Linearizable: true}
		page, err := s.cfg.Router.Read(ctx, room.ID{App: a.App, Room: room.ErasedRoom}, h, query.MaxListBytes/2)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Events {
			if a.After = e.Seq; e.Kind == wire.Kind_KIND_ACTION {
				records = append(records, admin.ErasedUser{Seq: e.Seq, Room: e.Type, TS: erasurelog.Time(new(e.Room()))})
			} else if r, ok := erasurelog.Parse(new(e.Room())); ok && r.Kind != erasurelog.Finished {
				records = append(records, admin.ErasedUser{Seq: e.Seq, User: r.User, TS: r.Until})
			}
		}
		more = page.HasMore && len(page.Events) > 0
	}
	return records, nil
}

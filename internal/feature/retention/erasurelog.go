package retention

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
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
	if err := s.cfg.RevokeUser(ctx, a.App, a.User, p.User); err != nil { // first, so that the user adds nothing
		return admin.ErasedUser{}, err
	}
	ack, err := s.cfg.Router.SendWait(ctx, room.Erase(a.App, a.User, a.ID))
	return admin.ErasedUser{Seq: ack.GetSeq(), User: a.User, TS: ack.GetTsMs()}, err
}

func (s *Service) erasures(ctx context.Context, _ relay.Peer, a admin.ErasuresArgs) ([]admin.ErasedUser, error) {
	h := &wire.History{AfterSeq: a.After, Limit: erasuresPageSize, Linearizable: true}
	page, err := s.cfg.Router.Read(ctx, room.ID{App: a.App, Room: room.ErasedRoom}, h, query.MaxListBytes/2)
	if err != nil {
		return nil, err
	}
	records := []admin.ErasedUser{}
	for _, e := range page.Events {
		switch {
		case e.Kind == wire.Kind_KIND_ACTION:
			records = append(records, admin.ErasedUser{Seq: e.Seq, Room: e.Type, TS: e.TsMs})
		case e.Kind <= wire.Kind_KIND_MESSAGE:
			records = append(records, admin.ErasedUser{Seq: e.Seq, User: e.Type, TS: e.TsMs})
		}
	}
	return records, nil
}

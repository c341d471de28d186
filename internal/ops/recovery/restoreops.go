package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// endRestore handles admin.EndRestore.
func (s *Service) endRestore(ctx context.Context, p relay.Peer, a admin.EndRestoreArgs) (bool, error) {
	if err := s.cfg.Directory.CatchUp(ctx); err != nil {
		return false, err
	}
	app, exists := s.cfg.Cluster.State().App(a.App)
	if !exists {
		return false, cluster.NoApp(a.App)
	}
	if app.Restoring == "" || a.Backup != "" && a.Backup != app.Restoring {
		return false, nil
	}
	change := directory.Change{SetApp: directory.AppSettings{App: a.App, Was: directory.Settings{Restoring: app.Restoring}}}
	return true, s.cfg.Directory.Change(ctx, rand.Text(), p.User, change)
}

// restoreHold handles admin.RestoreHold.
func (s *Service) restoreHold(ctx context.Context, _ relay.Peer, a admin.RestoreHoldArgs) (set bool, _ error) {
	id := room.ID{App: a.App, Room: a.Room}
	if a.Seq == 0 || a.Value == "" {
		return false, wire.Errorf(wire.CodeBadRequest, "the hold of room %q needs a seq and a value", a.Room)
	}
	if _, exists := s.cfg.Cluster.State().App(a.App); !exists {
		return false, nil
	}
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil || page.HeadSeq == 0 || page.Deleted { // the command must not create a room
		return false, err
	}
	if page.HeadSeq >= a.Seq {
		page, err = s.cfg.Router.Read(ctx, id, &wire.History{AfterSeq: a.Seq - 1, Limit: 1}, wire.PageBytes)
		if err != nil || len(page.Events) > 0 && page.Events[0].MsgId == a.MsgID {
			return false, err
		}
	}
	_, err = s.cfg.Router.SendWait(ctx, room.Command{
		ID: id, User: directory.SystemApp, Rank: room.Owner, ClientMsgID: "hold-" + a.MsgID,
		Kind: room.Set, Content: a.Value, Detail: &room.Detail{Key: room.SettingHold},
	})
	return err == nil, err
}

func checkBatch(n int) error {
	if n > admin.MaxRestoreBatch {
		return wire.Errorf(wire.CodeTooMany, "the request has %d entries; the limit is %d", n, admin.MaxRestoreBatch)
	}
	return nil
}

// restoreRevocations handles admin.RestoreRevocations.
func (s *Service) restoreRevocations(ctx context.Context, p relay.Peer, a admin.RestoreRevocationsArgs) (added int, _ error) {
	if err := checkBatch(len(a.Revocations)); err != nil {
		return 0, err
	}
	for _, e := range a.Revocations {
		if e.App = a.App; e.Until < s.cfg.Cluster.Now().UnixMilli() || s.cfg.Cluster.State().Knows(e) {
			continue
		}
		if err := s.cfg.Directory.Change(ctx, rand.Text(), p.User, directory.Change{Expel: e}); err != nil {
			return added, err
		}
		added++
	}
	return added, nil
}

// compareRooms handles admin.CompareRooms.
func (s *Service) compareRooms(ctx context.Context, _ relay.Peer, a admin.CompareRoomsArgs) ([]string, error) {
	if err := checkBatch(len(a.Rooms)); err != nil {
		return nil, err
	}
	results, transient := make([]string, len(a.Rooms)), make([]error, len(a.Rooms))
	var workers sync.WaitGroup
	for i, r := range a.Rooms {
		workers.Go(func() {
			var err error
			if results[i], err = s.compareRoom(ctx, r); err != nil && wire.AsError(err).Retryable {
				transient[i] = err
			} else if err != nil {
				results[i] = wire.AsError(err).Message
			}
		})
	}
	workers.Wait()
	return results, cmp.Or(transient...)
}

func (s *Service) compareRoom(ctx context.Context, r admin.ArchivedRoom) (string, error) {
	id := room.ID{App: r.App, Room: r.Room}
	state, err := room.DecodeState(r.State)
	if err != nil {
		return "", wire.Errorf(wire.CodeBadRequest, "invalid state of room %q: %v", r.Room, err)
	}
	if _, exists := s.cfg.Cluster.State().App(r.App); !exists {
		return admin.RoomAbsent, nil
	}
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	switch {
	case r.Undelete && page.GetDeleted():
		return "", wire.Errorf(wire.CodeDeleted, "this cluster has deleted it, and the ID stays taken")
	case err != nil || page.HeadSeq == 0:
		return admin.RoomAbsent, err
	case r.Undelete:
		return admin.RoomPresent, nil
	}
	_, err = s.checkSameHistory(ctx, id, state)
	return admin.RoomPresent, err
}

package retention

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// maxConcurrentRooms limits the rooms from which one step erases a user at once. Each waits for several commits.
const maxConcurrentRooms = 16

// eraseRooms is a scanStep that erases the user from the rooms that wanted accepts.
func (e *eraser) eraseRooms(ctx context.Context, app, after string, wanted func(room.Info) bool) (string, error) {
	var running errgroup.Group
	running.SetLimit(maxConcurrentRooms)
	var failed atomic.Bool
	var parts []*eraser
	next, err := e.scanStep(ctx, e.group, app, after, func(info room.Info) error {
		if !wanted(info) {
			return nil
		}
		if failed.Load() || !e.isIndependent(info) {
			if err := running.Wait(); err != nil {
				return err
			}
			return e.eraseAndReport(ctx, info)
		}
		part := *e
		part.result, parts = admin.ErasedInfo{}, append(parts, &part)
		running.Go(func() error {
			err := part.eraseRoom(ctx, info)
			failed.CompareAndSwap(false, err != nil)
			return err
		})
		return nil
	}, index.User(e.user), copiesTag)
	err = cmp.Or(running.Wait(), err)
	for _, part := range parts {
		e.addResult(&part.result)
	}
	return next, err
}

// isIndependent reports whether a room can be erased beside others. It cannot if it may lose its owner or its
// title, since another room's failure would drop that record. Removing a deleted room also removes its companion.
func (e *eraser) isIndependent(info room.Info) (independent bool) {
	if _, isCompanion := room.CompanionOf(info.ID.Room); isCompanion || info.State.Deleted {
		return false
	}
	byUser := func(setting room.Event) bool { return setting.User == e.user }
	// A replica that has stopped fails the erasure too.
	_ = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) {
		independent = info.State.StandingOf(r, info.ID, e.user).Role != room.Owner &&
			!slices.ContainsFunc(room.SettingsOf(r, replica.DecodeEvent, info.ID), byUser)
	})
	return independent
}

// addResult adds what eraseRoom has recorded.
func (e *eraser) addResult(part *admin.ErasedInfo) {
	all := &e.result
	all.Ranges, all.Rooms = all.Ranges+part.Ranges, all.Rooms+part.Rooms
	all.Held, all.Leaving = append(all.Held, part.Held...), append(all.Leaving, part.Leaving...)
	all.Shown = append(all.Shown, part.Shown...)
	all.Owners.Appointed = append(all.Owners.Appointed, part.Owners.Appointed...)
	all.Owners.Ownerless = append(all.Owners.Ownerless, part.Owners.Ownerless...)
}

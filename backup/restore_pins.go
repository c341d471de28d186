package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// restorePins repeats the moves that operators made in an app with locality. It leaves an app alone that
// the cluster has kept, because its rooms may have been moved since.
func (r *restoration) restorePins(ctx context.Context, result *admin.RestoredApp) error {
	app := r.apps[result.App]
	isNew := result.Action == admin.AppCreated || result.Action == admin.AppAdopted
	canMove := r.caller != nil && !r.DryRun
	if app == nil || !isNew || !canMove {
		return nil
	}
	leftOut := 0
	for _, name := range slices.Sorted(maps.Keys(app.History.Pins)) {
		if r.archived[room.ID{App: app.Name, Room: name}].state.Head == 0 {
			continue
		}
		err := r.moveRoom(ctx, admin.MoveRoomArgs{App: app.Name, Room: name, Region: app.History.Pins[name]})
		if err != nil && (ctx.Err() != nil || wire.AsError(err).Retryable) {
			return fmt.Errorf("cannot restore the pinned rooms of app %s: %w", app.Name, err)
		}
		if err != nil {
			leftOut++
		}
	}
	if leftOut > 0 {
		result.Items = append(result.Items, admin.RestoredItem{
			Kind: "pins", Name: fmt.Sprintf("of %d rooms", leftOut), Status: admin.ItemNote, Detail: "not restored, because the room is gone or its region cannot hold it",
		})
	}
	return nil
}

func (r *restoration) moveRoom(ctx context.Context, args admin.MoveRoomArgs) error {
	for {
		progress, err := call(ctx, r.caller, admin.MoveRoom, args)
		if err != nil || progress.Moved {
			return err
		}
		args.From = &progress.From
		pause(ctx, importRetryDelay)
	}
}

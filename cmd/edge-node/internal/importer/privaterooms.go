package importer

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/wire"
)

// LookupTimeout limits the check of one room, which a client would retry for as long as it is unavailable.
const LookupTimeout = stored.LookupTimeout

// createsGroup reports whether an event creates a private room.
func (e *event) createsGroup() bool {
	return e.Kind == client.KindCreate && e.Access == client.AccessGroup
}

// NeedsCheck reports whether CheckRooms has anything to check.
func (s Summary) NeedsCheck() bool { return len(s.groups)+len(s.existing) > 0 }

// CheckRooms returns an ErrConflict if a room that the file creates as a group exists with another type. The room
// would ignore the create event, and show the history to all users. It does so too if a room neither exists nor
// is created, because nothing says who may read it.
func (s Summary) CheckRooms(ctx context.Context, c admin.Caller, progress func(share float64)) error {
	var started atomic.Int64
	groups, all := slices.Sorted(slices.Values(s.groups)), slices.Concat(s.groups, s.existing)
	return forEach(ctx, all, func(ctx context.Context, id string) error {
		progress(float64(started.Add(1)) / float64(len(all)))
		ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
		defer cancel()
		shown, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: id})
		_, isGroup := slices.BinarySearch(groups, id)
		switch code := wire.Code(err); {
		case code == wire.CodeNotFound && !isGroup:
			return fmt.Errorf(`%w: room %q does not exist, and the file does not create it: `+
				`add "access" to its first line, such as "group" for a private room or "open"`, ErrConflict, id)
		case code == wire.CodeNotFound, code == wire.CodeDeleted: // a deleted room rejects its lines
		case err != nil:
			return fmt.Errorf("cannot check the type of room %q: %w", id, err)
		case isGroup && shown.Access != client.AccessGroup.String():
			return fmt.Errorf("%w: room %q is a private group in the file, but exists with the type %s: give it another ID", ErrConflict, id, shown.Access)
		}
		return nil
	})
}

package importer

import (
	"context"
	"fmt"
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

// HasGroups reports whether CheckGroups has anything to check.
func (s Summary) HasGroups() bool { return len(s.groups) > 0 }

// CheckGroups returns an ErrConflict if a room that the file creates as a group exists with another type. The room
// would ignore the create event, and show the history to all users.
func (s Summary) CheckGroups(ctx context.Context, c admin.Caller, progress func(share float64)) error {
	var started atomic.Int64
	return forEach(ctx, s.groups, func(ctx context.Context, id string) error {
		progress(float64(started.Add(1)) / float64(len(s.groups)))
		ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
		defer cancel()
		shown, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: id})
		switch code := wire.Code(err); {
		case code == wire.CodeNotFound, code == wire.CodeDeleted: // a deleted room rejects its lines
		case err != nil:
			return fmt.Errorf("cannot check that room %q is private: %w", id, err)
		case shown.Access != client.AccessGroup.String():
			return fmt.Errorf("%w: room %q is a private group in the file, but exists with the type %s: give it another ID", ErrConflict, id, shown.Access)
		}
		return nil
	})
}

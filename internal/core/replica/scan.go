package replica

import (
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
)

// ScanPage is how many rooms a scan reads at a time.
const ScanPage = 500

// Scan selects the rooms for [Replicas.ScanRooms].
type Scan struct {
	App   string  // only this app's rooms; "" means all apps
	After room.ID // start behind this room; with App set, only After.Room counts
}

// ScanRooms calls visit with successive non-empty pages of the rooms in the
// local replica of a group, until visit returns false or an error, the rooms
// run out, or ctx ends. No read is open while visit runs, so it may block.
func (r *Replicas) ScanRooms(ctx context.Context, group uint32, scan Scan, visit func([]room.Info) (more bool, err error)) error {
	for after := scan.After; ctx.Err() == nil; {
		var rooms []room.Info
		err := r.Read(group, func(store consensus.Reader) {
			if scan.App == "" {
				rooms = room.ListAll(store, after, ScanPage)
			} else {
				rooms = room.List(store, scan.App, after.Room, ScanPage)
			}
		})
		if err != nil || len(rooms) == 0 {
			return err
		}
		after = rooms[len(rooms)-1].ID
		if more, err := visit(rooms); err != nil || !more || len(rooms) < ScanPage {
			return err
		}
	}
	return ctx.Err()
}

package retention

import (
	"context"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The next user of an ID can reach the old inbox before the erasure does. Removing it would take what
// that user has stored, so the erasure deletes the old records instead. Its scan of the rooms deletes the
// old scheduled messages, and leaving each room replaces its entry in the conversation list.

// ownCollections are the records that only a user's own actions create. Nodes also write the others for
// a user who is gone.
var ownCollections = []string{
	room.RecordProfile, room.RecordBlocks, room.RecordDevices, room.RecordNotifications, room.RecordSignIns,
	room.RecordSaved, room.RecordE2EEBackup, room.RecordEmail,
}

// isNewUsers reports whether an inbox event after the erasure belongs to the ID's next user.
func (e *eraser) isNewUsers(event *room.Event) bool {
	if e.reused { // then the conversations may be that user's too
		return true
	}
	if event.Kind == room.Record {
		return event.Content != "" && slices.Contains(ownCollections, event.Detail.Key)
	}
	return event.Kind == room.Later && event.Removed == "" && !event.Unsent()
}

// eraseSharedInbox deletes the erased user's records from an inbox if the next user has begun to use it,
// and reports whether that is so.
func (e *eraser) eraseSharedInbox(ctx context.Context, inbox room.ID) (shared bool, _ error) {
	if !e.cfg.Cluster.Supports(directory.LevelRelease07) { // the limit may be before the erased user's last writes
		return false, nil
	}
	var deletions []room.Command // at most the limits of the collections
	for after, more := uint64(0), true; more; {
		var page [][]byte
		read := func(r consensus.Reader) { page = room.Read(r, inbox, after, room.RangeEvents, wire.PageBytes) }
		if err := e.cfg.Replicas.Read(e.group, read); err != nil {
			return false, err
		}
		for _, encoded := range page {
			event, err := replica.DecodeEvent(encoded)
			if err != nil {
				return false, err
			}
			after = event.Seq
			if event.CommitTime() > e.until {
				shared = shared || e.isNewUsers(&event)
			} else if event.Kind == room.Record && event.Content != "" {
				deletion := room.PutRecord(inbox.App, e.user, event.Detail.Key, event.Detail.Subject, "")
				deletions = append(deletions, deletion.IfVersion(event.Seq))
			}
		}
		more = len(page) > 0
	}
	if !shared {
		return false, nil
	}
	for _, c := range deletions {
		// A conflict means that the new user has just replaced the record.
		if _, err := e.cfg.Router.SendWait(ctx, c); err != nil && wire.Code(err) != wire.CodeConflict {
			return true, err
		}
	}
	return true, nil
}

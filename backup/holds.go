package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An erasure skips a room under legal hold, and is not repeated when the hold ends. The erasure log
// does not name such rooms. So if a room had a hold at or after the time of an erasure, a restore
// removes only what the room's own history shows as deleted.

// HeldContent names a room from which a restore does not erase a user, because of a legal hold.
type HeldContent struct {
	App  string `json:"app"`
	Room string `json:"room"`
	User string `json:"user"`
	// Unprotected means that the room is restored without a hold: it has none in the newest backup, and had
	// none at the restored time.
	Unprotected bool `json:"unprotected,omitzero"`
}

// LaterHold names a room whose legal hold was set after the restored time. The restore sets it again.
type LaterHold struct {
	App  string `json:"app"`
	Room string `json:"room"`
}

// legalHold is what the archive records about a room that has had a hold. Once it is loaded, only the
// room's worker uses it.
type legalHold struct {
	newest   holdChange // in any backup
	restored holdChange // the last one that is restored
	deletions
	kept map[string]bool // the erased users whose content is restored
	// inCluster means that the cluster has the restored history, and not another room with its ID.
	inCluster bool
}

// holdChange is an event that sets or releases a hold.
type holdChange struct {
	at  int64 // Unix ms
	seq uint64
	set bool
	// msgID and value are those of the event.
	msgID, value string
}

// advance replaces c with next if that is later.
func (c *holdChange) advance(next holdChange) {
	if cmp.Or(cmp.Compare(next.at, c.at), cmp.Compare(next.seq, c.seq)) > 0 {
		*c = next
	}
}

// keep reports whether e has content that the hold has kept from an erasure, and records whose it is.
func (h *legalHold) keep(id room.ID, e room.Event, erased room.Erased) bool {
	if emptied := e; !erased.Forget(id, &emptied) {
		return false
	}
	e.Detail = cmp.Or(e.Detail, &room.Detail{})
	users := append([]string{e.User, e.Detail.Subject}, e.Detail.Users...)
	if f := e.Detail.Forward; f != nil {
		users = append(users, f.User)
	}
	users = slices.DeleteFunc(users, func(user string) bool { return erased[user] < e.CommitTime() })
	for _, user := range users {
		releasedBefore := !h.newest.set && h.newest.at < erased[user]
		if releasedBefore || h.wasDeleted(&e, user) {
			return false
		}
	}
	for _, user := range users {
		h.kept[user] = true
	}
	return len(users) > 0
}

func (r *restoration) roomsWithHolds() []room.ID {
	return slices.SortedFunc(maps.Keys(r.holds), func(x, y room.ID) int { return cmp.Or(cmp.Compare(x.App, y.App), cmp.Compare(x.Room, y.Room)) })
}

// heldContent returns what the workers have kept, unprotected content first.
func (r *restoration) heldContent() []HeldContent {
	byProtection := map[bool][]HeldContent{}
	for _, id := range r.roomsWithHolds() {
		protected := r.holds[id].restored.set || r.holds[id].newest.set
		for _, user := range slices.Sorted(maps.Keys(r.holds[id].kept)) {
			byProtection[protected] = append(byProtection[protected], HeldContent{id.App, id.Room, user, !protected})
		}
	}
	return append(byProtection[false], byProtection[true]...)
}

func (r *restoration) reportHolds() {
	all := r.heldContent()
	r.done.Held, r.done.HeldCount = all[:min(len(all), maxFailures)], len(all)
}

// restoreHolds sets the holds that follow the restored time. The apps are still paused, so retention and
// erasures have not touched their rooms.
func (r *restoration) restoreHolds(ctx context.Context) error {
	for _, id := range r.roomsWithHolds() {
		h := r.holds[id]
		if !h.inCluster || !h.newest.set || h.restored.set {
			continue
		}
		set, err := r.setHold(ctx, id, h.newest)
		if err != nil {
			return fmt.Errorf("cannot restore the legal hold of room %q in app %s: %w", id.Room, id.App, err)
		}
		if !set {
			continue
		}
		if r.done.LaterHoldCount++; len(r.done.LaterHolds) < maxFailures {
			r.done.LaterHolds = append(r.done.LaterHolds, LaterHold{id.App, id.Room})
		}
	}
	return nil
}

func (r *restoration) setHold(ctx context.Context, id room.ID, c holdChange) (set bool, err error) {
	if r.DryRun {
		return true, nil
	}
	if r.caller != nil {
		args := admin.RestoreHoldArgs{App: id.App, Room: id.Room, Seq: c.seq, MsgID: c.msgID, Value: c.value}
		set, err = call(ctx, r.caller, admin.RestoreHold, args)
	}
	if r.caller == nil || wire.Code(err) == wire.CodeNotFound {
		return false, errors.New("the node's release cannot do that: upgrade it")
	}
	return set, err
}

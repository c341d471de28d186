// Package erase runs the steps that erase a user with their messages, or a whole app: from rooms,
// from inboxes, and then from the disks of all nodes. Each step is idempotent, so an interrupted
// erasure starts again from the beginning.
package erase

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// Report says what became of it.
type Report struct {
	// Ranges of events were found that had something of the user.
	Ranges int `json:"ranges"`
	// Rooms are those that the user was in, and is no more.
	Rooms int `json:"rooms"`
	// Noted is when that was last noted, Unix ms: who restores a backup from before leaves out what
	// the user had said until then. 0 = nobody could note it.
	Noted int64 `json:"noted_ms,omitzero"`
	// Held are rooms that keep all that was said, by their setting hold.
	Held []string `json:"held,omitempty"`
	// Leaving lists deleted rooms that still have content of the user. They are removed once inboxes
	// and webhooks have received the deletion.
	Leaving []string `json:"leaving,omitempty"`
	// Shown are rooms whose title or picture was the user's, and which have not reached all inboxes
	// that show it. They go on with that; the rest is to be begun again.
	Shown []string `json:"shown,omitempty"`
	// Moving lists rooms with content of the user that were being moved or restored.
	Moving []string `json:"moving,omitempty"`
	// Untitled lists the rooms that have lost their title, because the user had set it.
	Untitled []string `json:"untitled,omitempty"`
	// Owners says who has taken over the user's rooms.
	Owners admin.RoomOwners `json:"owners,omitzero"`
	// Active reports that the last pass over the rooms still found content, so more may have arrived.
	Active bool `json:"active,omitzero"`
	// Continues reports that the erasure is incomplete, and that the cluster finishes it.
	Continues bool `json:"continues,omitzero"`
	Left
	// Deletion is the progress of an app's deletion, from feature level 3.
	Deletion *admin.AppDeletion `json:"deletion,omitempty"`
}

// User has a user leave all rooms of an app, and all go that they have said there. It waits for disks until ctx ends;
// those that are not done by then are in the report. If groups do not answer the others are done all
// the same, and the error says so.
func User(ctx context.Context, m Mesh, app, user string) (report Report, err error) {
	groups, err := report.rounds(ctx, m, app, user)
	if err != nil {
		return report, err
	}
	filesErr := report.eraseFiles(ctx, m, app, user)
	err = report.scrub(ctx, m, app, groups)
	return report, cmp.Or(err, report.complete(user), filesErr)
}

// Said is User, but orders no scrubs: groups note what was removed, and have it go from the disks
// together with what else goes in that time.
func Said(ctx context.Context, m Mesh, app, user string) (report Report, err error) {
	if _, err = report.rounds(ctx, m, app, user); err != nil {
		return report, err
	}
	return report, cmp.Or(report.complete(user), report.eraseFiles(ctx, m, app, user))
}

// eraseFiles deletes the user's attachments, once all groups have erased the user's messages.
func (report *Report) eraseFiles(ctx context.Context, m Mesh, app, user string) error {
	for more := len(report.Unreached) == 0; more; {
		step, err := ask(ctx, m, admin.EraseFiles, admin.EraseFilesArgs{App: app, User: user})
		if wire.Code(err) == wire.CodeNotFound { // an earlier release leaves files to the regular cleanup
			return nil
		}
		if err != nil {
			return err
		}
		more = step.More
	}
	return nil
}

// mostRounds bounds how often all rooms are gone through. A round or two find what was on its way;
// who still says something has the last of it stay.
const mostRounds = 5

// maxWaitingRounds replaces mostRounds while inboxes still show a title, or a room moves. A room pauses
// for seconds between two updates of its inboxes, and its old copy stays for seconds after a move.
const maxWaitingRounds = 15

func (report *Report) maxRounds() int {
	if len(report.Shown)+len(report.Moving) > 0 && len(report.Unreached) == 0 {
		return maxWaitingRounds
	}
	return mostRounds
}

// rounds goes through all rooms until nothing of the user is found, and returns the groups that have
// answered.
func (report *Report) rounds(ctx context.Context, m Mesh, app, user string) ([]group, error) {
	seen := map[uint32]bool{}
	groups, err := newGroupsOf(ctx, m, app, seen)
	for found, round := true, 0; found && err == nil && round < report.maxRounds(); round++ {
		before := *report
		// After the last round nothing is left of what was said before its note.
		var is admin.ErasedUser
		if is, err = ask(ctx, m, admin.RecordErasure, admin.RecordErasureArgs{ID: rand.Text(), App: app, User: user}); err != nil && !silent(err) {
			return nil, err
		}
		report.Noted, report.Held, report.Leaving, report.Shown, found = is.TS, nil, nil, nil, false
		report.Moving, report.Active, report.Continues = nil, false, is.Continues
		groups, err = report.each(groups, func(g group) error {
			retries := report.retries
			is, err := report.eraseIn(ctx, m, app, user, g.ID)
			found = found || err == nil && report.retries > retries // a failed attempt may have found content
			report.Ranges += is.Ranges
			report.Rooms += is.Rooms
			report.Held, report.Leaving = append(report.Held, is.Held...), append(report.Leaving, is.Leaving...)
			report.Shown, report.Moving = append(report.Shown, is.Shown...), append(report.Moving, is.Moving...)
			report.Active = report.Active || is.Ranges+is.Rooms > 0
			found = found || report.Active || len(is.Shown)+len(is.Moving)+len(is.Leaving) > 0
			return err
		})
		if ctx.Err() != nil && len(before.Moving) > 0 { // the wait for the moves took the time, so no group is at fault
			report.Noted, report.Continues = before.Noted, before.Continues
			report.Moving, report.Unreached = before.Moving, before.Unreached
			return groups, report.complete(user)
		}
		if err == nil {
			var added []group
			added, err = newGroupsOf(ctx, m, app, seen)
			if groups = append(groups, added...); len(added) > 0 {
				found, round = true, 0
			}
		}
		if err == nil && found && !pause(ctx) {
			err = fmt.Errorf("rooms and inboxes may still have data of %s: %s", user, report.advice("run the same command again to continue"))
		}
	}
	if report.Continues && err == nil && !report.Active && len(report.Leaving) == 0 && report.complete(user) == nil {
		report.Continues = false
		// If this record is lost, the cluster only searches the rooms once more.
		_, _ = ask(ctx, m, admin.RecordErasure, admin.RecordErasureArgs{ID: rand.Text(), App: app, User: user, Until: report.Noted, Finished: true})
	}
	return groups, err
}

// advice returns repeat, unless the cluster finishes the erasure.
func (report *Report) advice(repeat string) string {
	if report.Continues {
		return "the cluster finishes the erasure"
	}
	return repeat
}

// complete returns an error if rooms or inboxes may still have data of the user.
func (report *Report) complete(user string) error {
	if report.Noted == 0 {
		return wire.Errorf(wire.CodeUnavailable, "cannot record the erasure of %s, so restoring an older backup would bring the data back: run the command again", user).After(again)
	}
	if report.Continues && len(report.Unreached) > 0 {
		return wire.Errorf(wire.CodeUnavailable, "groups %v did not respond and may still have data of %s: the cluster erases it when they are back", report.Unreached, user).After(again)
	}
	if len(report.Shown) > 0 && len(report.Unreached) == 0 {
		return wire.Errorf(wire.CodeUnavailable, "inboxes still show a title or picture that %s set for the rooms %q: %s", user, report.Shown, report.advice("run the command again in a minute")).After(time.Minute)
	}
	if len(report.Moving) > 0 && len(report.Unreached) == 0 {
		return wire.Errorf(wire.CodeUnavailable, "the rooms %q are being moved or restored, and still have data of %s: %s", report.Moving, user, report.advice("run the command again afterwards")).After(time.Minute)
	}
	return report.Left.complete()
}

// eraseIn has go what the user has said in the rooms of a group.
func (report *Report) eraseIn(ctx context.Context, m Mesh, app, user string, group uint32) (all admin.ErasedInfo, err error) {
	for after := ""; ; {
		found, err := askGroup(ctx, &report.Left, m, admin.EraseUser, admin.EraseUserArgs{App: app, User: user, Group: group, After: after})
		if err != nil {
			return all, err
		}
		report.Untitled = append(report.Untitled, found.Untitled...)
		report.Owners.Appointed = append(report.Owners.Appointed, found.Owners.Appointed...)
		report.Owners.Ownerless = append(report.Owners.Ownerless, found.Owners.Ownerless...)
		all.Ranges += found.Ranges
		all.Rooms += found.Rooms
		all.Held, all.Leaving = append(all.Held, found.Held...), append(all.Leaving, found.Leaving...)
		all.Shown, all.Moving = append(all.Shown, found.Shown...), append(all.Moving, found.Moving...)
		if after = found.After; after == "" {
			return all, nil
		}
	}
}

func ask[A, R any](ctx context.Context, m Mesh, op admin.Op[A, R], args A) (result R, err error) {
	within, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	q := op.Query(args)
	b, err := m.Query(within, q.What, q.Args...)
	switch {
	case err != nil && (within.Err() != nil || wire.AsError(err).Retryable):
		return result, &silence{err}
	case err != nil:
		return result, err
	}
	return op.Decode(b)
}

package erase

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// App deletes an app, or continues its deletion, and waits until all disks are purged or ctx ends.
// A room under legal hold prevents that, unless options has "even-held".
func App(ctx context.Context, m Mesh, app string, options ...string) (report Report, err error) {
	err = report.deleteApp(ctx, m, admin.DeleteAppArgs{App: app, EvenHeld: slices.Contains(options, "even-held")}, true)
	return report, err
}

// AppOrdered is [App], but returns once all groups have removed the app's rooms.
func AppOrdered(ctx context.Context, m Mesh, app string) error {
	return new(Report).deleteApp(ctx, m, admin.DeleteAppArgs{App: app}, false)
}

func (report *Report) deleteApp(ctx context.Context, m Mesh, args admin.DeleteAppArgs, awaitDisks bool) error {
	args.ID = rand.Text()
	_, missing := ask(ctx, m, admin.DeleteApp, args)
	if missing != nil && wire.Code(missing) != wire.CodeNotFound {
		return missing
	}
	if err := report.refresh(ctx, m, args.App); err != nil && wire.Code(err) != wire.CodeNotFound { // earlier releases lack the operation
		return err
	}
	if report.Deletion == nil {
		return report.removeRooms(ctx, m, args.App, missing, awaitDisks)
	}
	done := func() bool { return report.Deletion.Purged || report.Deletion.NameFree && !awaitDisks }
	if done() {
		return missing
	}
	for !done() && pause(ctx) {
		if err := report.refresh(ctx, m, args.App); err != nil && !silent(err) {
			return err
		}
	}
	if !report.Deletion.NameFree {
		return wire.Errorf(wire.CodeUnavailable, "app %q is deleted, but not all groups have removed its rooms yet; they continue by themselves", args.App).After(again)
	}
	return nil
}

// refresh reads the progress of the app's last deletion, if that is recorded.
func (report *Report) refresh(ctx context.Context, m Mesh, app string) error {
	list, err := ask(ctx, m, admin.AppDeletions, admin.AppDeletionsArgs{App: app})
	if err != nil || len(list) == 0 {
		return err
	}
	report.Deletion, report.Left = &list[0], Left{}
	for _, left := range report.Deletion.Remains {
		if replica := (Replica{left.Group, left.Node}); left.Node == "" {
			report.Unreached = append(report.Unreached, left.Group)
		} else if !slices.Contains(report.Waiting, replica) {
			report.Waiting = append(report.Waiting, replica)
		}
	}
	return nil
}

// removeRooms empties and scrubs each group, which below feature level 3 is the caller's job. It
// returns missing if no group has anything of the app.
func (l *Left) removeRooms(ctx context.Context, m Mesh, app string, missing error, awaitDisks bool) error {
	groups, err := groupsOf(ctx, m, app)
	// The second round removes what was in flight when the app was deleted.
	for round := 0; round < 2 && err == nil; round++ {
		groups, err = l.each(groups, func(g group) error {
			for {
				step, err := askGroup(ctx, l, m, admin.DeleteApp, admin.DeleteAppArgs{ID: rand.Text(), App: app, Group: &g.ID})
				if err != nil || !step.More {
					return err
				}
				missing = nil
			}
		})
		if err == nil && len(l.Unreached) == 0 {
			err = missing
		}
		if err == nil && !pause(ctx) {
			err = fmt.Errorf("app %s may still have rooms: run the same command again to continue", app)
		}
	}
	if err == nil && awaitDisks {
		err = l.scrub(ctx, m, app, groups)
	} else if err == nil {
		_, err = l.order(ctx, m, groups)
	}
	return cmp.Or(err, l.complete())
}

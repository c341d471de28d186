// Package erase has a mesh forget a user with what they have said, or a whole app: from rooms, from
// inboxes, and then from the disks of all nodes. All of it may be repeated; who was interrupted begins anew.
package erase

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/starling-im/starling/wire"
)

// What nodes answer: the parts that are needed here.
type (
	erased struct {
		After   string   `json:"after"`
		Ranges  int      `json:"ranges"`
		Rooms   int      `json:"rooms"`
		Held    []string `json:"held"`
		Leaving []string `json:"leaving"`
		Shown   []string `json:"shown"`
	}
	noted struct {
		TS int64 `json:"ts"`
	}
	removed struct {
		More  bool   `json:"more"`
		Scrub uint64 `json:"scrub"`
	}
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
	// Leaving are rooms that were deleted. They go by themselves, with all that was said there, once
	// inboxes and webhooks have heard that it is over.
	Leaving []string `json:"leaving,omitempty"`
	// Shown are rooms whose title or picture was the user's, and which have not reached all inboxes
	// that show it. They go on with that; the rest is to be begun again.
	Shown []string `json:"shown,omitempty"`
	Left
}

// User has a user leave all rooms of an app, and all go that they have said there. It waits for disks until ctx ends;
// those that are not done by then are in the report. If groups do not answer the others are done all
// the same, and the error says so.
func User(ctx context.Context, m Mesh, app, user string) (report Report, err error) {
	groups, err := report.rounds(ctx, m, app, user)
	if err == nil {
		err = report.scrub(ctx, m, groups)
	}
	return report, cmp.Or(err, report.complete(user))
}

// Said is User, but orders no scrubs: groups note what was removed, and have it go from the disks
// together with what else goes in that time.
func Said(ctx context.Context, m Mesh, app, user string) (report Report, err error) {
	_, err = report.rounds(ctx, m, app, user)
	return report, cmp.Or(err, report.complete(user))
}

// mostRounds bounds how often all rooms are gone through. A round or two find what was on its way;
// who still says something has the last of it stay.
const mostRounds = 5

// rounds goes through all rooms until nothing of the user is found, and returns the groups that have
// answered.
func (report *Report) rounds(ctx context.Context, m Mesh, app, user string) ([]group, error) {
	groups, err := groupsOf(ctx, m)
	for found, round := true, 0; found && err == nil && round < mostRounds; round++ {
		// After the last round nothing is left of what was said before its note.
		var is noted
		if err = ask(ctx, m, &is, "users.erasing", rand.Text(), app, user); err != nil && !silent(err) {
			return nil, err
		}
		report.Noted, report.Held, report.Leaving, report.Shown, found = is.TS, nil, nil, nil, false
		groups, err = report.each(groups, func(g group) error {
			is, err := eraseIn(ctx, m, app, user, g.ID)
			report.Ranges += is.Ranges
			report.Rooms += is.Rooms
			report.Held, report.Leaving = append(report.Held, is.Held...), append(report.Leaving, is.Leaving...)
			report.Shown = append(report.Shown, is.Shown...)
			found = found || is.Ranges+is.Rooms+len(is.Shown) > 0
			return err
		})
		if err == nil && found && !pause(ctx) {
			err = fmt.Errorf("rooms and inboxes may still have something of %s: the same command goes on", user)
		}
	}
	return groups, err
}

// complete returns an error if something is left that nobody goes on with.
func (report *Report) complete(user string) error {
	if report.Noted == 0 {
		return wire.Errorf(wire.CodeUnavailable, "nobody could note that %s is erased, so an older backup would bring it back: begin again", user).After(again)
	}
	if len(report.Shown) > 0 && len(report.Unreached) == 0 {
		return wire.Errorf(wire.CodeUnavailable, "inboxes still show a title or picture that %s gave the rooms %q: begin again in a minute", user, report.Shown).After(time.Minute)
	}
	return report.Left.complete()
}

// eraseIn has go what the user has said in the rooms of a group.
func eraseIn(ctx context.Context, m Mesh, app, user string, group uint32) (all erased, err error) {
	for after := ""; ; {
		var found erased
		if err := ask(ctx, m, &found, "users.erase", app, user, fmt.Sprint(group), after); err != nil {
			return all, err
		}
		all.Ranges += found.Ranges
		all.Rooms += found.Rooms
		all.Held, all.Leaving = append(all.Held, found.Held...), append(all.Leaving, found.Leaving...)
		all.Shown = append(all.Shown, found.Shown...)
		if after = found.After; after == "" {
			return all, nil
		}
	}
}

// App removes an app with all that it has. One that is not there any more may have rooms still: who
// was to remove it was interrupted. While a room of it is under hold that is refused, unless more is
// "even-held".
func App(ctx context.Context, m Mesh, app string, more ...string) (report Report, err error) {
	groups, err := report.empty(ctx, m, app, more...)
	if err == nil {
		err = report.scrub(ctx, m, groups)
	}
	return report, cmp.Or(err, report.Left.complete())
}

// AppOrdered is App, but does not wait until the disks are scrubbed.
func AppOrdered(ctx context.Context, m Mesh, app string) error {
	var left Left
	groups, err := left.empty(ctx, m, app)
	if err == nil {
		_, err = left.order(ctx, m, groups)
	}
	return cmp.Or(err, left.complete())
}

// empty deletes an app, then has all groups remove what they have of it, and returns those that have answered.
func (l *Left) empty(ctx context.Context, m Mesh, app string, more ...string) ([]group, error) {
	groups, err := groupsOf(ctx, m)
	if err != nil {
		return nil, err
	}
	missing := ask(ctx, m, nil, "apps.delete", append([]string{rand.Text(), app}, more...)...)
	if missing != nil && wire.Code(missing) != wire.CodeNotFound {
		return nil, missing
	}
	found := false
	// The second time is for what was on its way when the app was deleted.
	for range 2 {
		groups, err = l.each(groups, func(g group) error {
			for is := (removed{More: true}); is.More; found = found || is.More {
				if err := ask(ctx, m, &is, "apps.delete", rand.Text(), app, fmt.Sprint(g.ID)); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil && !found && len(l.Unreached) == 0 {
			err = missing
		}
		if err == nil && !pause(ctx) {
			err = fmt.Errorf("there may still be rooms of %s: the same command goes on", app)
		}
		if err != nil {
			return nil, err
		}
	}
	return groups, nil
}

func ask(ctx context.Context, m Mesh, answer any, what string, args ...string) error {
	within, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	b, err := m.Query(within, what, args...)
	switch {
	case err != nil && (within.Err() != nil || wire.AsError(err).Retryable):
		return &silence{err}
	case err != nil || answer == nil:
		return err
	}
	return json.Unmarshal(b, answer)
}

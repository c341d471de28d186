package erase

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/api/admin"
)

// Sealed says what became of the texts of an app.
type Sealed struct {
	// Events were sealed anew, and Unread could not be, for the reason Why.
	Events int    `json:"events"`
	Unread int    `json:"unread"`
	Why    string `json:"why,omitempty"`
	Left
}

// Seal has all that was said in an app be under its newest key, and then removes from all disks what
// it was before.
func Seal(ctx context.Context, m Mesh, app string) (all Sealed, err error) {
	var done []group
	for seen := map[uint32]bool{}; ; {
		groups, err := newGroupsOf(ctx, m, app, seen)
		if err != nil {
			return all, err
		}
		if len(groups) == 0 {
			return all, cmp.Or(all.scrub(ctx, m, done), all.complete())
		}
		if groups, err = all.reencrypt(ctx, m, app, groups); err != nil {
			return all, err
		}
		done = append(done, groups...)
	}
}

// reencrypt goes through groups, and returns those that have answered.
func (all *Sealed) reencrypt(ctx context.Context, m Mesh, app string, groups []group) ([]group, error) {
	return all.each(groups, func(g group) error {
		for after, more := "", true; more; more = after != "" {
			is, err := ask(ctx, m, admin.Reencrypt, admin.ReencryptArgs{App: app, Group: g.ID, After: after})
			if err != nil {
				return err
			}
			after = is.After
			all.Events += int(is.Events)
			all.Unread += is.Unread
			all.Why = max(all.Why, is.Why)
		}
		return nil
	})
}

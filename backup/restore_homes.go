package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// restoreHomes restores the homes of users, except those of erased ones. It follows the rooms, so
// that a restore does not wait for an offline site.
func (r *restoration) restoreHomes(ctx context.Context, result *admin.RestoredApp) error {
	app := r.apps[result.App]
	if app == nil || r.caller == nil || r.DryRun || len(app.History.Homes) == 0 && !app.History.InboxHomes {
		return nil
	}
	erased, leftOut := map[string]int64{}, 0
	for user, at := range r.users[app.Name] {
		erased[directory.NewUserHome(user, "", 0).User] = at
	}
	homes := slices.DeleteFunc(slices.Clone(app.History.Homes), func(h directory.UserHome) bool { return h.At <= erased[h.User] })
	var batches []admin.RestoreUserHomesArgs
	for some := range slices.Chunk(homes, directory.MaxHomesPerChange) {
		batches = append(batches, admin.RestoreUserHomesArgs{App: app.Name, Homes: some})
	}
	if app.History.InboxHomes {
		for some := range slices.Chunk(r.inboxOwners(app.Name), directory.MaxHomesPerChange) {
			batches = append(batches, admin.RestoreUserHomesArgs{App: app.Name, Users: some})
		}
	}
	for _, batch := range batches {
		n, err := call(ctx, r.caller, admin.RestoreUserHomes, batch)
		if err != nil {
			return fmt.Errorf("cannot restore the homes of the users of app %s: %w", app.Name, err)
		}
		leftOut += n
	}
	if leftOut > 0 {
		result.Items = append(result.Items, admin.RestoredItem{
			Kind: "homes", Name: fmt.Sprintf("of %d users", leftOut), Status: admin.ItemNote, Detail: "not restored, because their site or region does not serve the app in this cluster",
		})
	}
	return nil
}

// inboxOwners returns the users of an app whose inboxes are in the backup.
func (r *restoration) inboxOwners(app string) (users []string) {
	for id := range r.archived {
		if user, ok := strings.CutPrefix(id.Room, room.InboxID("")); ok && id.App == app && !room.OfMesh(user) {
			users = append(users, user)
		}
	}
	return users
}

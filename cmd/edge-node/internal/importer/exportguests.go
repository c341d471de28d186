package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// guestBatchBytes keeps a request with one more guest within a frame.
const guestBatchBytes = 16 << 10

// guests returns the rooms of each of the other system's guests. It includes deactivated ones, who may return.
func (x *Export) guests() map[string][]string {
	rooms, full := map[string][]string{}, map[string]bool{}
	for key, u := range x.workspace.Users {
		switch id := x.users.ID(key); {
		case x.erased[id], x.users.IsPlaceholder(id), u.Bot:
		case u.Guest:
			rooms[id] = []string{}
		case !u.Deactivated:
			full[id] = true
		}
	}
	maps.DeleteFunc(rooms, func(id string, _ []string) bool { return full[id] }) // two accounts of one person
	for _, r := range x.rooms {
		for _, id := range r.Members {
			if _, isGuest := rooms[id]; isGuest && !r.Direct {
				rooms[id] = append(rooms[id], r.ID)
			}
		}
	}
	return rooms
}

// sendGuests makes the guests external users. It comes before the rooms, so that they can read no other.
func (s exportSender) sendGuests(ctx context.Context) error {
	x := s.export
	guests := x.guests()
	own, err := admin.OwnPermissions.Call(ctx, s.client, admin.OwnPermissionsArgs{})
	if err != nil {
		return fmt.Errorf("cannot check whether the cluster supports external users: %w", err)
	}
	if own.FeatureLevel < uint32(directory.LevelRelease07) {
		return x.withoutExternalUsers(len(guests))
	}
	if err := s.reportStillExternal(ctx, guests); err != nil {
		return err
	}
	ids := slices.Sorted(maps.Keys(guests))
	batch, size := map[string][]string{}, 0
	for i, id := range ids {
		batch[id], size = guests[id], size+len(strings.Join(guests[id], ","))
		if size < guestBatchBytes && len(batch) < admin.MaxImportedExternalUsers && i < len(ids)-1 {
			continue
		}
		request := admin.ImportExternalUsersArgs{App: x.opts.App, Channels: batch}
		skipped, err := admin.ImportExternalUsers.Call(ctx, s.client, request)
		if err != nil {
			return fmt.Errorf("cannot make the export's guests external users, so no room was imported: %w", err)
		}
		for range skipped {
			x.leaveOut("restrictions of guests who are administrators here, or were made full members")
		}
		batch, size = map[string][]string{}, 0
	}
	return nil
}

// reportStillExternal counts the export's full members who are external users here. No import promotes anyone.
func (s exportSender) reportStillExternal(ctx context.Context, guests map[string][]string) error {
	x, full := s.export, map[string]bool{}
	for key, u := range x.workspace.Users {
		_, isGuest := guests[x.users.ID(key)]
		if !isGuest && !u.Deactivated {
			full[x.users.ID(key)] = true
		}
	}
	for after := ""; ; {
		page, err := admin.ExternalUsers.Call(ctx, s.client, admin.ExternalUsersArgs{App: x.opts.App, After: after})
		if err != nil {
			return fmt.Errorf("cannot list the app's external users: %w", err)
		}
		if len(page) == 0 {
			return nil
		}
		for _, external := range page {
			if full[external.User] {
				x.leaveOut("rights of full members who stay external users until `apps external promote`")
			}
		}
		after = page[len(page)-1].User
	}
}

// withoutExternalUsers refuses an import whose public rooms the guests could read.
func (x *Export) withoutExternalUsers(guests int) error {
	if guests > 0 && slices.ContainsFunc(x.rooms, func(r *Room) bool { return r.Public }) {
		return fmt.Errorf("nothing was imported: the export's guests could read every public room, because external "+
			"users need feature level %d; raise the level, or pass --private", directory.LevelRelease07)
	}
	for range guests {
		x.leaveOut("restrictions of guests, which need feature level 7")
	}
	return nil
}

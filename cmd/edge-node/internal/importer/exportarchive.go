package importer

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// setArchived archives or reopens a room as the export says, unless someone has decided that since an
// earlier import. An archived room still takes imported events, so a later import need not reopen it.
func (c *converter) setArchived() {
	value := ""
	if c.room.channel.Archived {
		value = room.ArchivedValue
	}
	switch old := c.stored.Settings[room.SettingArchived]; {
	case old.Local, old.Value == value, c.keepsState():
	case c.cannotArchive:
		c.changed["archived channels stay open until you import again at feature level 7"]++
	default:
		c.set(room.SettingArchived, value)
	}
}

// checkArchiving finds out whether the cluster can archive rooms, if the export needs that.
func (x *Export) checkArchiving(ctx context.Context, c *client.Client) error {
	if !slices.ContainsFunc(x.rooms, func(r *Room) bool { return r.channel.Archived }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stored.LookupTimeout)
	defer cancel()
	info, err := admin.OwnPermissions.Call(ctx, c, admin.OwnPermissionsArgs{})
	x.cannotArchive = info.FeatureLevel < uint32(directory.LevelRelease07)
	return err
}

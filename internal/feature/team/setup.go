package team

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// firstChannel becomes the default room of a team that has none.
const firstChannel = "general"

// setUpChannels creates the missing default rooms for an app's first administrator, result.User. It
// changes no room that exists.
func (s *Service) setUpChannels(ctx context.Context, p relay.Peer, name string, result *admin.AddedAdministrator) error {
	app, _ := s.cfg.Cluster.State().App(name)
	for channel := range strings.SplitSeq(cmp.Or(app.DefaultRooms, firstChannel), ",") {
		switch err := s.createChannel(ctx, room.ID{App: name, Room: channel}, result.User); wire.Code(err) {
		case wire.CodeExists, wire.CodeDeleted, wire.CodeTooOld, wire.CodeConflict: // the last if another channel has the name
		default:
			if err != nil {
				return err
			}
			result.Created = append(result.Created, channel)
		}
	}
	if app.DefaultRooms != "" {
		return nil
	}
	switch err := s.checkPublic(ctx, name, p.User, firstChannel); {
	case wire.Code(err) == wire.CodeNotFound: // it is private or deleted
		return nil
	case err != nil:
		return err
	}
	result.DefaultRooms = firstChannel
	_, err := admin.SetApp.Call(ctx, s.cfg.Registry.As(p), admin.SetAppArgs{ID: rand.Text(), App: name, Settings: []string{"default_rooms=" + firstChannel}})
	return err
}

// createChannel creates a channel as the web chat does. The commands have fixed IDs, so it can be repeated.
func (s *Service) createChannel(ctx context.Context, id room.ID, owner string) error {
	for _, c := range []room.Command{
		{ClientMsgID: "team-create", Kind: room.Create, Access: room.Members},
		{ClientMsgID: "team-everyone", Kind: room.Set, Content: room.Member.String(), Detail: &room.Detail{Key: "needs.everyone"}},
		{ClientMsgID: "team-title", Kind: room.Set, Content: id.Room, Detail: &room.Detail{Key: "title"}},
	} {
		c.ID, c.User, c.Sender = id, owner, owner
		if err := s.submit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

package team

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// retries covers an election and a room that is moving.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second}

// checkPublic gives a private room the same error as one that does not exist.
func (s *Service) checkPublic(ctx context.Context, app, user, name string) error {
	if err := (room.ID{App: app, Room: name}).Validate(); err != nil {
		return cluster.WireError(err)
	}
	search := admin.ChannelsArgs{Query: "#" + name, Exact: true, Limit: admin.MaxChannelPage}
	for incomplete := false; ; { // many channels can have this ID as their title
		page, err := admin.Channels.Call(ctx, s.backend(app, user), search)
		if err != nil || slices.ContainsFunc(page.Channels, func(c admin.Channel) bool { return c.Room == name }) {
			return err
		}
		incomplete = incomplete || page.Incomplete
		switch search.Cursor = page.Cursor; {
		case page.Cursor != "":
		case incomplete:
			return wire.Errorf(wire.CodeUnavailable, "some channels are unreachable: retry later").After(time.Second)
		default:
			return wire.Errorf(wire.CodeNotFound, "there is no public channel %q", name)
		}
	}
}

// submit sends a command through the pre-send steps, as a session would.
func (s *Service) submit(ctx context.Context, c room.Command) error {
	if err := c.Validate(); err != nil {
		return cluster.WireError(err)
	}
	settle, err := s.cfg.Usage.AdmitSend(c.ID, c.User)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err = retries.Do(ctx, func() error {
		_, err := router.Await(ctx, func(done router.Done) { s.cfg.Router.Submit(c, s.cfg.Router.Generation(), done) })
		return err
	})
	settle(err)
	return err
}

// runAsOwner runs a command in a public channel with an owner's rights. The channel may become private in
// between, so no command may give anyone access.
func (s *Service) runAsOwner(ctx context.Context, p relay.Peer, name string, c room.Command) error {
	if err := s.checkPublic(ctx, p.App, p.User, name); err != nil {
		return err
	}
	c.ID, c.User, c.Sender, c.ClientMsgID, c.Rank = room.ID{App: p.App, Room: name}, p.User, p.User, rand.Text(), room.Owner
	return s.submit(ctx, c)
}

// change is runAsOwner with an entry in the audit log.
func (s *Service) change(ctx context.Context, p relay.Peer, name string, c room.Command, audited admin.AuditEntry) (none struct{}, _ error) {
	if err := s.runAsOwner(ctx, p, name, c); err != nil {
		return none, err
	}
	audited.By, audited.Fields["room"] = p.User, name
	s.cfg.Record(p.App, audited)
	return none, nil
}

// setChannel handles admin.TeamSetChannel.
func (s *Service) setChannel(ctx context.Context, p relay.Peer, a admin.TeamSetChannelArgs) (none struct{}, _ error) {
	if a.Name == room.SettingArchived { // package channels audits it, whoever does it
		return none, s.runAsOwner(ctx, p, a.Room, room.Command{Kind: room.Set, Content: a.Value, Detail: &room.Detail{Key: a.Name}})
	}
	if a.Name != "title" && a.Name != "topic" {
		return none, wire.Errorf(wire.CodeBadRequest, "invalid setting %.40q: must be title, topic or %s", a.Name, room.SettingArchived)
	}
	value, err := s.cfg.Filter(p.App, a.Value) // the command's rank would exempt it
	if err != nil {
		return none, err
	}
	c := room.Command{Kind: room.Set, Content: value, Detail: &room.Detail{Key: a.Name}}
	return s.change(ctx, p, a.Room, c, admin.AuditEntry{Action: "SetSetting", Fields: map[string]string{"name": a.Name}})
}

// setRole handles admin.TeamSetRole. The room refuses to appoint a user who is not a member.
func (s *Service) setRole(ctx context.Context, p relay.Peer, a admin.TeamSetRoleArgs) (none struct{}, _ error) {
	if a.Role == room.Outsider.String() {
		c := room.Command{Kind: room.Kick, Detail: &room.Detail{Subject: a.User}}
		return s.change(ctx, p, a.Room, c, admin.AuditEntry{Action: "RemoveMember", Fields: map[string]string{"user": a.User}})
	}
	for role := room.Member; role <= room.Owner; role++ {
		if role.String() == a.Role {
			c := room.Command{Kind: room.Appoint, Detail: &room.Detail{Subject: a.User, Role: role}}
			return s.change(ctx, p, a.Room, c, admin.AuditEntry{Action: "SetRole", Fields: map[string]string{"user": a.User, "role": a.Role}})
		}
	}
	return none, wire.Errorf(wire.CodeBadRequest, "invalid role %.40q: must be owner, admin, moderator, member or outsider", a.Role)
}

// deleteChannel handles admin.TeamDeleteChannel.
func (s *Service) deleteChannel(ctx context.Context, p relay.Peer, a admin.TeamChannelArgs) (none struct{}, _ error) {
	if app, _ := s.cfg.Cluster.State().App(p.App); app.Reserves(a.Room) {
		return none, wire.Errorf(wire.CodeForbidden, "the room ID %.140q is reserved: only the app's backend can delete it", a.Room)
	}
	return s.change(ctx, p, a.Room, room.Command{Kind: room.Delete}, admin.AuditEntry{Action: "DeleteRoom", Fields: map[string]string{}})
}

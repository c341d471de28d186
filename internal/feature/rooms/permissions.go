package rooms

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// permissions handles admin.OwnPermissions.
func (s *Service) permissions(_ context.Context, p relay.Peer, a admin.OwnPermissionsArgs) (admin.PermissionsInfo, error) {
	app, _ := s.cfg.Cluster.State().App(p.App)
	info := permissionsOf(p, app, a.Room)
	if !p.ActAs && s.cfg.Cluster.Reserved(room.ID{App: p.App, Room: a.Room}) {
		info.CreateBySending = false
	}
	info.NowMs = s.cfg.Cluster.Now().UnixMilli()
	info.FeatureLevel = uint32(s.cfg.Cluster.Level())
	mayList := grant.Authorize(p, grant.Query(admin.Channels.Name), room.ID{App: p.App}) == nil
	info.ListChannels = mayList && s.cfg.Cluster.Supports(directory.LevelRelease05)
	mayAdminister := grant.Authorize(p, grant.Query(admin.TeamUsers.Name), room.ID{App: p.App}) == nil
	info.Administer = mayAdminister && s.cfg.IsAdmin(p.App, p.User)
	info.Invite = info.Invite || p.SignIn != "" && s.cfg.AdminMayInvite(p.App, p.User)
	info.External = p.External != ""
	info.Invite = info.Invite && !info.External
	return info, nil
}

func permissionsOf(p relay.Peer, app directory.App, name string) admin.PermissionsInfo {
	may := func(a grant.Action, in string) bool {
		return grant.Authorize(p, a, room.ID{App: p.App, Room: in}) == nil
	}
	private, _ := room.Private(name, "")
	reserved := app.Reserves(name) && !p.ActAs
	send := may(grant.Publish(room.Message), name)
	return admin.PermissionsInfo{
		Send:            send,
		Join:            may(grant.Publish(room.Join), name),
		Manage:          may(grant.Publish(room.Set), name),
		Create:          may("Create", name) && !private && !reserved,
		CreateBySending: send && (private || app.Open && !reserved && !p.Guest),
		EditProfile:     may(grant.Query(admin.SetProfile.Name), "") && (!app.LockProfiles || p.Reader() == ""),
		Invite:          app.UserInvites && p.SignIn != "",
		Team:            app.TeamDomain != "",
		EditS:           cluster.Window(app, room.Edit),
		DeleteS:         cluster.Window(app, room.Recall),
	}
}

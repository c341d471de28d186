package limited

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// MayClaim reports whether a limited site may become a user's home: the user has none, and is not
// known elsewhere. An inbox that has only updates from the site's own rooms does not count, because
// people write to a new colleague before that user first signs in.
func (s *Service) MayClaim(ctx context.Context, name, app, user string) (bool, error) {
	inbox := room.ID{App: app, Room: room.InboxID(user)}
	if (room.ID{App: app, Room: user}).Validate() != nil || room.OfMesh(user) {
		return false, nil
	}
	if home, err := s.cfg.HomeOf(ctx, app, user); home != "" || err != nil {
		return false, err
	}
	if reserved, err := s.cfg.Reserved(app, user); reserved || err != nil {
		return false, err
	}
	page, err := s.cfg.Router.Read(ctx, inbox, &wire.History{Linearizable: true}, wire.PageBytes)
	if err != nil || page.HasMore || page.Deleted {
		return false, err
	}
	site, _ := s.cfg.Cluster.State().Site(name)
	for _, e := range page.Events {
		about := cmp.Or(e.Detail.GetConversation().GetRoom(), e.Detail.GetThreadState().GetRoom())
		fromSite := site.Names(about)
		if others := slices.DeleteFunc(room.Parties(about), func(u string) bool { return u == user }); len(others) == 1 {
			fromSite, err = s.Owns(ctx, name, app, others[0])
		}
		if !fromSite || e.Kind != wire.Kind_KIND_NEWS && e.Kind != wire.Kind_KIND_THREAD_UPDATE {
			return false, err
		}
	}
	return true, nil
}

// Claim asks an ordinary node to make this node's limited site the home of users.
func (s *Service) Claim(ctx context.Context, app string, users []string) error {
	refused, err := query.Call(ctx, s.cfg.Registry, s.cfg.Cluster.Coordinators()[0], peerop.ClaimUsers, peerop.ClaimUsersArgs{App: app, Users: users})
	if len(refused) > 0 {
		s.cfg.Log.Warn("this limited site cannot claim users who are known elsewhere; set their home through an ordinary node", "app", app, "users", len(refused))
	}
	return err
}

// claim handles peerop.ClaimUsers.
func (s *Service) claim(ctx context.Context, p relay.Peer, a peerop.ClaimUsersArgs) (refused []string, _ error) {
	c := s.cfg.Cluster
	site, _ := c.State().SiteOfNode(p.Node)
	switch {
	case c.AtSite():
		return nil, wire.Errorf(wire.CodeUnavailable, "site %q is offline", c.Region)
	case !site.Limited || len(a.Users) > directory.MaxHomesPerChange:
		return nil, wire.Errorf(wire.CodeBadRequest, "only a limited site claims users, at most %d at once", directory.MaxHomesPerChange)
	}
	change := directory.UserHomes{App: a.App}
	for _, user := range a.Users {
		// The claim is only just later than what it was checked against, so any other choice wins.
		at := c.State().UserHome(a.App, user).At + 1
		switch may, err := s.MayClaim(ctx, site.Name, a.App, user); {
		case err != nil:
			return nil, err
		case may:
			change.Homes = append(change.Homes, directory.NewUserHome(user, site.Name, at))
		default:
			refused = append(refused, user)
		}
	}
	if len(change.Homes) == 0 {
		return refused, nil
	}
	return refused, s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, directory.Change{SetHomes: change})
}

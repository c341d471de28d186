package limited

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// MayClaim reports whether a limited site has just become a user's home, or may: the user has none, and
// is not known elsewhere. An inbox that has only updates from the site's own rooms does not count, because
// people write to a new colleague before that user first signs in.
func (s *Service) MayClaim(ctx context.Context, name, app, user string) (bool, error) {
	inbox := room.ID{App: app, Room: room.InboxID(user)}
	if (room.ID{App: app, Room: user}).Validate() != nil || room.OfMesh(user) {
		return false, nil
	}
	if home, err := s.cfg.Homes.Latest(ctx, app, user); home.Region != "" || err != nil {
		return err == nil && home.Region == name, err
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

// checkPending ends the pending send of a user who is not this limited site's and has made no claim.
// The cloud would wait for that claim for ever, and with it the room's later sends.
func (s *Service) checkPending(c room.Command, _ time.Time) error {
	cl, app := s.cfg.Cluster, c.ID.App
	site, _ := cl.State().Site(cl.Region)
	if !site.Limited || room.OfMesh(c.User) || s.cfg.Homes.Claiming(app, c.User) || s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(c.ID)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	if own, _ := s.Owns(ctx, site.Name, app, c.User); own || s.cfg.Router.Waits(c.ID) {
		return nil
	}
	home, err := query.Call(ctx, s.cfg.Registry, cl.Coordinators()[0], peerop.HomeOfUser, peerop.HomeOfUserArgs{App: app, User: c.User, Latest: true})
	if err != nil || home == site.Name {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "the limited site %q is not the home of %q: the user's token needs the claim home", site.Name, c.User)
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
	change := peerop.StoreHomesArgs{App: a.App}
	for _, user := range a.Users {
		latest, err := s.cfg.Homes.Latest(ctx, a.App, user)
		may := false
		if err == nil && latest.Region == "" {
			may, err = s.MayClaim(ctx, site.Name, a.App, user)
		}
		switch {
		case err != nil:
			return nil, err
		case may: // the claim is only just later than what it was checked against, so any other choice wins
			change.Homes = append(change.Homes, peerop.HomeChoice{User: user, Region: site.Name, At: latest.At + 1})
		case latest.Region != site.Name:
			refused = append(refused, user)
		}
	}
	unreachable, err := s.cfg.Homes.Store(ctx, change)
	if err == nil && len(unreachable) > 0 {
		err = wire.Errorf(wire.CodeUnavailable, "the inboxes of %d users are unreachable", len(unreachable)).After(cluster.RetryDelay)
	}
	return refused, err
}

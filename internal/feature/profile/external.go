package profile

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// External is the part of access.Service that knows whom external users may see.
type External interface {
	IsExternal(app, user string) bool
	Contacts(ctx context.Context, app, user string, among []string) (found []string, complete bool)
	Acquaintances(ctx context.Context, app, user string, among []string) (found []string, complete bool)
}

// lookupFor is lookup for a caller. To an external user, a stranger is like a user who does not exist.
func (s *Service) lookupFor(ctx context.Context, p relay.Peer, users []string, fresh bool) []peerop.ProfileAnswer {
	if p.External == "" {
		return s.lookup(ctx, p.App, users, fresh)
	}
	visible, complete := s.cfg.External.Acquaintances(ctx, p.App, p.User, users)
	found := s.lookup(ctx, p.App, visible, fresh)
	answers := make([]peerop.ProfileAnswer, len(users))
	for i, user := range users {
		answers[i].Unavailable = !complete
		if at, ok := slices.BinarySearch(visible, user); ok {
			answers[i] = found[at]
		}
	}
	return answers
}

// listContacts is admin.ListUsers for an external user. It begins with the members of their channels, because
// the cursor of a filtered scan would name other users.
func (s *Service) listContacts(ctx context.Context, p relay.Peer, a admin.ListUsersArgs, at cursor) admin.UserPage {
	contacts, complete := s.cfg.External.Contacts(ctx, p.App, p.User, nil)
	contacts = slices.DeleteFunc(contacts, func(user string) bool {
		return user <= at.after || s.cfg.Revocations.Suspended(p.App, user)
	})
	matches := s.Matching(ctx, p.App, contacts, a.Query)
	slices.Sort(matches)
	listed := matches[:min(len(matches), int(cmp.Or(a.Limit, admin.DefaultUserPage)))]
	result := admin.UserPage{Users: []admin.Profile{}, Incomplete: !complete}
	for _, found := range s.lookup(ctx, p.App, listed, false) {
		result.Incomplete = result.Incomplete || found.Unavailable
		if found.Profile != nil {
			result.Users = append(result.Users, *found.Profile)
		}
	}
	s.markExternal(p.App, result.Users)
	if fitting := query.Fit(result.Users); len(fitting) < len(result.Users) {
		result.Users, result.Cursor = fitting, cursor{after: fitting[len(fitting)-1].User}.encode()
	} else if len(listed) < len(matches) {
		result.Cursor = cursor{after: listed[len(listed)-1]}.encode()
	}
	return result
}

// markExternal sets admin.Profile.External.
func (s *Service) markExternal(app string, profiles []admin.Profile) {
	for i := range profiles {
		profiles[i].External = s.cfg.External.IsExternal(app, profiles[i].User)
	}
}

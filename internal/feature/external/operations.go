package external

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func (s *Service) show(app, user string) admin.ExternalUser {
	return admin.ExternalUser{User: user, External: s.cfg.Access.IsExternal(app, user), Channels: s.channelsOf(app, user)}
}

// list handles admin.ExternalUsers.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.ExternalUsersArgs) ([]admin.ExternalUser, error) {
	if err := s.prepare(ctx, a.App); err != nil {
		return nil, err
	}
	users, _ := s.stored.Get(a.App)
	page := []admin.ExternalUser{}
	for _, user := range slices.Sorted(maps.Keys(users)) {
		if user > a.After && s.cfg.Access.IsExternal(a.App, user) {
			page = append(page, s.show(a.App, user))
		}
	}
	return query.Fit(page), nil
}

// set handles admin.SetExternalUser.
func (s *Service) set(ctx context.Context, p relay.Peer, a admin.SetExternalUserArgs) (admin.ExternalUser, error) {
	if err := s.apply(ctx, request{ExternalChange: a.Change, app: a.App, user: a.User}, p.User); err != nil {
		return admin.ExternalUser{}, err
	}
	return s.show(a.App, a.User), nil
}

// importUsers handles admin.ImportExternalUsers.
func (s *Service) importUsers(ctx context.Context, p relay.Peer, a admin.ImportExternalUsersArgs) ([]string, error) {
	if len(a.Channels) > admin.MaxImportedExternalUsers {
		return nil, wire.Errorf(wire.CodeTooMany,
			"the request names %d users, the limit is %d", len(a.Channels), admin.MaxImportedExternalUsers)
	}
	if err := s.prepare(ctx, a.App); err != nil {
		return nil, err
	}
	channels, skipped, err := s.sortImported(ctx, a)
	if err != nil {
		return nil, err
	}
	users := slices.Sorted(maps.Keys(channels))
	if err := s.checkSpace(a.App, users...); err != nil || len(users) == 0 {
		return skipped, err
	}
	if err := s.append(ctx, a.App, s.marks(a.App, users...)); err != nil {
		return nil, err
	}
	err = s.update(ctx, a.App, func(records map[string]record) (err error) {
		for _, user := range users {
			newID := func(name string) string { return importedGrant(s.cfg.Revocations.ExternalSince(a.App, user), name) }
			err = cmp.Or(err, s.give(records, a.App, user, channels[user], newID))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return skipped, forEachRoom(users, func(_ int, user string) error {
		s.audit(request{admin.ExternalChange{Give: channels[user]}, a.App, user, ""}, p.User, "SetExternalUser")
		return s.leaveOthers(ctx, a.App, user, nil)
	})
}

// showForTeam handles admin.TeamExternalUser.
func (s *Service) showForTeam(
	ctx context.Context, p relay.Peer, a admin.TeamExternalUserArgs,
) (none admin.TeamExternalInfo, _ error) {
	if err := s.cfg.Team.Authorize(ctx, p.App, p.User); err != nil {
		return none, err
	}
	if err := s.prepare(ctx, p.App); err != nil {
		return none, err
	}
	return s.teamInfo(ctx, p, a.User), nil
}

// setForTeam handles admin.TeamSetExternalUser.
func (s *Service) setForTeam(
	ctx context.Context, p relay.Peer, a admin.TeamSetExternalUserArgs,
) (none admin.TeamExternalInfo, _ error) {
	if err := s.cfg.Team.Authorize(ctx, p.App, p.User); err != nil {
		return none, err
	}
	switch known, err := s.cfg.Known(ctx, p.App, a.User); {
	case err != nil:
		return none, err
	case !known && !s.cfg.Access.IsExternal(p.App, a.User):
		return none, wire.Errorf(wire.CodeNotFound, "app %q has no user %.140q", p.App, a.User)
	}
	if err := s.apply(ctx, request{a.Change, p.App, a.User, p.User}, p.User); err != nil {
		return none, err
	}
	return s.teamInfo(ctx, p, a.User), nil
}

// teamInfo only counts the channels that the administrator cannot read now, because their IDs can be secret.
func (s *Service) teamInfo(ctx context.Context, p relay.Peer, user string) admin.TeamExternalInfo {
	names := s.channelsOf(p.App, user)
	channels := make([]admin.ExternalChannel, len(names))
	_ = forEachRoom(names, func(i int, name string) error {
		shown, _ := s.describe(ctx, p.App, p.User, name) // after an error it is empty
		channels[i].Room = shown.Room
		for _, setting := range shown.Settings {
			if setting.Name == "title" {
				channels[i].Title = strings.ToValidUTF8(setting.Value[:min(len(setting.Value), room.GlimpseBytes)], "")
			}
		}
		return nil
	})
	channels = query.Fit(slices.DeleteFunc(channels, func(c admin.ExternalChannel) bool { return c.Room == "" }))
	return admin.TeamExternalInfo{
		External: s.cfg.Access.IsExternal(p.App, user), Channels: channels, Unlisted: len(names) - len(channels),
	}
}

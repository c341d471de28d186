package external

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/revocations/entry"
)

// sortImported separates the users whom an import restricts from those who stay full members.
func (s *Service) sortImported(ctx context.Context, a admin.ImportExternalUsersArgs) (users, skipped []string, _ error) {
	all := slices.Sorted(maps.Keys(a.Channels))
	staysFull := make([]bool, len(all))
	err := forEachRoom(all, func(i int, user string) (err error) {
		if err := cmp.Or(s.cfg.Team.CheckPerson(a.App, user), checkNames(a.App, a.Channels[user])); err != nil {
			return err
		}
		staysFull[i] = s.cfg.Revocations.MarkOf(a.App, user).Lifted || s.cfg.Team.IsAdmin(a.App, user)
		if !staysFull[i] && !s.cfg.Access.IsExternal(a.App, user) { // nobody could give an owner's room back
			change := admin.ExternalChange{Give: a.Channels[user]}
			staysFull[i], err = s.losesOwnPrivateRoom(ctx, request{ExternalChange: change, app: a.App, user: user})
		}
		return err
	})
	skipped = []string{}
	for i, user := range all {
		if staysFull[i] {
			skipped = append(skipped, user)
		} else {
			users = append(users, user)
		}
	}
	return users, skipped, err
}

// barImports keeps later imports from giving a user the rooms from which they are being removed. An import
// would not make them a member again, so they would read a public room unseen.
func (s *Service) barImports(ctx context.Context, app, user string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	now, since := s.cfg.Cluster.Clock.Latest(), s.cfg.Revocations.ExternalSince(app, user)
	var entries []entry.Entry
	for _, name := range names {
		grant := access.Credential{User: user, ID: importedGrant(since, name)}
		entries = append(entries, access.Removal(grant, now, now.AddDate(removalYears, 0, 0)))
	}
	return s.append(ctx, app, entries)
}

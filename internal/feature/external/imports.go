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

// sortImported returns the channels of the users whom an import restricts, and those who stay full members.
// A user keeps the private rooms that they own, because nobody could give those back.
func (s *Service) sortImported(
	ctx context.Context, a admin.ImportExternalUsersArgs,
) (channels map[string][]string, skipped []string, _ error) {
	all := slices.Sorted(maps.Keys(a.Channels))
	staysFull, owned := make([]bool, len(all)), make([][]string, len(all))
	err := forEachRoom(all, func(i int, user string) (err error) {
		if err := cmp.Or(s.cfg.Team.CheckPerson(a.App, user), checkNames(a.App, a.Channels[user])); err != nil {
			return err
		}
		staysFull[i] = s.cfg.Revocations.MarkOf(a.App, user).Lifted || s.cfg.Team.IsAdmin(a.App, user)
		if !staysFull[i] { // also for an external user, whom an interrupted import may have marked
			owned[i], err = s.ownPrivateRooms(ctx, a.App, user)
		}
		return err
	})
	channels, skipped = map[string][]string{}, []string{}
	for i, user := range all {
		if staysFull[i] {
			skipped = append(skipped, user)
		} else {
			channels[user] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Channels[user], owned[i]))))
		}
	}
	return channels, skipped, err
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

package search

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/profile"
)

const (
	// namesTimeout limits each of the two ways to find the users whom a query names.
	namesTimeout = time.Second
	// maxNamedBytes limits the JSON of their IDs, which goes to every searched group.
	maxNamedBytes = 32 << 10
	// maxMemberQueries limits the names that one page looks up among a room's members.
	maxMemberQueries = 4
)

// resolveNames finds the users whom the parts of the query name. Messages store only IDs.
func (pg *page) resolveNames(ctx context.Context) {
	var names []string
	for _, part := range pg.query.Parts {
		if part.Name != "" && !slices.Contains(names, part.Name) {
			names = append(names, part.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	profiles, app := pg.s.cfg.Profiles, pg.request.App
	inApp, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	users, skipped, failed := profiles.Named(inApp, app, names, len(pg.named) == 0)
	complete := !skipped && !failed

	ctx, cancel = context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	for i, name := range names {
		if !complete || len(users[i]) == profile.MaxNamesakes {
			pg.unsureNames = append(pg.unsureNames, name)
		}
		// Every search of one room skips the groups beyond an uplink, and asks for its members instead.
		if failed || skipped && len(pg.searchable(pg.named)) != 1 || len(users[i]) == profile.MaxNamesakes {
			pg.unsureWords = append(pg.unsureWords, name)
		}
	}
	forEach(pg.unsureNames[:min(len(pg.unsureNames), maxMemberQueries)], func(name string) {
		i := slices.Index(names, name)
		users[i] = append(pg.membersNamed(ctx, name), users[i]...)
	})
	pg.request.Named = make([][]string, len(pg.query.Parts))
	left := maxNamedBytes
	for n, part := range pg.query.Parts {
		i := slices.Index(names, part.Name)
		if i < 0 || len(users[i]) == 0 && complete {
			continue
		}
		if part.Filter != "" {
			// An ID takes precedence, because anyone can choose it as their name.
			if isID, _ := profiles.Known(ctx, app, part.Name); isID {
				pg.unsureNames = slices.DeleteFunc(pg.unsureNames, func(name string) bool { return name == part.Name })
				continue
			}
		}
		if pg.request.Named[n] = query.FitWithin(users[i], &left); len(pg.request.Named[n]) < len(users[i]) {
			pg.unsureNames, pg.unsureWords = append(pg.unsureNames, part.Name), append(pg.unsureWords, part.Name)
		}
	}
}

// membersNamed returns the members with a name, if the search covers a single room.
func (pg *page) membersNamed(ctx context.Context, name string) []string {
	rooms := pg.searchable(pg.named)
	if len(rooms) != 1 || pg.s.cfg.Router.RoomCutOff(pg.id(rooms[0])) {
		return nil
	}
	members, _ := pg.s.cfg.FindMembers(ctx, pg.id(rooms[0]), strings.TrimSuffix(name, "*"), pg.request.Reader) // the search itself reports the room
	return pg.s.cfg.Profiles.NamedAmong(ctx, pg.request.App, name, members)
}

package search

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// namesTimeout limits each of the ways to find the users whom a query names.
	namesTimeout = time.Second
	// maxNamedBytes limits the JSON of their IDs, which goes to every searched group.
	maxNamedBytes = 32 << 10
	// maxMemberQueries limits the names that one page looks up among a room's members.
	maxMemberQueries = 4
)

// names returns the distinct parts of the query that may be a user's name.
func (pg *page) names() (names []string) {
	for _, part := range pg.query.Parts {
		if part.Name != "" && !slices.Contains(names, part.Name) {
			names = append(names, part.Name)
		}
	}
	return names
}

// resolveNames finds the users whom the parts of the query name. Messages store only IDs.
func (pg *page) resolveNames(ctx context.Context, names []string) {
	profiles, app := pg.s.cfg.Profiles, pg.request.App
	users, skipped, failed := pg.findNamed(ctx, names)
	complete := !skipped && !failed

	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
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
	if pg.channels != "" { // a hit would otherwise confirm a stranger's name
		for i := range users {
			users[i], _ = pg.s.cfg.Access.Acquaintances(ctx, app, pg.request.Reader, users[i])
		}
	}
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

// findNamed is profile.Service.Named, but asks every group only if it must.
func (pg *page) findNamed(ctx context.Context, names []string) (users [][]string, skipped, failed bool) {
	if users, ok := pg.mentionedNamed(ctx, names); ok {
		return users, false, false
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	return pg.s.cfg.Profiles.Named(ctx, pg.request.App, names, len(pg.named) == 0)
}

// mentionedNamed finds the names among the users whom the one searched room mentions, because a word
// can match no others. It returns false if that does not apply or has failed.
func (pg *page) mentionedNamed(ctx context.Context, names []string) (users [][]string, ok bool) {
	s, rooms := pg.s, pg.searchable(pg.named)
	filtersByName := slices.ContainsFunc(pg.query.Parts, func(p fulltext.Part) bool { return p.Name != "" && p.Filter != "" })
	if len(rooms) != 1 || filtersByName || !s.asksOtherNodesForNames(pg.request.App) {
		return nil, false
	}
	id := pg.id(rooms[0])
	group := s.cfg.Router.LikelyGroup(id)
	if !s.cfg.Cluster.Supports(directory.LevelRelease06) || s.cfg.Cluster.CheckTransit(id, group) != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	to := target{app: id.App, group: group, linearizable: pg.request.Linearizable}
	args := func(linearizable, _ bool) peerop.MentionedUsersArgs {
		return peerop.MentionedUsersArgs{App: id.App, Room: id.Room, Group: group, Linearizable: linearizable}
	}
	mentioned, err := askReplica(ctx, s, to, peerop.MentionedUsers, s.listMentioned, args)
	if err != nil || !mentioned.Complete {
		return nil, false
	}
	return s.cfg.Profiles.NamedAmong(ctx, id.App, names, mentioned.Users)
}

// asksOtherNodesForNames reports whether this node lacks a replica of some group of an app. It is false for
// an app with sites, because looking up single users would use their uplinks.
func (s *Service) asksOtherNodesForNames(app string) bool {
	c := s.cfg.Cluster
	groups := c.GroupsOf(app)
	atSite := func(group uint32) bool { _, ok := c.State().SiteOfGroup(group); return ok }
	isRemote := func(group uint32) bool { return !s.cfg.Replicas.Has(group) }
	return !c.AtSite() && !slices.ContainsFunc(groups, atSite) && slices.ContainsFunc(groups, isRemote)
}

// membersNamed returns the members with a name, if the search covers a single room.
func (pg *page) membersNamed(ctx context.Context, name string) []string {
	rooms := pg.searchable(pg.named)
	if len(rooms) != 1 || pg.s.cfg.Router.RoomCutOff(pg.id(rooms[0])) {
		return nil
	}
	members, _ := pg.s.cfg.FindMembers(ctx, pg.id(rooms[0]), strings.TrimSuffix(name, "*"), pg.request.Reader) // the search itself reports the room
	found, _ := pg.s.cfg.Profiles.NamedAmong(ctx, pg.request.App, []string{name}, members)                     // the name is reported as unsure
	return found[0]
}

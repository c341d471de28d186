package directory

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// SystemApp is the cluster's built-in app, whose tokens authenticate operators. Its room SystemRoom
// is the directory's log, and the only room in group 0.
const (
	SystemApp  = "starling"
	SystemRoom = "directory"
)

// Locate returns the group in which a room would be created now. The [UserHome] of its users takes
// precedence, then an exception. Otherwise the group's region is the first of these that applies:
//
//   - the region in the room ID, as in ~fra/standup
//   - a home region of the app's first matching rule
//   - [GlobalRegion], if [State.IsGlobal] is true for the app
//   - a home region of the app
//
// The group has the class of the matching rule. It has the default class if no rule matches, or if
// the ID names a region without groups of the rule's class.
//
// The error is a *Refusal with code not_found if the app or the region is unknown, or the region
// has no group.
func (s *State) Locate(app, room string) (group uint32, err error) {
	group, _, r := s.locateIn(s.homeOf(app, room).region, app, room, s.placement)
	if r != nil {
		return 0, r
	}
	return group, nil
}

// Places returns the distinct groups to search for a room: the result of [State.Locate], then the
// results under earlier placement versions and homes, unless a [Delegation] covers them. An existing
// room is in one of them, or one has a redirect to it. Places fails if Locate does.
func (s *State) Places(app, room string) ([]uint32, error) {
	h := s.homeOf(app, room)
	group, from, r := s.locateIn(h.region, app, room, s.placement)
	if r != nil {
		return nil, r
	}
	places, since := s.appendEarlier([]uint32{group}, h.region, app, room, from)
	if h.since > 0 {
		for _, home := range append(h.all, "") {
			if home != h.region {
				places, _ = s.appendEarlier(places, home, app, room, s.placement+1)
			}
		}
	}
	lost := s.homes[app].Lost[s.groups[group].Region]
	if lost > 0 {
		for _, g := range s.Groups() {
			if s.MayHome(g.Region, app) && !slices.Contains(places, g.ID) {
				places = append(places, g.ID)
			}
		}
	}
	return s.withoutDelegated(app, places, max(since, h.since, lost)), nil
}

// appendEarlier appends the results of locateIn before a placement version, newest first. From
// version since on, they all equal the first place.
func (s *State) appendEarlier(places []uint32, home, app, room string, before uint64) (_ []uint32, since uint64) {
	for before > 0 {
		group, from, r := s.locateIn(home, app, room, before-1)
		if group != places[0] {
			since = max(since, before)
		}
		if before = from; r == nil && !slices.Contains(places, group) {
			places = append(places, group)
		}
	}
	return places, since
}

// locateAt is Locate at a placement version, without users' homes. The result has been the same
// since version from.
func (s *State) locateAt(app, room string, placement uint64) (group uint32, from uint64, r *Refusal) {
	if app == SystemApp && room == SystemRoom {
		return 0, 0, nil
	}
	a, ok := s.apps[app]
	if !ok {
		return 0, 0, refuse(CodeNotFound, "app %q not found", app)
	}
	group, from = s.exceptionAt(roomKey{app, room}, placement)
	if group != 0 {
		return group, from, nil
	}
	was, since := s.appAt(a, placement)
	was = s.withoutLaterSites(was, placement)
	from = max(from, since) // even if the ID names the region, a rule may set the class
	room = placedAs(room)
	homes, class := was.homes(room)
	home, named := namedRegion(room)
	switch {
	case home == GlobalRegion && named:
		return 0, from, refuse(CodeNotFound, "region %q not found", home)
	case named:
	case s.startsGlobally(was, room, placement):
		home = GlobalRegion
	default:
		home = s.rank(app+"\x00"+room, homes)[0]
	}
	if r := s.checkSiteHome(home, app); r != nil {
		return 0, from, r
	}
	group, since, r = s.groupIn(home, app+"\x00"+room, class, placement)
	from = max(from, since)
	if r != nil && named { // a rule must not make a room with a named region unplaceable
		group, since, r = s.groupIn(home, app+"\x00"+room, Class{}, placement)
		from = max(from, since)
	}
	return group, from, r
}

// groupIn picks a group of a region and class. The candidates have been the same since version
// from.
func (s *State) groupIn(region, key string, class Class, placement uint64) (group uint32, from uint64, r *Refusal) {
	if _, ok := s.regions[region]; !ok {
		return 0, 0, refuse(CodeNotFound, "region %q not found", region)
	}
	in := s.pools[pool{region, class.key()}]
	names, from := in.at(placement)
	if len(names) == 0 {
		return 0, from, noGroups(region, class)
	}
	return in.groups[s.rank(key, names)[0]].ID, from, nil
}

// Home returns the group that would hold a room if the given region were its home. The group has
// the class that the app's rules require. The error is a *Refusal: not_found if there is no such
// app, region or group, and conflict if the class forbids the region.
func (s *State) Home(app, room, region string) (group uint32, err error) {
	a, ok := s.apps[app]
	if !ok {
		return 0, refuse(CodeNotFound, "app %q not found", app)
	}
	if r := s.checkSiteHome(region, app); r != nil {
		return 0, r
	}
	_, class := a.homes(room)
	group, _, r := s.groupIn(s.poolIn(region, class), app+"\x00"+placedAs(room), class, s.placement)
	if r != nil {
		return 0, r
	}
	return group, nil
}

// SamePool reports whether two groups have the same region and class, so that only a hash chooses
// between them.
func (s *State) SamePool(a, b uint32) bool {
	x, ok := s.groups[a]
	y := s.groups[b]
	return ok && x.pool() == y.pool()
}

// region holds the groups of a region, or only those of one class.
type region struct {
	names  []string // the keys of groups, as passed to Rank
	groups map[string]Group
}

// at returns the names of the groups at a placement version, and the version that added the newest.
func (r region) at(placement uint64) (names []string, from uint64) {
	names = r.names
	for i, name := range r.names {
		since := r.groups[name].Since
		switch {
		case since <= placement:
			from = max(from, since)
			if len(names) < len(r.names) {
				names = append(names, name)
			}
		case len(names) == len(r.names):
			names = slices.Clone(r.names[:i])
		}
	}
	return names, from
}

// homes returns the regions that a room of a may live in, and the class of its
// group.
func (a App) homes(room string) ([]string, Class) {
	if r, ok := a.rule(room); ok {
		return r.Homes, r.Class
	}
	return a.Homes, Class{}
}

// Homes returns the possible home regions of a room under its app's rules. If the room ID names a
// region, that is the only result.
func (s *State) Homes(app, room string) []string {
	if region, named := namedRegion(room); named {
		return []string{region}
	}
	homes, _ := s.apps[app].homes(room)
	return homes
}

// Transits reports whether a room's rule lets nodes that must not store its content still relay it
// in memory; see Rule.Transit.
func (s *State) Transits(app, room string) bool {
	r, _ := s.apps[app].rule(room)
	return r.Transit
}

// companionPrefix begins the ID of the room that holds the state of another room's functions
// (room.Companion).
const companionPrefix = "dm/10/starling/f/starling/f/"

// placedAs returns the name that decides a room's placement. A companion has the rules, the region
// and the group of its room. It does not share that room's exception, which says where a room is.
func placedAs(room string) string { return strings.TrimPrefix(room, companionPrefix) }

// RuleOf returns the first of the app's rules that matches a room.
func (a App) RuleOf(room string) (Rule, bool) { return a.rule(room) }

// rule returns the first rule that matches a room.
func (a App) rule(room string) (Rule, bool) {
	room = placedAs(room)
	for _, r := range a.Rules {
		if begin, ok := strings.CutSuffix(r.Pattern, "*"); room == r.Pattern || ok && strings.HasPrefix(room, begin) {
			return r, true
		}
	}
	return Rule{}, false
}

// namedRegion returns REGION of a room ~REGION/….
func namedRegion(room string) (string, bool) {
	rest, ok := strings.CutPrefix(placedAs(room), "~")
	if !ok {
		return "", false
	}
	region, _, ok := strings.Cut(rest, "/")
	return region, ok
}

// groupName returns the name by which a group is ranked. It must never change.
func groupName(id uint32) string { return strconv.FormatUint(uint64(id), 10) }

func sortedValues[V any](m map[string]V) []V {
	values := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[k])
	}
	return values
}

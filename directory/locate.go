package directory

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// SystemApp is the app of the mesh itself, whose tokens operators carry. Its
// room SystemRoom is the directory's log; that lives in group 0, which holds no
// other.
const (
	SystemApp  = "starling"
	SystemRoom = "directory"
)

// Locate returns the group in which a room is made, if it does not exist: what
// an exception says; else a group of the region that the id itself names, as in
// ~fra/standup; else of the homes that the app's first matching rule names; else
// of the app's homes. Where a rule matches it is a group of just its class, else
// one of the mesh's class; so it is where an id names a region without groups of
// the rule's class. The error is a *Refusal with code not_found: no such app,
// no such region, no group in the region.
func (s *State) Locate(app, room string) (group uint32, err error) {
	group, _, r := s.locateAt(app, room, s.placement)
	if r != nil {
		return 0, r
	}
	return group, nil
}

// Places returns the groups in which a room may live, each once: the first one
// is that of Locate, the others are those of earlier placements, the newest
// first. A room that exists is in the first one, or in one of the others, or
// the first one knows where it is. The error is that of Locate.
func (s *State) Places(app, room string) ([]uint32, error) {
	group, from, r := s.locateAt(app, room, s.placement)
	if r != nil {
		return nil, r
	}
	places := []uint32{group}
	for from > 0 {
		if group, from, r = s.locateAt(app, room, from-1); r == nil && !slices.Contains(places, group) {
			places = append(places, group)
		}
	}
	return places, nil
}

// locateAt is Locate by the rules of a placement. They said the same since from.
func (s *State) locateAt(app, room string, placement uint64) (group uint32, from uint64, r *Refusal) {
	if app == SystemApp && room == SystemRoom {
		return 0, 0, nil
	}
	a, ok := s.apps[app]
	if !ok {
		return 0, 0, refuse(CodeNotFound, "app %q not found", app)
	}
	group, from = s.exceptionAt(place{app, room}, placement)
	if group != 0 {
		return group, from, nil
	}
	was, since := s.appAt(a, placement)
	from = max(from, since) // also of a room that names its region: a rule may name its class
	room = placedAs(room)
	homes, class := was.homes(room)
	home, named := namedRegion(room)
	if !named {
		home = s.rank(app+"\x00"+room, homes)[0]
	}
	group, since, r = s.groupIn(home, app+"\x00"+room, class, placement)
	from = max(from, since)
	if r != nil && named { // a rule cannot take the region's rooms away
		group, since, r = s.groupIn(home, app+"\x00"+room, Class{}, placement)
		from = max(from, since)
	}
	return group, from, r
}

// groupIn returns the group of a region and class for a key. They were the same since from.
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

// Home returns the group that a room would live in if its home were a region: one of the
// class that its app's rules want. The error is a *Refusal with code not_found.
func (s *State) Home(app, room, region string) (group uint32, err error) {
	a, ok := s.apps[app]
	if !ok {
		return 0, refuse(CodeNotFound, "app %q not found", app)
	}
	_, class := a.homes(room)
	group, _, r := s.groupIn(region, app+"\x00"+placedAs(room), class, s.placement)
	if r != nil {
		return 0, r
	}
	return group, nil
}

// region is what a region has, or what of it is of one class.
type region struct {
	names  []string // by which its groups are ranked
	groups map[string]Group
}

// at returns the names of the groups of a placement, and since when those were
// all.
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

// Homes returns the regions that the rules of an app let a room live in: one alone if its id
// names it.
func (s *State) Homes(app, room string) []string {
	if region, named := namedRegion(room); named {
		return []string{region}
	}
	homes, _ := s.apps[app].homes(room)
	return homes
}

// Transits reports whether a rule lets a room's content pass through the memory of nodes
// whose disks must not hold it.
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

// groupName is what groups are ranked by: it never changes.
func groupName(id uint32) string { return strconv.FormatUint(uint64(id), 10) }

func sortedValues[V any](m map[string]V) []V {
	values := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[k])
	}
	return values
}

package directory

import (
	"maps"
	"reflect"
	"slices"
)

// Each change to an app's rules, home regions or use of the global groups, to a region's groups or to
// an exception starts a new placement version. Earlier versions are kept, because rooms stay where they
// were created.

// maxEarlier bounds the earlier placements of one app, of one region and of one
// room. Beyond it a change is refused until the earlier ones are settled.
const maxEarlier = 8

// Earlier holds an app's superseded home regions and placement rules. It is kept to find the rooms
// that were created under them.
type Earlier struct {
	App   string   `json:"app"`
	Until uint64   `json:"until"` // the first placement version in which they no longer apply
	Homes []string `json:"homes"`
	Rules []Rule   `json:"rules,omitempty"`
	// Global is what [State.IsGlobal] last reported for the app.
	Global bool `json:"global,omitzero"`
}

// placementOf returns the part of an app that places its rooms, without Until.
func (s *State) placementOf(a App) Earlier {
	return Earlier{App: a.Name, Homes: a.Homes, Rules: a.Rules, Global: s.isGlobalAt(a, s.placement)}
}

func (e Earlier) samePlacement(other Earlier) bool {
	return slices.Equal(e.Homes, other.Homes) && reflect.DeepEqual(e.Rules, other.Rules) && e.Global == other.Global
}

// exceptionVersion is a room's exception from one placement version on. Group 0 means that the
// exception was deleted.
type exceptionVersion struct {
	from  uint64
	group uint32
}

// Placement returns the placement version: a counter of the changes to rules, home regions, groups
// and exceptions that may map rooms to other groups.
func (s *State) Placement() uint64 { return s.placement }

// SettledGroupsOf reports whether s has settled the addition of a group that old had not.
func (s *State) SettledGroupsOf(old *State) bool {
	for id, g := range old.groups {
		if g.Since > 0 && s.groups[id].Since == 0 {
			return true
		}
	}
	return false
}

// recordEarlier starts a placement version and keeps the app's previous rules, if they have
// changed.
func (s *State) recordEarlier(previous App, current App) {
	was := s.placementOf(previous)
	if was.samePlacement(s.placementOf(current)) {
		return
	}
	s.placement++
	was.Until = s.placement
	list := slices.Clone(s.earlier[previous.Name])
	if n := len(list); n > 0 && list[n-1].samePlacement(was) {
		list[n-1].Until = s.placement // the app was deleted and recreated in between
	} else {
		list = append(list, was)
	}
	s.earlier = maps.Clone(s.earlier)
	s.earlier[previous.Name] = list
}

func (s *State) putRule(p AppRule) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	for _, h := range p.Rule.Homes {
		if len(s.pools[pool{h, p.Rule.key()}].names) == 0 {
			if !p.Rule.isZero() {
				return noGroups(h, p.Rule.Class)
			}
			return refuse(CodeNotFound, "home region %q of app %q has no groups", h, p.App)
		}
	}
	rules := slices.Clone(a.Rules)
	switch i := slices.IndexFunc(rules, func(r Rule) bool { return r.Pattern == p.Rule.Pattern }); {
	case i >= 0:
		rules[i] = p.Rule
	case p.First:
		rules = slices.Insert(rules, 0, p.Rule)
	default:
		rules = append(rules, p.Rule)
	}
	s.putRules(a, rules)
	return nil
}

func (s *State) deleteRule(p AppRule) *Refusal {
	a := s.apps[p.App]
	i := slices.IndexFunc(a.Rules, func(r Rule) bool { return r.Pattern == p.Rule.Pattern })
	if i < 0 || len(p.Rule.Homes) > 0 || !p.Rule.isZero() || p.Rule.Transit || p.First {
		return refuse(CodeNotFound, "rule %q not found in app %q", p.Rule.Pattern, p.App)
	}
	s.putRules(a, slices.Delete(slices.Clone(a.Rules), i, i+1))
	return nil
}

func (s *State) putRules(a App, rules []Rule) {
	was := a
	a.Rules = rules
	s.apps = maps.Clone(s.apps)
	s.putApp(a)
	s.recordEarlier(was, s.apps[a.Name])
}

func (s *State) addGroups(groups []Group) *Refusal {
	s.placement++
	s.groups = maps.Clone(s.groups)
	for _, g := range groups {
		if _, ok := s.groups[g.ID]; ok {
			return refuse(CodeConflict, "group %d already exists", g.ID)
		}
		if g.Since != 0 || !reflect.ValueOf(g.Now).IsZero() || !reflect.ValueOf(g.Origin).IsZero() {
			return refuse(CodeBadRequest, "new group %d must not have a placement history", g.ID)
		}
		g.Since, g.Class = s.placement, g.normalized()
		if successor := s.Successor(g.Region); successor != g.Region {
			g = g.movedTo(successor)
		}
		s.groups[g.ID] = g
	}
	return nil
}

func (s *State) putGroup(p GroupReplicas) *Refusal {
	g, ok := s.groups[p.ID]
	if !ok && p.ID != 0 {
		return refuse(CodeNotFound, "group %d not found", p.ID)
	}
	if r := checkVoters(p.ID, p.Voters); r != nil {
		return r
	}
	if len(p.Learners) == 0 {
		p.Learners = nil
	}
	if p.ID == 0 {
		s.directoryReplicas = p.Replicas
		return nil
	}
	if slices.Contains(g.Replicas().Voters, g.Chosen) && !slices.Contains(p.Voters, g.Chosen) {
		g.Chosen = ""
	}
	g.Now = p.Replicas
	s.groups = maps.Clone(s.groups)
	s.groups[p.ID] = g
	return nil
}

func (s *State) putChoice(p GroupChoice) *Refusal {
	g, isGroup := s.groups[p.ID]
	if _, isNode := s.nodes[p.Node]; !isGroup || !isNode {
		return refuse(CodeNotFound, "node %.140q cannot be chosen for group %d: both must exist, and the group must hold rooms", p.Node, p.ID)
	}
	g.Chosen = p.Node
	s.groups = maps.Clone(s.groups)
	s.groups[p.ID] = g
	return nil
}

// settle discards the history before a placement version.
func (s *State) settle(before uint64) *Refusal {
	if before > s.placement {
		return refuse(CodeBadRequest, "cannot settle placement %d: the newest placement is %d", before, s.placement)
	}
	earlier := map[string][]Earlier{}
	for app, list := range s.earlier {
		kept := slices.DeleteFunc(slices.Clone(list), func(e Earlier) bool { return e.Until <= before })
		if len(kept) > 0 {
			earlier[app] = kept
		}
	}
	s.earlier = earlier
	s.groups = maps.Clone(s.groups)
	for id, g := range s.groups {
		if g.Since <= before {
			g.Since = 0
			s.groups[id] = g
		}
	}
	exceptions := map[roomKey][]exceptionVersion{}
	for at, versions := range s.exceptions {
		first := 0 // the version in effect at that placement
		for i, t := range versions {
			if t.from <= before {
				first = i
			}
		}
		kept := slices.Clone(versions[first:])
		if kept[0].from <= before {
			kept[0].from = 0
		}
		if kept[0].group == 0 { // a deletion whose exception has been discarded
			kept = kept[1:]
		}
		if len(kept) > 0 {
			exceptions[at] = kept
		}
	}
	s.exceptions = exceptions
	return nil
}

// Exceptions change most often, so their operations validate only the exception, not the whole
// state.

func (s *State) putException(e Exception) *Refusal {
	if r := s.checkNewException(e); r != nil {
		return r
	}
	return s.setException(roomKey{e.App, e.Room}, e.Group)
}

// checkNewException validates an exception that is about to be added.
func (s *State) checkNewException(e Exception) *Refusal {
	if _, ok := s.apps[e.App]; !ok {
		return refuse(CodeNotFound, "app %q not found", e.App)
	}
	if r := s.checkException(roomKey{e.App, e.Room}, e.Group); r != nil {
		return r
	}
	if e.From != 0 {
		return refuse(CodeBadRequest, "the new placement exception of room %q must not have a history", e.Room)
	}
	return nil
}

// moveRoom records a room's group. The location is certain, so the exception applies to all
// placement versions, and no earlier group is searched.
func (s *State) moveRoom(e Exception) *Refusal {
	if r := s.checkNewException(e); r != nil {
		return r
	}
	at := roomKey{e.App, e.Room}
	s.exceptions = maps.Clone(s.exceptions)
	delete(s.exceptions, at)
	group, from, _ := s.locateAt(e.App, e.Room, s.placement)
	isPin := s.apps[e.App].Locality // see State.Pins
	if group != e.Group || from > 0 || isPin {
		s.exceptions[at] = []exceptionVersion{{0, e.Group}}
	}
	return s.checkCounts()
}

func (s *State) deleteException(e Exception) *Refusal {
	at := roomKey{e.App, e.Room}
	if s.exception(at) == 0 || e.From != 0 {
		return refuse(CodeNotFound, "room %q of app %q has no placement exception", e.Room, e.App)
	}
	return s.setException(at, 0)
}

// setException changes a room's exception, or deletes it if group is 0.
func (s *State) setException(at roomKey, group uint32) *Refusal {
	if s.exception(at) == group {
		return nil
	}
	s.placement++
	s.exceptions = maps.Clone(s.exceptions)
	s.exceptions[at] = append(slices.Clone(s.exceptions[at]), exceptionVersion{s.placement, group})
	return first(s.checkCounts(), s.checkExceptionHistory(at))
}

// exception returns the group of the room's exception, 0 if it has none.
func (s *State) exception(at roomKey) uint32 {
	versions := s.exceptions[at]
	if len(versions) == 0 {
		return 0
	}
	return versions[len(versions)-1].group
}

// exceptionAt returns a room's exception at a placement version, and the version that set it.
func (s *State) exceptionAt(at roomKey, placement uint64) (group uint32, from uint64) {
	for _, t := range s.exceptions[at] {
		if t.from <= placement {
			group, from = t.group, t.from
		}
	}
	return group, from
}

// appAt returns a with its rules at a placement version, and the version that introduced them.
func (s *State) appAt(a App, placement uint64) (App, uint64) {
	var from uint64
	for _, e := range s.earlier[a.Name] {
		if placement < e.Until {
			return App{Name: a.Name, Homes: e.Homes, Rules: e.Rules, Settings: Settings{Locality: e.Global, AnyRegion: e.Global}}, from
		}
		from = e.Until
	}
	return a, from
}

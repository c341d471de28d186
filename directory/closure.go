package directory

import (
	"cmp"
	"maps"
	"slices"
)

// A closed region stores no rooms. Its groups get another Region, and stay in the pool in which rooms
// are hashed to them. So no room changes its group, and no placement version starts.

// maxClosures limits the closed regions.
const maxClosures = 1024

// Closure is the change that closes a region, and the record of it. It needs feature level 6.
type Closure struct {
	Region string `json:"region"`
	// Each group of the region gets the first of Successors that its class allows. The record has only the first.
	Successors []string `json:"successors"`
	// Empty lists groups without rooms whose class allows no successor. They lose that restriction.
	Empty []uint32 `json:"empty,omitempty"`
	// Lost means that the region has lost all its nodes, and opens again once it has new ones. A group
	// whose class allows no successor waits for that.
	Lost bool `json:"lost,omitzero"`
}

// Reopening is the change that opens a closed region, and returns its groups. It needs feature level 6.
type Reopening struct {
	Region string `json:"region"`
	// At becomes Group.Opened of those groups.
	At int64 `json:"at"`
}

// Origin is the region and the class with which a group was added.
type Origin struct {
	Region string `json:"region"`
	Class
}

// Pool returns the region by which rules, homes and regional IDs select g. It differs from g.Region
// after that region was closed.
func (g Group) Pool() string { return cmp.Or(g.Origin.Region, g.Region) }

// In reports whether g is in a region, or has taken over for it.
func (g Group) In(region string) bool { return g.Region == region || g.Pool() == region }

// Lifted reports whether g has lost its residency policy; see Closure.Empty.
func (g Group) Lifted() bool { return g.Origin.Region != "" && !g.Origin.Equal(g.Class) }

func (g Group) pool() pool {
	if g.Origin.Region != "" {
		return pool{g.Origin.Region, g.Origin.key()}
	}
	return pool{g.Region, g.key()}
}

func (g Group) movedTo(region string) Group {
	if g.Origin.Region == "" {
		g.Origin = Origin{g.Region, g.Class}
	}
	g.Region = region
	return g
}

// poolIn returns region or, if its groups of a class all came from closed regions, the first of those.
func (s *State) poolIn(region string, class Class) string {
	if len(s.closures) == 0 || len(s.pools[pool{region, class.key()}].groups) > 0 {
		return region
	}
	for _, g := range s.Groups() {
		if g.Region == region && g.Equal(class) && !g.Lifted() {
			return g.Pool()
		}
	}
	return region
}

// Closure returns the record of a closed region.
func (s *State) Closure(region string) (Closure, bool) {
	c, closed := s.closures[region]
	return c, closed
}

// Closures returns the records of all closed regions, sorted by name.
func (s *State) Closures() []Closure { return sortedValues(s.closures) }

// Successor returns the open region that has taken over for a closed one, and any other region itself.
func (s *State) Successor(region string) string {
	if c, closed := s.closures[region]; closed {
		return c.Successors[0]
	}
	return region
}

func (s *State) changeRegions(c Change) *Refusal {
	switch {
	case s.level < LevelRelease06:
		return refuse(CodeBadRequest, "%s needs feature level %d", c.op(), LevelRelease06)
	case c.SetLenders.Region != "":
		return s.setLenders(c.SetLenders)
	case c.Spread:
		s.spread = true
		return nil
	case c.OpenRegion.Region != "":
		s.openRegion(c.OpenRegion)
		return nil
	}
	return s.closeRegion(c.CloseRegion)
}

func (s *State) closeRegion(c Closure) *Refusal {
	if r := s.checkClosure(c); r != nil {
		return r
	}
	record, closed := s.closures[c.Region]
	if closed {
		record.Lost = record.Lost && c.Lost
	} else {
		record = Closure{Region: c.Region, Successors: []string{c.Successors[0]}, Lost: c.Lost}
	}
	s.setClosure(c.Region, record)
	for _, earlier := range s.Closures() { // its groups move on, and stay there if this region opens again
		if earlier.Successors[0] == c.Region {
			earlier.Successors = record.Successors
			s.closures[earlier.Region] = earlier
		}
	}
	s.groups = maps.Clone(s.groups)
	for _, g := range s.Groups() {
		switch i := slices.IndexFunc(c.Successors, g.Allows); {
		case g.Region != c.Region:
		case i >= 0:
			s.groups[g.ID] = g.movedTo(c.Successors[i])
		case slices.Contains(c.Empty, g.ID):
			g = g.movedTo(c.Successors[0])
			g.Class = Class{Survive: g.Survive}
			s.groups[g.ID] = g
		case !c.Lost:
			return refuse(CodeConflict, "region %q cannot be closed: the policy of group %d (%s) allows no other region", c.Region, g.ID, g.Flags()[1:])
		}
	}
	return nil
}

func (s *State) checkClosure(c Closure) *Refusal {
	if r := checkRegion(c.Region); r != nil {
		return r
	}
	if s.IsSite(c.Region) || c.Region == GlobalRegion {
		return refuse(CodeBadRequest, "%q cannot be closed: it is not an ordinary region", c.Region)
	}
	if len(c.Successors) == 0 {
		return refuse(CodeBadRequest, "region %q cannot be closed without a successor", c.Region)
	}
	for _, successor := range c.Successors {
		_, known := s.regions[successor]
		_, closed := s.closures[successor]
		isOrdinary := known && successor != GlobalRegion && !s.IsSite(successor)
		if !isOrdinary || closed || successor == c.Region {
			return refuse(CodeConflict, "invalid successor %.140q of region %q: must be another open region", successor, c.Region)
		}
	}
	return nil
}

func (s *State) openRegion(o Reopening) {
	s.setClosure(o.Region, Closure{})
	s.groups = maps.Clone(s.groups)
	for id, g := range s.groups {
		if g.Origin.Region == o.Region {
			g.Region, g.Class, g.Origin, g.Opened = o.Region, g.Origin.Class, Origin{}, o.At
			s.groups[id] = g
		}
	}
}

// setClosure stores a record, or deletes it if it is zero. An empty map becomes nil, as it is after a snapshot.
func (s *State) setClosure(region string, c Closure) {
	all := map[string]Closure{}
	maps.Copy(all, s.closures)
	if all[region] = c; c.Region == "" {
		delete(all, region)
	}
	if s.closures = all; len(all) == 0 {
		s.closures = nil
	}
}

// checkRegions validates what feature levels 6 and 7 have added.
func (s *State) checkRegions() *Refusal {
	inUse := s.spread || len(s.closures) > 0 || slices.ContainsFunc(s.Groups(), Group.needsLevel6)
	switch {
	case inUse && s.level < LevelRelease06:
		return refuse(CodeBadRequest, "global groups and closed regions need feature level %d", LevelRelease06)
	case len(s.closures) > maxClosures:
		return refuse(CodeTooMany, "too many entries: %d closed regions; the limit is %d", len(s.closures), maxClosures)
	}
	for _, c := range s.Closures() {
		if len(c.Successors) != 1 || s.IsSite(c.Region) {
			return refuse(CodeConflict, "%q is a closed region, so it needs one successor and cannot be a site", c.Region)
		}
	}
	for _, g := range s.Groups() {
		if r := s.checkLiftedClass(g); r != nil {
			return r
		}
	}
	return s.checkLenders()
}

// checkLiftedClass refuses a rule that would place rooms in a group that has lost its restriction.
func (s *State) checkLiftedClass(g Group) *Refusal {
	if !g.Lifted() {
		return nil
	}
	for _, a := range s.Apps() {
		if i := slices.IndexFunc(a.Rules, func(r Rule) bool { return r.Equal(g.Origin.Class) }); i >= 0 {
			return refuse(CodeConflict, "rule %q of app %q needs region %q, which is closed", a.Rules[i].Pattern, a.Name, g.Origin.Region)
		}
	}
	return nil
}

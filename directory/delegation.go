package directory

import (
	"maps"
	"slices"
)

const (
	// maxDelegations limits an app's delegations. Dropping the oldest costs only lookups.
	maxDelegations = 16
	// removedHomeRetention is how long the removal of a home is remembered, in milliseconds, so that
	// an older token does not bring the home back.
	removedHomeRetention = 24 * 60 * 60 * 1000
)

// Delegation records that some regions can each create the rooms that a placement assigns to them,
// without asking the others. Their groups refuse creation under older placements, and every room of
// the app that they hold for each other has a redirect. Since directory format 8.
type Delegation struct {
	App       string   `json:"app,omitzero"`
	Placement uint64   `json:"placement"`
	Regions   []string `json:"regions"`
	// Moved means that the rooms that follow their users' homes have also moved among these regions.
	Moved bool  `json:"moved,omitzero"`
	At    int64 `json:"at,omitzero"` // Unix milliseconds
}

// includes reports whether d says everything that other does.
func (d Delegation) includes(other Delegation) bool {
	return d.Placement >= other.Placement && (d.Moved || !other.Moved) &&
		!slices.ContainsFunc(other.Regions, func(region string) bool { return !slices.Contains(d.Regions, region) })
}

// Delegations returns the delegations of an app, oldest first.
func (s *State) Delegations(app string) []Delegation { return s.homes[app].Delegations }

// RegionsOf returns the sorted regions whose groups may hold an app's rooms.
func (s *State) RegionsOf(app string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.regions)), func(code string) bool {
		return len(s.regions[code].groups) == 0 || !s.MayHome(code, app)
	})
}

// PlacementOf returns the last placement version that may have changed the group of an app's room.
func (s *State) PlacementOf(app string) uint64 {
	_, last := s.appAt(s.apps[app], s.placement)
	for _, g := range s.groups {
		if s.MayHome(g.Region, app) {
			last = max(last, g.Since)
		}
	}
	for at, versions := range s.exceptions {
		if at.app == app {
			last = max(last, versions[len(versions)-1].from)
		}
	}
	return max(last, s.homes[app].Changed)
}

// Delegated reports whether a region is ready to be cut off from the ordinary regions: it can create
// its rooms of an app, and holds the rooms of the users whose home it is.
func (s *State) Delegated(app, region string) bool {
	return s.DelegatedAmong(app, append(slices.DeleteFunc(s.RegionsOf(app), s.IsSite), region))
}

// DelegatedAmong reports whether some regions have a Delegation, with Moved, for the app's current
// placement.
func (s *State) DelegatedAmong(app string, regions []string) bool {
	want := Delegation{Placement: s.PlacementOf(app), Regions: regions, Moved: true}
	return want.Placement == 0 || slices.ContainsFunc(s.Delegations(app), func(d Delegation) bool { return d.includes(want) })
}

// withoutDelegated removes the places that the first need not ask. The first has been the room's
// place since the given placement version.
func (s *State) withoutDelegated(app string, places []uint32, since uint64) []uint32 {
	home := places[0]
	for _, d := range s.Delegations(app) {
		if d.Placement >= since && slices.Contains(d.Regions, s.groups[home].Pool()) {
			places = slices.DeleteFunc(places, func(g uint32) bool { return g != home && slices.Contains(d.Regions, s.groups[g].Pool()) })
		}
	}
	return places
}

// loseRedirects records that a site's groups will restart from a copy that may lag, or from none.
// Their rooms are searched in all groups until a new delegation has written the redirects again.
func (s *State) loseRedirects(site Site) {
	if len(s.SiteGroups(site.Name)) == 0 {
		return
	}
	s.placement++
	for _, app := range site.Apps {
		homes, lost := s.homes[app], map[string]uint64{}
		maps.Copy(lost, homes.Lost)
		lost[site.Name] = s.placement
		homes.Lost, homes.Changed = lost, s.placement
		s.setAppHomes(app, homes)
	}
}

func (s *State) delegate(c Delegation) *Refusal {
	if r := s.checkUserHome(c.App, ""); r != nil {
		return r
	}
	all := Delegation{Placement: s.placement, Regions: s.RegionsOf(c.App), Moved: true}
	d := Delegation{Placement: c.Placement, Regions: slices.Compact(slices.Sorted(slices.Values(c.Regions))), Moved: c.Moved}
	if len(d.Regions) == 0 || !all.includes(d) {
		return refuse(CodeBadRequest, "invalid delegation of placement %d to %q: app %q has placement %d and the regions %q", d.Placement, d.Regions, c.App, s.placement, all.Regions)
	}
	homes := s.homes[c.App]
	if slices.ContainsFunc(homes.Delegations, func(old Delegation) bool { return old.includes(d) }) {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(homes.Delegations), func(old Delegation) bool {
		old.Moved = false
		return d.includes(old)
	})
	homes.Delegations = append(kept[max(0, len(kept)+1-maxDelegations):], d)
	if all.Placement = s.PlacementOf(c.App); d.includes(all) { // the app's placement history is obsolete
		s.earlier, homes.Users = maps.Clone(s.earlier), maps.Clone(homes.Users)
		delete(s.earlier, c.App)
		homes.Lost = nil
		for user, record := range homes.Users {
			record.Former = nil
			if homes.Users[user] = record; record.Region == "" && record.At < c.At-removedHomeRetention {
				delete(homes.Users, user)
			}
		}
	}
	s.setAppHomes(c.App, homes)
	return nil
}

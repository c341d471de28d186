package directory

import (
	"slices"
	"testing"
)

// atLevel6 has the groups 1 to 3 in fra, iad and sin. The rooms of "any" may move to any region.
func atLevel6(t *testing.T) *State {
	i := Init{Apps: []App{
		{Name: "any", Homes: []string{"fra"}, Settings: Settings{Locality: true, AnyRegion: true}},
		{Name: "homed", Homes: []string{"fra"}, Settings: Settings{Locality: true}},
	}}
	for n, region := range []string{"fra", "iad", "sin"} {
		i.Nodes = append(i.Nodes, Node{ID: region + "-1", Region: region, Addr: "127.0.0.1:1"})
		i.Groups = append(i.Groups, Group{ID: uint32(n + 1), Region: region, Voters: []string{region + "-1"}})
	}
	s := mustApply(t, New(rank), Change{Init: i})
	for _, c := range []Change{addGlobalGroup, closing("fra", "iad"), {Spread: true}} {
		wantRefusal(t, s, c, CodeBadRequest)
	}
	return mustApply(t, s, Change{RaiseLevel: LevelRaise{To: LevelRelease06, Version: s.Version()}})
}

var addGlobalGroup = Change{AddGroups: []Group{{ID: 4, Region: GlobalRegion, Voters: []string{"fra-1", "iad-1", "sin-1"}}}}

func closing(region string, successors ...string) Change {
	return Change{CloseRegion: Closure{Region: region, Successors: successors}}
}

func wantPlaces(t *testing.T, s *State, app, room string, want ...uint32) {
	t.Helper()
	if got, err := s.Places(app, room); !slices.Equal(got, want) {
		t.Errorf("room %s of %s is searched in %v, %v; want %v", room, app, got, err, want)
	}
}

func TestGlobalGroupsCreateRooms(t *testing.T) {
	s := mustApply(t, atLevel6(t), Change{PutRule: AppRule{App: "any", Rule: Rule{Pattern: "eu/*", Homes: []string{"fra"}}}}, addGlobalGroup)
	wantPlaces(t, s, "any", "lobby", 4, 1)
	wantPlaces(t, s, "any", "eu/lobby", 1)
	wantPlaces(t, s, "any", "~sin/lobby", 3)
	wantPlaces(t, s, "homed", "lobby", 1)
	wantPlaces(t, s, "homed", "~"+GlobalRegion+"/lobby")
	wantRefusal(t, s, Change{PutRule: AppRule{App: "homed", Rule: Rule{Pattern: "*", Homes: []string{GlobalRegion}}}}, CodeNotFound)

	settled := mustApply(t, s, Change{Settle: s.Placement()})
	wantPlaces(t, settled, "any", "lobby", 4)
	if s.GlobalSettled() || !settled.GlobalSettled() {
		t.Errorf("GlobalSettled is %v before settling and %v after it", s.GlobalSettled(), settled.GlobalSettled())
	}

	anyRegion := Settings{AnyRegion: true}
	s = mustApply(t, settled, Change{SetApp: AppSettings{App: "any", Was: anyRegion}}, Change{SetApp: AppSettings{App: "homed", Settings: anyRegion}})
	wantPlaces(t, s, "any", "lobby", 1, 4)
	wantPlaces(t, s, "homed", "lobby", 4, 1)
}

func wantGroupIn(t *testing.T, s *State, group uint32, region string) {
	t.Helper()
	if g, _ := s.Group(group); g.Region != region {
		t.Errorf("group %d is in %s, want %s", group, g.Region, region)
	}
}

func TestClosureMovesGroupsButNoRoom(t *testing.T) {
	s := mustApply(t, atLevel6(t), closing("fra", "iad"))
	wantRefusal(t, s, closing("iad", "fra"), CodeConflict)
	wantRefusal(t, s, closing("iad", "nowhere"), CodeConflict)
	s = mustApply(t, s, closing("iad", "sin"))
	wantGroupIn(t, s, 1, "sin")
	wantPlaces(t, s, "homed", "lobby", 1)
	wantPlaces(t, s, "homed", "~iad/lobby", 2)

	if got := mustApply(t, s, Change{OpenRegion: Reopening{Region: "iad", At: 1}}).Successor("fra"); got != "sin" {
		t.Errorf("the successor of fra is %s, but its groups are in sin", got)
	}
	s = mustApply(t, s, Change{OpenRegion: Reopening{Region: "fra", At: 1}})
	wantGroupIn(t, s, 1, "fra")
	wantGroupIn(t, s, 2, "sin")
}

func TestClosureKeepsResidency(t *testing.T) {
	onlyFra := Class{Allow: []string{"fra"}}
	rule := Change{PutRule: AppRule{App: "any", Rule: Rule{Pattern: "eu/*", Homes: []string{"fra"}, Class: onlyFra}}}
	s := mustApply(t, atLevel6(t), Change{AddGroups: []Group{
		{ID: 4, Region: "fra", Voters: []string{"fra-1"}, Class: onlyFra},
		{ID: 5, Region: "fra", Voters: []string{"fra-1"}, Class: Class{Forbid: []string{"iad"}}},
	}})
	closure := closing("fra", "iad", "sin")
	wantRefusal(t, s, closure, CodeConflict)

	closure.CloseRegion.Empty = []uint32{4}
	wantRefusal(t, mustApply(t, s, rule), closure, CodeConflict)
	s = mustApply(t, s, closure)
	wantGroupIn(t, s, 4, "iad")
	wantGroupIn(t, s, 5, "sin")
	wantRefusal(t, s, rule, CodeConflict)
}

func TestChoiceLastsWhileItsNodeVotes(t *testing.T) {
	choose := func(group uint32, node string) Change {
		return Change{ChooseNode: GroupChoice{ID: group, Node: node}}
	}
	s := atLevel6(t)
	wantRefusal(t, s, choose(0, "fra-1"), CodeNotFound)
	wantRefusal(t, s, choose(1, "gru-1"), CodeNotFound)
	if level := choose(1, "iad-1").Level(); level != LevelRelease06 {
		t.Errorf("a choice needs level %d", level)
	}
	s = mustApply(t, s, choose(1, "iad-1"))
	for _, step := range []struct{ voter, chosen string }{{"fra-1", "iad-1"}, {"iad-1", "iad-1"}, {"sin-1", ""}} {
		s = mustApply(t, s, Change{PutGroup: GroupReplicas{ID: 1, Replicas: Replicas{Voters: []string{step.voter}}}})
		if g, _ := s.Group(1); g.Chosen != step.chosen {
			t.Errorf("with the voter %s, the choice is %q, want %q", step.voter, g.Chosen, step.chosen)
		}
	}
}

func TestChosenLenders(t *testing.T) {
	choose := func(region string, from ...string) Change {
		return Change{SetLenders: Lenders{Region: region, From: from, At: 1}}
	}
	s := atLevel6(t)
	wantRefusal(t, s, choose("fra", "iad"), CodeBadRequest)
	s = mustApply(t, s, Change{RaiseLevel: LevelRaise{To: choose("fra").Level(), Version: s.Version()}})
	wantRefusal(t, s, choose("fra", "gru"), CodeNotFound)
	wantRefusal(t, s, choose("gru", "fra"), CodeNotFound)
	wantRefusal(t, s, choose("fra", "fra"), CodeBadRequest)
	wantRefusal(t, s, choose("fra", "sin", "iad"), CodeBadRequest)

	change, err := Decode(Encode(choose("fra", "iad", "sin")))
	if err != nil {
		t.Fatal(err)
	}
	snapshot, _ := mustApply(t, s, change, choose("sin")).Snapshot()
	if s, err = Restore(snapshot, rank); err != nil {
		t.Fatal(err)
	}
	if l, _ := s.Lenders("fra"); !slices.Equal(l.From, []string{"iad", "sin"}) {
		t.Errorf("fra has the lenders %v", l.From)
	}
	s = mustApply(t, s, Change{SetLenders: Lenders{Region: "fra"}})
	for region, want := range map[string]bool{"fra": false, "sin": true} {
		if _, chosen := s.Lenders(region); chosen != want {
			t.Errorf("%s has a choice: %t", region, chosen)
		}
	}
}

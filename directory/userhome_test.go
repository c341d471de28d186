package directory_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
)

func setHome(user, region string, at int64) directory.Change {
	return directory.Change{SetHomes: directory.UserHomes{App: "works", Homes: []directory.UserHome{directory.NewUserHome(user, region, at)}}}
}

func delegation(s *directory.State, regions ...string) directory.Change {
	return directory.Change{Delegate: directory.Delegation{App: "works", Placement: s.PlacementOf("works"), Regions: regions, Moved: true}}
}

// expectPlaces checks the regions to search for each room, in the cloud and at the site plant.
func expectPlaces(t *testing.T, s *directory.State, want map[string]string) {
	t.Helper()
	for _, view := range []*directory.State{s, plantView(t, s)} {
		for room, regions := range want {
			places, err := view.Places("works", room)
			var got []string
			for _, id := range places {
				g, _ := view.Group(id)
				got = append(got, g.Region)
			}
			if strings.Join(got, " ") != regions {
				t.Errorf("%s is searched in %v (%v), want %s", room, got, err, regions)
			}
		}
	}
}

func TestHomesAndDelegation(t *testing.T) {
	s := withChanges(t, threeSites(t), setHome("pia", "plant", 10), setHome("ola", "plant", 10), setHome("dan", "depot", 10))
	expectPlaces(t, s, map[string]string{
		"inbox/pia": "plant fra", "dm/3/ola/pia": "plant fra", "dm/3/kai/pia": "plant fra", "dm/3/dan/pia": "fra depot plant",
		"plant/x": "plant fra", "inbox/kai": "fra", "office": "fra", "dm/9/pia": "fra", "dm/10/starling/f/starling/f/dm/3/ola/pia": "plant fra",
	})
	late := delegation(s, "fra", "plant") // depot is offline
	s = withChanges(t, s, setHome("ida", "plant", 10), late)
	expectPlaces(t, s, map[string]string{
		"inbox/pia": "plant", "dm/3/ola/pia": "plant", "plant/x": "plant", "inbox/ida": "plant fra", "dm/3/dan/pia": "fra depot", "depot/x": "depot fra",
	})
	s = withChanges(t, s, setHome("dan", "plant", 11), setHome("pia", "", 11), setHome("ola", "fra", 9))
	expectPlaces(t, s, map[string]string{"inbox/dan": "plant fra depot", "inbox/pia": "fra plant", "inbox/ola": "plant", "plant/x": "plant"})
	if s.Delegated("works", "plant") {
		t.Error("the site counts as ready before its new users are delegated")
	}
	s = withChanges(t, s, delegation(s, "fra", "plant"))
	expectPlaces(t, s, map[string]string{"inbox/dan": "plant depot", "inbox/pia": "fra"})
	if !s.Delegated("works", "plant") || s.Delegated("works", "depot") {
		t.Errorf("wrong readiness after the delegations %v", s.Delegations("works"))
	}
	// Complete delegations discard the history, so its limit does not bound the number of sites.
	for i := range 12 {
		s = withChanges(t, s, directory.Change{PutRule: directory.AppRule{App: "works", Rule: directory.Rule{Pattern: fmt.Sprint("hall", i), Homes: []string{"plant"}}}})
		expectPlaces(t, s, map[string]string{fmt.Sprint("hall", i): "plant fra", "plant/x": "plant", "inbox/ola": "plant"})
		s = withChanges(t, s, delegation(s, "fra", "plant", "depot"))
	}
	if len(s.Delegations("works")) != 1 {
		t.Errorf("obsolete delegations remain: %v", s.Delegations("works"))
	}
}

func TestHomesEndWithUserAndApp(t *testing.T) {
	erasure := directory.Expel("works", "pia", 20, 99)
	s := withChanges(t, threeSites(t), setHome("pia", "plant", 10), directory.Change{Expel: erasure})
	if s.UserHome("works", "pia").Region != "plant" {
		t.Error("disconnecting a user removed the home")
	}
	erasure.Erasure = true
	s = withChanges(t, s, directory.Change{Expel: erasure}, setHome("pia", "plant", 15))
	if len(s.UserHomes("works")) > 0 || s.FollowsHome("works", "inbox/pia") {
		t.Errorf("after an erasure and an older token, the homes are %v", s.UserHomes("works"))
	}
	if s = withChanges(t, s, directory.Change{EndApp: directory.Deletion{App: "works", Number: 8}}); s.HasUserHomes("works") {
		t.Error("a deleted app has homes")
	}
}

func TestInvalidHomesAreRefused(t *testing.T) {
	s, many, early := threeSites(t), setHome("pia", "plant", 1), directory.Delegation{App: "works", Placement: 999, Regions: []string{"fra"}}
	many.SetHomes.Homes = slices.Repeat(many.SetHomes.Homes, directory.MaxHomesPerChange+1)
	for _, c := range []directory.Change{setHome("pia", "moon", 1), setHome("pia", "hidden-site", 1), many, delegation(s, "hidden-site"), {Delegate: early}} {
		decoded, err := directory.Decode(directory.Encode(c))
		if _, refusal := s.Apply(decoded); err != nil || refusal == nil || c.Level() != directory.LevelLifecycle {
			t.Errorf("%.200s at level %d: %v, %v", directory.Encode(c), c.Level(), err, refusal)
		}
	}
}

func TestLockOutVoidsDelegation(t *testing.T) {
	s := threeSites(t)
	s = withChanges(t, s, delegation(s, "fra", "plant", "depot"))
	expectPlaces(t, s, map[string]string{"depot/x": "depot"})
	late := delegation(s, "fra", "plant", "depot")
	s = withChanges(t, s, directory.Change{RemoveSite: directory.SiteRemoval{Name: "depot", Successor: "fra", At: 5}}, late)
	expectPlaces(t, s, map[string]string{"depot/x": "depot fra plant plant", "plant/x": "plant", "office": "fra"})
	if s.Delegated("works", "depot") {
		t.Error("no round is due to write the redirects again")
	}
	s = withChanges(t, s, delegation(s, "fra", "plant", "depot"))
	expectPlaces(t, s, map[string]string{"depot/x": "depot"})
}

func TestOutgrowingHomes(t *testing.T) {
	outgrow := directory.Change{SetHomes: directory.UserHomes{App: "works", InInboxes: true}}
	s := threeSites(t)
	if _, err := s.Apply(outgrow); err == nil || s.OutgrowsHomes("works", directory.MaxUserHomes+1) || outgrow.Level() != directory.LevelDerivedLists {
		t.Errorf("an app can outgrow the directory at level %d", s.Level())
	}
	s = withChanges(t, s, directory.Change{RaiseLevel: directory.LevelRaise{To: directory.LevelDerivedLists, Version: s.Version()}}, setHome("pia", "plant", 10))
	if s.OutgrowsHomes("works", directory.MaxUserHomes-1) || !s.OutgrowsHomes("works", directory.MaxUserHomes) || s.MayFollowHome("works", "inbox/kai") {
		t.Error("the app outgrows the directory too early or too late")
	}
	s = withChanges(t, s, outgrow, outgrow)
	for _, view := range []*directory.State{s, plantView(t, s)} {
		if !view.MayFollowHome("works", "inbox/kai") || view.FollowsHome("works", "inbox/kai") || view.MayFollowHome("works", "office") {
			t.Error("the wrong rooms may follow a home")
		}
	}
	expectPlaces(t, s, map[string]string{"inbox/pia": "plant fra", "inbox/kai": "fra"})
}

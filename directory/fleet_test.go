package directory_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
)

// Sites join without any settling in between, and rooms from before a site are still found.
func TestSitesJoinWithoutSettling(t *testing.T) {
	s := threeSites(t)
	s = withChanges(t, s, directory.Change{RaiseLevel: directory.LevelRaise{To: directory.LevelDerivedLists, Version: s.Version()}})
	const sites = 20
	for i := range sites {
		name := fmt.Sprint("shop", i)
		s = withChanges(t, s, directory.Change{PutSite: directory.Site{Name: name, Apps: []string{"works"}, Groups: 1}},
			directory.Change{PutToken: directory.Token{ID: name, Region: name, Hash: hiddenSecret, Made: 1, Expires: 9}},
			directory.Change{Join: directory.Join{Token: name, At: 2, Node: directory.Node{ID: name + "-1", Region: name, Addr: "b:1", Key: "a2V5"}}})
		if i == sites/2 {
			s = withChanges(t, s, directory.Change{PutRule: directory.AppRule{App: "works", Rule: directory.Rule{Pattern: "shop*", Homes: []string{"depot"}}}})
		}
	}
	if other, _ := plantView(t, s).Node("shop0-1"); other.Addr == "b:1" {
		t.Error("a site gets the address of another")
	}
	settled := withChanges(t, s, directory.Change{Settle: s.Placement()})
	for i := range sites {
		name := fmt.Sprint("shop", i)
		want := []uint32{s.SiteGroups(name)[0].ID, 1}
		if i > sites/2 {
			want = slices.Insert(want, 1, s.SiteGroups("depot")[0].ID)
		}
		if got, err := s.Places("works", name+"/till"); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
		}
		if got, err := settled.Places("works", name+"/till"); !slices.Equal(got, want[:1]) {
			t.Errorf("%s, settled: got %v, %v", name, got, err)
		}
	}
}

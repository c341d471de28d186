package placement

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

func TestReplacementAdjustsWantedVoters(t *testing.T) {
	for _, c := range []struct {
		name, now, want, adjusted string
		pending                   bool
	}{
		{"not started", "a b c", "a b c", "a d c", true},
		{"geo would remove another voter", "a b c d", "a b d", "a c d", true},
		{"geo removes the old voter", "a b c d", "a c d", "a c d", true},
		{"all voters are wanted", "a b d", "a b d", "a b d", true},
		{"finished", "a c d", "a c d", "a c d", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s replacements
			s.put(1, replacement{from: "b", to: "d"})
			want := geo.Placement{Voters: strings.Fields(c.want)}
			got, replacing := s.apply(1, geo.Config{Voters: strings.Fields(c.now)}, want)
			if !slices.Equal(got.Voters, strings.Fields(c.adjusted)) {
				t.Errorf("voters = %v, want %s", got.Voters, c.adjusted)
			}
			if !slices.Equal(want.Voters, strings.Fields(c.want)) {
				t.Errorf("apply changed its argument to %v", want.Voters)
			}
			if _, kept := s.get(1); kept != c.pending || slices.Equal(replacing, []string{"b", "d"}) != c.pending {
				t.Errorf("kept = %v, replacing = %v; want pending = %v", kept, replacing, c.pending)
			}
		})
	}
}

func TestPreferredLeaderMustBeALiveVoterInTheLeadersRegion(t *testing.T) {
	node := func(id string, alive bool) geo.NodeState {
		n := geo.NodeState{Site: geo.Site{Node: id, Region: id[:3]}, State: geo.Alive}
		if !alive {
			n.State = geo.Failed
		}
		return n
	}
	nodes := []geo.NodeState{node("fra-1", true), node("fra-2", true), node("fra-3", false), node("fra-4", true), node("iad-1", true)}
	voters := []string{"fra-1", "iad-1", "fra-2", "fra-3"}
	for leader, want := range map[string][]string{
		"fra-2": {"fra-2", "fra-1", "iad-1", "fra-3"},
		"fra-3": voters, // failed
		"fra-4": voters, // not a voter
		"iad-1": voters, // in another region
	} {
		if got := preferLeader(leader, nodes, voters); !slices.Equal(got, want) {
			t.Errorf("preferLeader(%s) = %v, want %v", leader, got, want)
		}
	}
}

func TestEqualPoliciesHaveOneClass(t *testing.T) {
	known := func(region string) bool { return region == "fra" || region == "iad" }
	got, err := canonicalClass(directory.Class{Survive: "region", Allow: []string{"iad", "fra", "iad"}}, "region", known)
	if want := (directory.Class{Allow: []string{"fra", "iad"}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("canonicalClass = %#v, %v, want %#v", got, err, want)
	}
	for _, bad := range []directory.Class{{Survive: "planet"}, {Allow: []string{"mars"}}, {Forbid: []string{"fra", ""}}} {
		if _, err := canonicalClass(bad, "region", known); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("canonicalClass(%+v) = %v, want %s", bad, err, wire.CodeBadRequest)
		}
	}
}

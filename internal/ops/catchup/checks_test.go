package catchup

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestWhyBehind(t *testing.T) {
	list := strings.Fields
	for _, c := range []struct {
		name string
		plan admin.GroupPlan
		want string
	}{
		{"current voter", admin.GroupPlan{Voters: list("a b new"), Behind: list("b")}, ""},
		{"lagging voter", admin.GroupPlan{Voters: list("a b new"), Behind: list("new")}, "behind the leader"},
		{"lagging learner", admin.GroupPlan{Voters: list("a b c"), WantVoters: list("a b c"), Behind: list("new")}, ""},
		{"future voter", admin.GroupPlan{Voters: list("a b"), WantVoters: list("a b new")}, "not a voter yet"},
		{"paused", admin.GroupPlan{Voters: list("a b"), WantVoters: list("a b new"), Paused: true}, "paused"},
		{"four voters", admin.GroupPlan{Voters: list("a b old new")}, "old, which had"},
		{"another node takes over", admin.GroupPlan{Voters: list("a b old"), WantVoters: list("a b c")}, "old, which had"},
	} {
		if got := whyBehind(c.plan, "new", list("old")); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

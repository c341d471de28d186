package meshcmd

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestGroupsComplete(t *testing.T) {
	groups := []admin.GroupInfo{
		{ID: 0, Region: "fra"},
		{ID: 7, Region: "iad", Leader: "a", Missing: []string{"c"}, Replicas: []admin.ReplicaInfo{{Node: "a", Voter: true}, {Node: "b", Voter: true}, {Node: "d"}}},
	}
	var members []admin.MemberInfo
	for _, id := range strings.Fields("a b c d e") {
		members = append(members, admin.MemberInfo{ID: id, State: "alive"})
	}
	members = append(members, admin.MemberInfo{ID: "f", State: "failed"})
	for _, tt := range []struct {
		args  string
		nodes []nodesFor
		want  string
	}{
		{"", nil, "0\tregion fra, leader none|7\tregion iad, leader a"},
		{"7", []nodesFor{leaderCandidates}, "b"},
		{"7", []nodesFor{votersOf, voterCandidates}, "a|b|c"},
		{"7 b", []nodesFor{votersOf, voterCandidates}, "d|e"},
		{"7 e", []nodesFor{votersOf, voterCandidates}, "d"},
		{"8", []nodesFor{leaderCandidates}, ""},
	} {
		if got := strings.Join(groupCompletions(groups, members, strings.Fields(tt.args), tt.nodes), "|"); got != tt.want {
			t.Errorf("after %q: %q, want %q", tt.args, got, tt.want)
		}
	}
}

package revokecheck

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestNeedsVote(t *testing.T) {
	// Voters are in upper case, and the nodes after the slash do not answer.
	for replicas, want := range map[string]bool{
		"A/": true, "AB/": true, "ABC/": false, "AB/C": true, "ABd/C": true, "ABC/d": false, "ABC/D": true,
		"BC/A": false, "A/BC": false, "B/": false, "ABCD/E": false,
	} {
		up, down, _ := strings.Cut(replicas, "/")
		g := admin.GroupInfo{ID: 1, Missing: strings.Split(down, "")}
		for _, r := range up {
			g.Replicas = append(g.Replicas, admin.ReplicaInfo{Node: string(r), Voter: r < 'a'})
		}
		if got := needsVote(g, "A", map[string][]uint32{"A": {1}, "B": {1}, "C": {1}, "D": {1}, "E": {1}, "d": {2}}); got != want {
			t.Errorf("%s: %v", replicas, got)
		}
	}
}

func TestNeedsRelay(t *testing.T) {
	// The voters that answer, and the links that A relays.
	for cluster, want := range map[string]bool{
		"ABC": false, "ABC BC": true, "ABC CB": true, "ABC BD": false, "BCD BC": false, "BCD BC BD": false,
		"BCD BC BD CD": true, "BC BC": true, "AB BC": false,
	} {
		words := strings.Fields(cluster)
		g := admin.GroupInfo{ID: 1}
		for _, r := range words[0] {
			g.Replicas = append(g.Replicas, admin.ReplicaInfo{Node: string(r), Voter: true})
		}
		var relayed []admin.LinkInfo
		for _, ends := range words[1:] {
			relayed = append(relayed, admin.LinkInfo{From: ends[:1], To: ends[1:]})
		}
		if got := needsRelay(g, "A", nil, relayed); got != want {
			t.Errorf("%s: %v", cluster, got)
		}
	}
}

func TestRevokeLosses(t *testing.T) {
	files := admin.FileStatusInfo{OnlyOn: map[string]int{"a": 2}, SoleReplicaOf: map[string][]uint32{"b": {7}}, Unreachable: 1, Offline: []string{"c"}}
	for node, want := range map[string]string{
		"a": "it has the only reachable copy of 2 files",
		"b": "it has the only replica of 1 group (7)",
		"c": "it is offline and may have the only copy of 1 file",
		"d": "",
	} {
		if got := strings.Join(revokeLosses(node, nil, nil, files), "; "); got != want {
			t.Errorf("%s: %q, want %q", node, got, want)
		}
	}
}

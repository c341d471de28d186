package site

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

func TestFirstVoter(t *testing.T) {
	state, err := new(directory.State).Apply(directory.Change{Init: directory.Init{
		Nodes:  []directory.Node{{ID: "fra-1", Region: "fra", Addr: "a:1"}, {ID: "iad-1", Region: "iad", Addr: "b:1"}},
		Groups: []directory.Group{{ID: 1, Region: "fra", Voters: []string{"fra-1"}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	type responses = map[string][]admin.Survivor
	for name, tt := range map[string]struct {
		voter    string // in the directory
		replicas responses
		want     string
	}{
		"no replica":     {"box", responses{"fra-1": nil, "iad-1": nil}, "iad-1"},
		"an empty one":   {"box", responses{"fra-1": nil, "iad-1": {{Last: 1}}}, "iad-1"},
		"no response":    {"box", responses{"iad-1": nil}, "node fra-1 may have one"},
		"a log":          {"box", responses{"fra-1": {{Last: 2}}, "iad-1": nil}, "node fra-1 may have one"},
		"installing":     {"box", responses{"fra-1": {{Installing: true}}, "iad-1": nil}, "node fra-1 is still installing"},
		"just installed": {"box", responses{"fra-1": {{Applied: 900}}, "iad-1": nil}, "node fra-1 may have one"},
		"a later epoch":  {"box", responses{"fra-1": nil, "iad-1": {{Epoch: 7}}}, "fra-1"},
		"only epochs":    {"box", responses{"fra-1": {{Epoch: 7}}, "iad-1": {{Epoch: 7}}}, "no node can restart"},
		"repeated":       {"fra-1", responses{"fra-1": {{Last: 1}}, "iad-1": nil}, "fra-1"},
	} {
		got, err := firstVoter(state, directory.Group{ID: 2, Voters: []string{tt.voter}}, "iad", tt.replicas)
		refused := strings.Contains(tt.want, " ")
		if refused && (err == nil || !strings.Contains(err.Error(), tt.want)) || !refused && got != tt.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, tt.want)
		}
	}
}

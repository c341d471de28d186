package site

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/consensus"
)

func TestStillCopying(t *testing.T) {
	status := func(leader string, match uint64) consensus.Status {
		return consensus.Status{Leader: leader, ConfigIndex: 7, Replicas: []consensus.Replica{{Node: "box", Match: 9}, {Node: "fra-1", Match: match}}}
	}
	for name, tt := range map[string]struct {
		self   string
		status consensus.Status
		want   []string
	}{
		"no replica":                    {"fra-1", consensus.Status{}, []string{"fra-1"}},
		"a log without its addition":    {"fra-1", consensus.Status{Replicas: []consensus.Replica{{Node: "box"}}}, []string{"fra-1"}},
		"a copy":                        {"fra-1", status("box", 7), nil},
		"the leader of an empty copy":   {"box", status("box", 6), []string{"fra-1"}},
		"the leader of a lagging copy":  {"box", status("box", 7), nil},
		"a follower, which cannot tell": {"box", status("other", 0), nil},
	} {
		if got := stillCopying(tt.status, tt.self, tt.self == "box"); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

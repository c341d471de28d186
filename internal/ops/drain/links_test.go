package drain

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/mesh"
)

func TestGroupsThatNeedLinks(t *testing.T) {
	// Nodes are letters, and x is the one that stops. Outbound-only nodes are in upper case, n forwards
	// nothing, and s does not answer.
	for _, c := range []struct {
		name, voters, direct string
		needed               bool
	}{
		{"full mesh", "abx", "ab ax bx", false},
		{"only relay", "abx", "ax bx", true},
		{"second relay", "abx", "ax bx ar br rx", false},
		{"neighbor of one voter", "abx", "ax bx ar rx", true},
		{"neighbor that forwards nothing", "abx", "ax bx an bn nx", true},
		{"outbound-only neighbor", "abx", "ax bx aR bR Rx", true},
		{"a detour has one relay", "abx", "ax bx ap pq qb", true},
		{"a parent each", "ABx", "Ax Bx Ap pq qB", false},
		{"only parent", "ABx", "Ax Bx", true},
		{"relay without a vote", "abc", "ax bx", true},
		{"two voters suffice", "abc", "ax bx cx ac", false},
		{"no quorum with it either", "abc", "ax", false},
		{"one voter reaches two of five", "abcdx", "ax bx cx dx an bn ab bc", false},
		{"two pairs of five", "abcdx", "ax bx cx dx ab cd", true},
		{"silent voter", "asx", "as ax sx", true},
		{"silent relay", "abx", "ax bx as bs sx", true},
		{"silent bystander", "abx", "ab ax bx as bs sx", false},
	} {
		g := linkGraph{nodes: map[string]mesh.Member{}, neighbors: map[string][]string{}}
		for link := range strings.FieldsSeq(c.direct) {
			for from, to := range map[string]string{link[:1]: link[1:], link[1:]: link[:1]} {
				g.nodes[from] = mesh.Member{Outbound: from < "a", NoForwarding: from == "n"}
				g.neighbors[from] = append(g.neighbors[from], to)
			}
		}
		delete(g.neighbors, "s")
		groups := g.groupsThatNeed("x", map[uint32][]string{1: strings.Split(c.voters, "")})
		if len(groups) > 0 != c.needed {
			t.Errorf("%s: groups %v need the node", c.name, groups)
		}
	}
}

func TestLinkIsDirectOnlyIfBothEndsAgree(t *testing.T) {
	g := linkGraph{neighbors: map[string][]string{"a": {"b"}, "b": nil}}
	if g.isDirect("a", "b") || g.isDirect("b", "a") {
		t.Error("a link that one end has lost counts as direct")
	}
}

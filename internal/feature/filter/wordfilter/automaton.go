package wordfilter

import (
	"cmp"
	"slices"
	"unicode/utf8"
)

// automaton finds many patterns in one pass (Aho-Corasick). It compares only
// characters; counts, accents and boundaries are checked where a pattern ends.
type automaton struct {
	nodes []node
	edges map[edge]int32
	// ascii repeats the root's edges for ASCII, which most steps take.
	ascii    [utf8.RuneSelf]int32
	patterns [][]pattern
}

type edge struct {
	from int32
	char rune
}

type node struct {
	fail     int32 // the node of the longest proper suffix
	output   int32 // the nearest node with patterns among the suffixes; 0 = none
	patterns int32 // 1 + the index in automaton.patterns; 0 = none
	depth    int32
}

func (a *automaton) add(p pattern) {
	if a.nodes == nil {
		a.nodes, a.edges = []node{{}}, map[edge]int32{}
	}
	at := int32(0)
	for _, l := range p.letters {
		next, ok := a.edges[edge{at, l.char}]
		if !ok {
			next = int32(len(a.nodes))
			a.nodes = append(a.nodes, node{depth: a.nodes[at].depth + 1})
			a.edges[edge{at, l.char}] = next
		}
		at = next
	}
	n := &a.nodes[at]
	if n.patterns == 0 {
		a.patterns = append(a.patterns, nil)
		n.patterns = int32(len(a.patterns))
	}
	if list := &a.patterns[n.patterns-1]; !slices.ContainsFunc(*list, p.equal) {
		*list = append(*list, p)
	}
}

// link computes the suffix links. Call it after the last add.
func (a *automaton) link() {
	edges := make([]edge, 0, len(a.edges))
	for e := range a.edges {
		edges = append(edges, e)
	}
	slices.SortFunc(edges, func(x, y edge) int { return cmp.Compare(a.nodes[x.from].depth, a.nodes[y.from].depth) })
	for _, e := range edges {
		to := a.edges[e]
		if e.from == 0 {
			if e.char < utf8.RuneSelf {
				a.ascii[e.char] = to
			}
			continue
		}
		n := &a.nodes[to]
		n.fail = a.step(a.nodes[e.from].fail, e.char)
		if n.output = n.fail; a.nodes[n.fail].patterns == 0 {
			n.output = a.nodes[n.fail].output
		}
	}
}

func (a *automaton) step(at int32, r rune) int32 {
	for ; at != 0; at = a.nodes[at].fail {
		if next, ok := a.edges[edge{at, r}]; ok {
			return next
		}
	}
	if r < utf8.RuneSelf {
		return a.ascii[r]
	}
	return a.edges[edge{0, r}]
}

// find appends the longest match that ends at each unit.
func (a *automaton) find(found []span, text []unit) []span {
	if a.nodes == nil {
		return found
	}
	at := int32(0)
	for i := range text {
		at = a.step(at, text[i].char)
		for n := at; n != 0; n = a.nodes[n].output {
			if a.nodes[n].patterns == 0 {
				continue
			}
			if s, ok := a.match(&a.nodes[n], text, i+1); ok {
				found = append(found, s)
				break
			}
		}
	}
	return found
}

// match checks the patterns of a node against the units before end.
func (a *automaton) match(n *node, text []unit, end int) (span, bool) {
	units := text[end-int(n.depth) : end]
	for _, p := range a.patterns[n.patterns-1] {
		if p.matches(units) {
			s := p.cover(units)
			if s.to == text[end-1].to { // do not leave the signs of a masked letter behind
				s.to = text[clusterEnd(text, end-1)-1].to
			}
			return s, true
		}
	}
	return span{}, false
}

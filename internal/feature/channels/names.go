package channels

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/room"
)

const (
	// maxTitleBytes is how much of a title is shown and searched.
	maxTitleBytes = room.NameBytes
	// gramBytes is the length of the longest pieces by which names are indexed.
	gramBytes = 3
)

// A position is the place of a channel in a list.
type position struct{ name, room string }

func positionOf(id, title string) position {
	return position{room.Shorten(normalize(cmp.Or(title, id)), maxTitleBytes), id}
}

func (p *position) compare(other *position) int {
	return cmp.Or(strings.Compare(p.name, other.name), strings.Compare(p.room, other.room))
}

func normalize(name string) string {
	return textindex.Normalize(strings.TrimPrefix(strings.TrimSpace(name), "#"))
}

// A filter selects channels by name.
type filter struct {
	words []string
	exact *position // if set, either of its fields must be equal instead
	// digest, if set, must be that of the name instead. It has no index, because channels are rarely named.
	digest string
}

func newFilter(query string, exact bool) filter {
	if exact {
		return filter{exact: &position{normalize(query), strings.TrimPrefix(query, "#")}}
	}
	return filter{words: strings.Fields(normalize(query))}
}

func (f filter) matches(p *position) bool {
	if f.digest != "" {
		return p.digest() == f.digest
	}
	if f.exact != nil {
		return p.name == f.exact.name || p.room == f.exact.room
	}
	return !slices.ContainsFunc(f.words, func(word string) bool { return !strings.Contains(p.name, word) })
}

// nameIndex is an n-gram index of the names of channels.
type nameIndex struct {
	byRoom map[string]*position
	byGram map[string][]*position // sorted; the empty gram has all channels
}

func newNameIndex(channels []*position) *nameIndex {
	x := &nameIndex{byRoom: map[string]*position{}, byGram: map[string][]*position{}}
	slices.SortFunc(channels, (*position).compare) // so that each insertion appends
	for _, p := range channels {
		x.add(p)
	}
	return x
}

// gramsOf returns the distinct substrings of up to gramBytes, including the empty one.
func gramsOf(text string) []string {
	grams := []string{""}
	for start := range len(text) {
		for end := start + 1; end <= min(start+gramBytes, len(text)); end++ {
			grams = append(grams, text[start:end])
		}
	}
	slices.Sort(grams)
	return slices.Compact(grams)
}

// add adds a channel that the index does not have.
func (x *nameIndex) add(p *position) {
	x.byRoom[p.room] = p
	for _, gram := range gramsOf(p.name) {
		list := x.byGram[gram]
		x.byGram[strings.Clone(gram)] = slices.Insert(list, firstAfter(list, p), p) // the key must not keep a deleted name alive
	}
}

func (x *nameIndex) remove(id string) {
	p := x.byRoom[id]
	if p == nil {
		return
	}
	delete(x.byRoom, id)
	for _, gram := range gramsOf(p.name) {
		list := x.byGram[gram]
		if len(list) == 1 {
			delete(x.byGram, gram)
			continue
		}
		end := firstAfter(list, p)
		x.byGram[strings.Clone(gram)] = slices.Delete(list, end-1, end)
	}
}

func firstAfter(list []*position, p *position) int {
	if len(list) == 0 || list[len(list)-1].compare(p) <= 0 {
		return len(list)
	}
	i, found := slices.BinarySearchFunc(list, p, (*position).compare)
	if found {
		i++
	}
	return i
}

// find returns the matching channels after a position, in order.
func (x *nameIndex) find(f filter, after position) iter.Seq[*position] {
	return func(yield func(*position) bool) {
		list := x.candidates(f)
		for _, p := range list[firstAfter(list, &after):] {
			if f.matches(p) && !yield(p) {
				return
			}
		}
	}
}

// candidates returns the shortest sorted list that has all matches.
func (x *nameIndex) candidates(f filter) []*position {
	list := x.byGram[""]
	if f.exact != nil {
		list = list[firstAfter(list, &position{name: f.exact.name}):firstAfter(list, &position{f.exact.name, "\xff"})]
		if p := x.byRoom[f.exact.room]; p != nil && p.name != f.exact.name {
			list = slices.Insert(slices.Clone(list), firstAfter(list, p), p)
		}
		return list
	}
	for _, word := range f.words {
		for _, gram := range gramsOf(word) {
			if rarer := x.byGram[gram]; len(rarer) < len(list) {
				list = rarer
			}
		}
	}
	return list
}

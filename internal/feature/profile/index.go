package profile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/starling-im/starling/internal/feature/profile/mention"
)

// maxKeyLength is the length, in characters, of the longest beginning of a word that is a key.
const maxKeyLength = 8

// These keys cannot be the beginning of a word.
const (
	keyAll     = ""
	keyPlainID = " " // the users whose ID is no UUID
)

// The estimated memory of an index, besides its texts.
const entryBytes, keyBytes, postingBytes = 64, 80, 11

// entry is a user in an index. text is the result of searchText.
type entry struct{ user, text string }

// index finds the users of one app in one group by the beginnings of their words.
type index struct {
	postings map[string][]*entry // each sorted by ID
	bytes    int
}

func newIndex() *index { return &index{postings: map[string][]*entry{}} }

// appendKeys appends the keys of the word that begins a text, shortest first.
func appendKeys(keys []string, text string) []string {
	length := 0
	for i, r := range text {
		if length++; unicode.IsSpace(r) || length > maxKeyLength {
			break
		}
		keys = append(keys, text[:min(i+len(string(r)), len(text))])
	}
	return keys
}

func (e *entry) keys() []string {
	keys, before := []string{keyAll}, ' '
	if !mention.IsUUID(e.user) {
		keys = append(keys, keyPlainID)
	}
	for i, r := range e.text {
		if !continues(before, r) {
			keys = appendKeys(keys, e.text[i:])
		}
		before = r
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// seek returns the position of a user in a posting list, or else of the next user.
func seek(list []*entry, user string) (int, bool) {
	if n := len(list); n == 0 || list[n-1].user < user { // an index is built in order
		return n, false
	}
	return slices.BinarySearchFunc(list, user, func(e *entry, user string) int { return strings.Compare(e.user, user) })
}

func (x *index) put(user, name string) {
	x.remove(user)
	e := &entry{strings.Clone(user), searchText(user, name)}
	x.bytes += entryBytes + len(e.user) + len(e.text)
	for _, key := range e.keys() {
		list := x.postings[key]
		if x.bytes += postingBytes; list == nil {
			x.bytes += keyBytes
		}
		i, _ := seek(list, user)
		x.postings[strings.Clone(key)] = slices.Insert(list, i, e) // a key must not keep an erased name alive
	}
}

func (x *index) remove(user string) {
	i, ok := seek(x.postings[keyAll], user)
	if !ok {
		return
	}
	e := x.postings[keyAll][i]
	x.bytes -= entryBytes + len(e.user) + len(e.text)
	for _, key := range e.keys() {
		list := x.postings[key]
		if x.bytes -= postingBytes; len(list) == 1 {
			delete(x.postings, key)
			x.bytes -= keyBytes
			continue
		}
		i, _ := seek(list, user)
		x.postings[strings.Clone(key)] = slices.Delete(list, i, i+1)
	}
}

// find returns up to limit matching users whose IDs sort after the given one, and do not begin with
// the query except. It walks the shortest posting list of the words.
func (x *index) find(m matcher, except, after string, limit int) (users []string) {
	if m.whole && len(m.words) == 0 {
		return nil
	}
	list := x.postings[keyAll]
	for _, word := range m.words {
		keys := appendKeys(nil, word)
		if other := x.postings[keys[len(keys)-1]]; len(other) < len(list) && (!m.byID || !partOfUUID(word)) {
			list = other
		}
	}
	for i, _ := seek(list, after+"\x00"); i < len(list) && len(users) < limit; i++ {
		if m.matchesText(list[i].user, list[i].text) && (except == "" || !beginsID(list[i].user, except)) {
			users = append(users, list[i].user)
		}
	}
	return users
}

// plainIDs is like find for the IDs that begin with a prefix and are no UUIDs.
func (x *index) plainIDs(prefix, after string, limit int) (users []string) {
	list := x.postings[keyPlainID]
	for i, _ := seek(list, max(prefix, after+"\x00")); i < len(list) && len(users) < limit && strings.HasPrefix(list[i].user, prefix); i++ {
		users = append(users, list[i].user)
	}
	return users
}

package profile

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/internal/feature/profile/mention"
)

// minUUIDPart is the length from which a word is looked for inside UUIDs. Shorter ones, such as
// "Ada" and "Ed", occur in them by chance.
const minUUIDPart = 8

// matcher holds the normalized words of a query.
type matcher struct {
	words []string
	whole bool // a word of the query must also end where a word may end
	byID  bool // a word may also be a part of a UUID
}

func newMatcher(query string) matcher {
	return matcher{words: queryWords(query), byID: true}
}

// newNameMatcher returns a matcher for whole words, or for prefixes if the name ends with "*".
// A name without words matches nobody.
func newNameMatcher(name string) matcher {
	name, prefix := strings.CutSuffix(name, "*")
	m := newMatcher(name)
	m.whole, m.byID = !prefix || len(m.words) == 0, false
	return m
}

// searchText returns the text in which a user's words are looked for.
func searchText(user, name string) string {
	name = normalize(name)
	text := name
	if !mention.IsUUID(user) {
		text = normalize(user) + " " + name
	}
	if strings.Contains(text, "'") {
		text += " " + strings.ReplaceAll(text, "'", "")
	}
	for _, spelling := range joinedSpellings(name) {
		text += " " + spelling
	}
	return text
}

func partOfUUID(word string) bool {
	return len(word) >= minUUIDPart && strings.Trim(word, "0123456789abcdef-") == ""
}

// skipsUUIDs reports whether a query that begins a UUID is more likely to mean a name.
func skipsUUIDs(query string) bool {
	return query != "" && len(query) < minUUIDPart && !strings.ContainsAny(query, "0123456789")
}

// beginsID reports whether a query finds a user by the beginning of the ID.
func beginsID(user, query string) bool {
	return strings.HasPrefix(user, query) && (!skipsUUIDs(query) || !mention.IsUUID(user))
}

// matches reports whether each word of the query is found in the user's ID or name.
func (m matcher) matches(user, name string) bool { return m.matchesText(user, searchText(user, name)) }

// matchesText is matches for a result of searchText.
func (m matcher) matchesText(user, text string) bool {
	for _, word := range m.words {
		if !m.hasWord(text, word) && (!m.byID || !partOfUUID(word) || !m.hasWord(strings.ToLower(user), word)) {
			return false
		}
	}
	return len(m.words) > 0 || !m.whole
}

// hasWord reports whether word occurs in text where a word may begin. In scripts without
// spaces that is anywhere.
func (m matcher) hasWord(text, word string) bool {
	for from := 0; ; {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return false
		}
		if from += i; isBoundary(text, from) && (!m.whole || isBoundary(text, from+len(word))) {
			return true
		}
		from++
	}
}

func isBoundary(text string, at int) bool {
	before, _ := utf8.DecodeLastRuneInString(text[:at])
	next, _ := utf8.DecodeRuneInString(text[at:])
	return !continues(before, next)
}

// continues reports whether next belongs to the same word as the character before it.
func continues(before, next rune) bool {
	if unicode.IsDigit(before) || unicode.IsDigit(next) {
		return unicode.IsDigit(before) && unicode.IsDigit(next)
	}
	inWord := func(r rune) bool { return (unicode.IsLetter(r) || unicode.IsMark(r)) && !textindex.Unspaced(r) }
	return inWord(before) && inWord(next)
}

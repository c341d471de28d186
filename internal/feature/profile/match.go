package profile

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

// matcher holds the normalized words of a query.
type matcher []string

func newMatcher(query string) matcher { return strings.Fields(textindex.Normalize(query)) }

// matches reports whether each word of the query is found in the user's ID or name.
func (m matcher) matches(user, name string) bool {
	if len(m) == 0 {
		return true
	}
	text := textindex.Normalize(user + " " + name)
	for _, word := range m {
		if !beginsWord(text, word) {
			return false
		}
	}
	return true
}

// beginsWord reports whether prefix occurs in text where a word may begin. In scripts without
// spaces that is anywhere.
func beginsWord(text, prefix string) bool {
	first, size := utf8.DecodeRuneInString(prefix)
	for from := 0; ; {
		i := strings.Index(text[from:], prefix)
		if i < 0 {
			return false
		}
		before, _ := utf8.DecodeLastRuneInString(text[:from+i])
		if !continues(before, first) {
			return true
		}
		from += i + size
	}
}

// continues reports whether next belongs to the same word as the character before it.
func continues(before, next rune) bool {
	if unicode.IsDigit(before) || unicode.IsDigit(next) {
		return unicode.IsDigit(before) && unicode.IsDigit(next)
	}
	inWord := func(r rune) bool { return (unicode.IsLetter(r) || unicode.IsMark(r)) && !textindex.Unspaced(r) }
	return inWord(before) && inWord(next)
}

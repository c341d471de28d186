package fulltext

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

// unit is a word, or one character of a script without spaces.
type unit struct {
	text string
	// bare is an Arabic word without its article, the number of a version without its v, or "".
	bare       string
	start, end int
	char       bool
	// joined means that the unit before is a character too, with nothing in between.
	joined bool
}

// appendUnits appends the units of a text.
func appendUnits(units []unit, text string) []unit {
	return appendUnitsOfTokens(units, text, func(textindex.Token) {})
}

// appendUnitsOfTokens is appendUnits, and also calls each for every token.
func appendUnitsOfTokens(units []unit, text string, each func(textindex.Token)) []unit {
	joined := false
	for t := range textindex.Tokens(text) {
		switch each(t); t.Kind {
		case textindex.Pair:
			joined = true
		case textindex.Bare:
			units[len(units)-1].bare = t.Text
		default:
			units = append(units, unit{text: t.Text, bare: majorVersion(text, t), start: t.Start, end: t.End, char: t.Kind == textindex.Char, joined: joined})
			joined = false
		}
	}
	return units
}

// term is a word or a phrase: units that must follow each other.
type term struct {
	units   []unit
	symbols []symbols // of each unit
	// separated is the term with its words ended at signs and half-spaces, if it has any. Either may match.
	separated *term
	// literal is the text of a term without units, such as an emoji. It must occur as it is.
	literal string
	negated bool
	// prefix lets the last word continue in the message. suffix lets the first word be the end of a longer one.
	prefix, suffix bool
	// users have the term in their names, so a mention of one of them matches too.
	users []string
}

func (q *Query) addTerm(p part) error {
	t, err := newTerm(p)
	if err != nil {
		return err
	}
	words, other := len(t.units), p
	if other.value = (passage{text: p.value}).separated().text; strings.TrimSpace(other.value) == "" {
		t = term{literal: strings.TrimSpace(p.value), negated: p.negated} // such as ™
	} else if separated, err := newTerm(other); err == nil && other.value != p.value {
		t.separated, words = &separated, max(words, len(separated.units))
	}
	if q.words += words; q.words > MaxWords {
		return fmt.Errorf("the query has more than %d words, or characters of a script without spaces: shorten %.40q", MaxWords, p.value)
	}
	t.users = p.users
	q.terms = append(q.terms, t)
	return nil
}

func newTerm(p part) (term, error) {
	t := term{units: appendUnits(nil, p.value), negated: p.negated}
	for _, u := range t.units {
		t.symbols = append(t.symbols, symbolsOf(p.value, u))
	}
	n := len(t.units)
	if !p.quoted && strings.HasSuffix(p.value, "*") && !strings.HasPrefix(p.value[:len(p.value)-1], "*") {
		if n == 0 || !t.units[n-1].char && utf8.RuneCountInString(t.units[n-1].text) < MinPrefix {
			return t, fmt.Errorf("the prefix %.40q is too short: give at least %d letters before the *", p.value, MinPrefix)
		}
		t.prefix = !t.units[n-1].char
	}
	if n == 0 {
		// Keyboards differ in whether they add a variation selector to an emoji.
		if t.literal = strings.TrimSpace(strings.TrimRight(p.value, "\ufe0f")); t.literal == "" {
			return t, errors.New("the query has an empty phrase: put words between the quotes")
		}
	}
	// In a script without spaces, a user cannot be expected to cut a text at the ends of embedded words.
	if n > 0 {
		first, last := t.units[0], t.units[n-1]
		after, _ := utf8.DecodeRuneInString(p.value[first.end:])
		before, _ := utf8.DecodeLastRuneInString(p.value[:last.start])
		t.suffix = !first.char && first.start == 0 && needsNoSpace(after)
		t.prefix = t.prefix || !last.char && last.end == len(p.value) && needsNoSpace(before)
	}
	return t, nil
}

// needsNoSpace reports whether r is a letter of a script without spaces, or CJK punctuation.
func needsNoSpace(r rune) bool {
	return textindex.Unspaced(r) || r > 0x3000 && r <= 0x30FF || r >= 0xFF00 && r <= 0xFF65
}

// matchesAt reports whether the term starts at the first of the units, of which there are enough.
func (t *term) matchesAt(text string, units []unit) bool {
	for i := range t.units {
		want, got := &t.units[i], &units[i]
		var ok bool
		switch {
		case want.char || got.char:
			ok = want.text == got.text && (got.joined || !want.joined)
		case t.prefix && i == len(t.units)-1:
			ok = strings.HasPrefix(got.text, want.text) || strings.HasPrefix(got.bare, want.text)
		case t.suffix && i == 0:
			ok = strings.HasSuffix(got.text, want.text)
		default:
			ok = want.text == got.text || want.text == got.bare || want.bare != "" && (want.bare == got.text || want.bare == got.bare)
		}
		if ok {
			_, _, ok = t.symbols[i].around(text, *got)
		}
		if !ok {
			return false
		}
	}
	return true
}

// find calls found with the byte range of each occurrence in a text. If found returns false, it
// skips the other occurrences of that form of the term.
func (t *term) find(text string, units []unit, found func(start, end int) bool) {
	if t.separated != nil {
		t.separated.find(text, units, found)
	}
	if t.literal != "" {
		for at := 0; ; {
			i := strings.Index(text[at:], t.literal)
			if at += i + len(t.literal); i < 0 || !found(at-len(t.literal), at) {
				return
			}
		}
	}
	for i, n := 0, len(t.units); i+n <= len(units); i++ {
		if !t.matchesAt(text, units[i:]) {
			continue
		}
		start, _, _ := t.symbols[0].around(text, units[i])
		if _, end, _ := t.symbols[n-1].around(text, units[i+n-1]); !found(start, end) {
			return
		}
	}
}

package wordfilter

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// pattern is a compiled word entry.
type pattern struct {
	letters []letter
	// openStart and openEnd allow more letters before or after the match.
	openStart, openEnd bool
	// exception exempts its matches. Its accents must match exactly.
	exception bool
	// symbols says that the entry has punctuation or emoji that the text must have too.
	symbols bool
}

// letter is a unit of a pattern.
type letter struct {
	char            rune
	count           int32
	accents, strict accents
}

const (
	// stretched is the count from which a repeated letter matches a lower count.
	stretched = 3
	// shortWord is the length up to which an entry's accents are always required:
	// without them, a word so short is usually another word.
	shortWord = 3
	// separators match any gap when they stand inside an entry.
	separators = "-‐‑–_'’`.,・·"
)

// parseEntry splits off the prefix of an exception and the wildcards. Several
// stars in a row, as in "f***", are literal.
func parseEntry(entry string) (p pattern, text string) {
	text = strings.TrimSpace(entry)
	if rest, ok := strings.CutPrefix(text, Except); ok && strings.ContainsFunc(rest, unicode.IsLetter) {
		p.exception, text = true, rest
	}
	if !strings.HasPrefix(text, "**") {
		text, p.openStart = strings.CutPrefix(text, "*")
	}
	if !strings.HasSuffix(text, "**") {
		text, p.openEnd = strings.CutSuffix(text, "*")
	}
	return p, text
}

// compile returns the pattern of an entry. It has no letters if nothing can match it.
func compile(x *reader, entry string) pattern {
	p, text := parseEntry(entry)
	units := trimGap(x.read(text, true))
	for i, u := range units {
		inside := i > 0 && i < len(units)-1
		p.symbols = p.symbols || u.class == symbol && !(inside && strings.ContainsRune(separators, u.char))
	}
	if !p.symbols {
		units = trimGap(x.read(text, false))
	}
	short := utf8.RuneCountInString(norm.NFC.String(text)) <= shortWord
	p.letters = make([]letter, len(units))
	for i, u := range units {
		// People without a Turkish keyboard write i for ı.
		p.letters[i] = letter{u.char, u.count, u.accents & allAccents, u.strict &^ dotless}
		if short {
			p.letters[i].strict = allAccents
		}
	}
	return p
}

func trimGap(units []unit) []unit {
	if n := len(units); n > 0 && units[n-1].class == gap {
		return units[:n-1]
	}
	return units
}

func (p pattern) equal(q pattern) bool {
	return p.openStart == q.openStart && p.openEnd == q.openEnd && slices.Equal(p.letters, q.letters)
}

// divisible reports whether a word can start or end inside a run of equal units.
func (u *unit) divisible() bool { return u.class == unspaced || u.class == symbol }

// matches checks units that have the pattern's characters.
func (p *pattern) matches(units []unit) bool {
	last := len(units) - 1
	if u := &units[0]; !p.openStart && !u.first && !(u.divisible() && u.count > p.letters[0].count) {
		return false
	}
	if u := &units[last]; !p.openEnd && !u.last && !(u.divisible() && u.count > p.letters[last].count) {
		return false
	}
	for i, want := range p.letters {
		u := &units[i]
		if u.class == gap {
			continue
		}
		mayExceed := u.count >= stretched || i == 0 && (p.openStart || u.divisible()) || i == last && (p.openEnd || u.divisible())
		if u.count < want.count || u.count > want.count && !mayExceed || !p.accentsMatch(want, u) {
			return false
		}
	}
	return true
}

func (p *pattern) accentsMatch(want letter, u *unit) bool {
	has := u.accents & allAccents
	if u.accents&capitalI != 0 {
		has |= want.accents & dotless
	}
	if p.exception {
		return has == want.accents
	}
	return (has^want.accents)&u.strict == 0 && want.accents&^has&want.strict == 0
}

// cover returns the text of a match. In a script without spaces, it leaves out
// an equal letter of a neighboring word.
func (p *pattern) cover(units []unit) span {
	last := len(units) - 1
	s := span{units[0].from, units[last].to}
	if last > 0 {
		s.from += units[0].surplus(p.letters[0].count)
		s.to -= units[last].surplus(p.letters[last].count)
	}
	return s
}

// surplus returns the bytes of the second letter of a pair of which one is wanted.
func (u *unit) surplus(want int32) int {
	if size := utf8.RuneLen(u.char); u.class == unspaced && u.count == 2 && want == 1 && u.to-u.from == 2*size {
		return size
	}
	return 0
}

package wordfilter

import (
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// span is a part of a text, in bytes.
type span struct{ from, to int }

// unit is a normalized letter, sign or symbol, or a gap between words. A run of
// equal units is one unit with a count.
type unit struct {
	span
	char  rune // 0 for a gap
	count int32
	// accents are the accents on the letter. Those in strict tell words apart.
	accents, strict accents
	class           class
	// first and last say that a word can start before the unit, or end after it.
	first, last bool
	// decimal marks a period or comma, which does not end a word between digits.
	decimal bool
}

// reader converts a text to units. Its result is valid until the next call.
type reader struct {
	units []unit
	// symbols keeps punctuation and emoji as units. Otherwise they are gaps.
	symbols bool
}

// readers avoids an allocation per message.
var readers = sync.Pool{New: func() any { return new(reader) }}

// maxPooledUnits limits the memory of an idle reader.
const maxPooledUnits = 4 << 10

func (x *reader) release() {
	if cap(x.units) <= maxPooledUnits {
		readers.Put(x)
	}
}

func (x *reader) read(text string, symbols bool) []unit {
	x.units, x.symbols = x.units[:0], symbols
	for i := 0; i < len(text); {
		if c := text[i]; c >= 'a' && c <= 'z' { // a shortcut for the most common case
			x.units = append(x.units, unit{span: span{i, i + 1}, char: rune(c), count: 1, class: spaced})
			i++
			continue
		}
		r, size := utf8.DecodeRuneInString(text[i:])
		at := span{i, i + size}
		var parts []byte
		if r == '゛' || r == '゜' { // these would decompose to a space and the mark
			r += voiced - '゛'
		} else if r >= utf8.RuneSelf {
			parts = norm.NFKD.PropertiesString(text[i:]).Decomposition()
		}
		if parts == nil {
			x.add(r, at)
		}
		for _, r := range string(parts) {
			x.add(r, at)
		}
		i += size
	}
	x.units = segment(x.units)
	return x.units
}

// add takes one character of the decomposed text.
func (x *reader) add(r rune, at span) {
	switch {
	case r < utf8.RuneSelf && asciiLetters[r] != 0:
		u := unit{span: at, char: asciiLetters[r], count: 1, class: spaced}
		if r == 'I' {
			u.accents = capitalI
		}
		x.units = append(x.units, u)
	case r < utf8.RuneSelf:
		x.addSymbol(r, at)
	case r == keycap:
		x.addSymbol(r, at)
	case unicode.IsMark(r), isSkinTone(r):
		x.addMark(r, at)
	case isInvisible(r):
		if last := x.last(); last != nil && last.class == symbol && (r == joiner || isFlagTag(r)) {
			x.units = append(x.units, unit{span: at, char: r, count: 1, class: symbol})
		}
	case unicode.IsLetter(r), unicode.IsDigit(r):
		x.addLetter(r, at)
	default:
		x.addSymbol(r, at)
	}
}

func (x *reader) last() *unit {
	if len(x.units) == 0 {
		return nil
	}
	return &x.units[len(x.units)-1]
}

func (x *reader) addLetter(r rune, at span) {
	u := unit{span: at, char: fold(r), count: 1, class: classOf(r)}
	last := x.last()
	switch {
	case r == 'ı':
		u.accents = dotless
	case last == nil:
	case r == longVowel && last.class != gap && last.class != spaced:
		u.class = x.units[clusterStart(x.units, len(x.units)-1)].class
	case u.class == hangul:
		if syllable, ok := composeHangul(last.char, r); ok {
			last.char, last.to = syllable, at.to
			return
		}
	}
	x.units = append(x.units, u)
}

// addMark attaches a combining mark to the preceding letter.
func (x *reader) addMark(r rune, at span) {
	last := x.last()
	if last == nil || last.class == gap {
		return
	}
	start := clusterStart(x.units, len(x.units)-1)
	signs := x.units[start+1:]
	switch {
	case last.char == 'и' && r == '\u0306':
		last.char = 'й'
	case !isSign(x.units[start].char, r):
		last.accents = last.accents.with(r)
	case len(signs) < maxSigns && !hasChar(signs, r):
		// Keyboards produce the signs of a letter in different orders, so sort them.
		x.units = append(x.units, unit{span: at, char: r, count: 1, class: sign})
		for i := len(x.units) - 1; i > start+1 && x.units[i-1].char > r; i-- {
			x.units[i].char, x.units[i-1].char = x.units[i-1].char, r
		}
	}
	x.last().to = at.to
}

// maxSigns limits the distinct signs of one letter. No script needs more.
const maxSigns = 8

func hasChar(units []unit, r rune) bool {
	for i := range units {
		if units[i].char == r {
			return true
		}
	}
	return false
}

func (x *reader) addSymbol(r rune, at span) {
	last, decimal := x.last(), r == '.' || r == ','
	switch {
	case x.symbols && isFlagHalf(r) && last != nil && isFlagHalf(last.char):
		last.char, last.to = flag(last.char, r), at.to
	case x.symbols && unicode.IsGraphic(r) && !unicode.IsSpace(r):
		x.units = append(x.units, unit{span: at, char: r, count: 1, class: symbol, decimal: decimal})
	case last == nil:
	case last.class == gap:
		last.count, last.to, last.decimal = last.count+1, at.to, false
	default:
		x.units = append(x.units, unit{span: at, count: 1, decimal: decimal})
	}
}

// clusterStart returns the index of the letter that the unit at i belongs to.
func clusterStart(units []unit, i int) int {
	for i > 0 && units[i].class == sign {
		i--
	}
	return i
}

// clusterEnd returns the index after the letter at i and its signs.
func clusterEnd(units []unit, i int) int {
	for i++; i < len(units) && units[i].class == sign; i++ {
	}
	return i
}

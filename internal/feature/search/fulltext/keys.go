package fulltext

import (
	"math/bits"
	"slices"
	"unicode"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

// longPrefix is the length of the second prefix that is a key of a word, after MinPrefix.
const longPrefix = 5

// The kinds of keys. Equal texts of different kinds have different keys.
const (
	keyToken = iota + 1
	keyPrefix
	keySymbol
	keySender
	keyMention
	keyProperty
	keyEveryone
)

// Keys calls add for each key under which an index must list a message, for some more than once.
func Keys(m *Message, add func(key uint64)) {
	add(key(keySender, m.Sender))
	for _, user := range m.Mentions {
		add(key(keyMention, user))
	}
	if m.Everyone != 0 {
		add(key(keyEveryone, ""))
	}
	passages := appendPassages(make([]passage, 0, 2), m)
	for rest := m.properties(^property(0), passages); rest != 0; rest &= rest - 1 {
		add(propertyKey(rest & -rest))
	}
	for _, p := range passages {
		units := appendUnitsOfTokens(make([]unit, 0, 32), p.text, func(t textindex.Token) {
			if number := majorVersion(p.text, t); number != "" {
				add(key(keyToken, number))
				addPrefixes(number, add)
			}
			add(key(keyToken, t.Text))
			if t.Kind == textindex.Word || t.Kind == textindex.Bare {
				addPrefixes(t.Text, add)
			}
		})
		for i := 1; i < len(units); i++ {
			addPairs(&units[i-1], &units[i], add)
		}
		for _, r := range p.text {
			if isSymbol(r) {
				add(key(keySymbol, string(r)))
			}
		}
	}
}

// addPrefixes adds the proper prefixes of a word. A query also tests for its prefix as a whole word.
func addPrefixes(word string, add func(uint64)) {
	for _, n := range [...]int{MinPrefix, longPrefix} {
		if prefix, _ := firstLetters(word, n); len(prefix) < len(word) {
			add(key(keyPrefix, prefix))
		}
	}
}

// addPairs adds a key for each form of two consecutive words, so that a phrase of common words is rare.
// Only these keys are even: they lack the bit index.Listed.
func addPairs(first, second *unit, add func(uint64)) {
	if first.char || second.char {
		return
	}
	for _, a := range [...]string{first.text, first.bare} {
		for _, b := range [...]string{second.text, second.bare} {
			if a != "" && b != "" {
				add(key(key(keyToken, a), b) &^ 1)
			}
		}
	}
}

// Needs returns the keys that a matching message must have. Any one of its keys meets a need.
func (q *Query) Needs() [][]uint64 { return q.needs }

func (q *Query) findNeeds() (needs [][]uint64) {
	for _, t := range q.terms {
		first := len(needs)
		switch {
		case t.negated:
		case t.separated == nil:
			needs = t.appendNeeds(needs)
		default: // either form may match
			for _, one := range t.appendNeeds(nil) {
				if other := t.separated.appendNeeds(nil); len(other) > 0 {
					needs = append(needs, slices.Concat(one, other[0]))
				}
			}
		}
		for i := first; i < len(needs); i++ {
			needs[i] = append(needs[i], keys(keyMention, t.users)...)
		}
	}
	if len(q.from) > 0 {
		needs = append(needs, keys(keySender, q.from))
	}
	for _, users := range q.mentions {
		needs = append(needs, keys(keyMention, users))
	}
	if q.with&isMention != 0 {
		needs = append(needs, []uint64{key(keyMention, q.me), key(keyEveryone, "")})
	}
	for rest := q.with &^ unindexed; rest != 0; rest &= rest - 1 {
		needs = append(needs, []uint64{propertyKey(rest & -rest)})
	}
	return needs
}

func (t *term) appendNeeds(needs [][]uint64) [][]uint64 {
	for _, r := range t.literal {
		if isSymbol(r) {
			needs = append(needs, []uint64{key(keySymbol, string(r))})
		}
	}
	for i := 1; i < len(t.units); i++ { // first, because they exclude the most
		var pairs []uint64
		if partial := t.suffix && i == 1 || t.prefix && i == len(t.units)-1; !partial {
			addPairs(&t.units[i-1], &t.units[i], func(k uint64) { pairs = append(pairs, k) })
		}
		if pairs != nil {
			needs = append(needs, pairs)
		}
	}
	for i, u := range t.units {
		switch {
		case u.joined:
			needs = append(needs, []uint64{key(keyToken, t.units[i-1].text+u.text)})
		case t.prefix && i == len(t.units)-1:
			for _, n := range [...]int{longPrefix, MinPrefix} {
				if prefix, ok := firstLetters(u.text, n); ok {
					needs = append(needs, []uint64{key(keyPrefix, prefix), key(keyToken, u.text)})
				}
			}
		case t.suffix && i == 0:
		case u.bare != "":
			needs = append(needs, []uint64{key(keyToken, u.text), key(keyToken, u.bare)})
		default:
			needs = append(needs, []uint64{key(keyToken, u.text)})
		}
	}
	return needs
}

// firstLetters returns the first n letters of a word, or the word and false if it has fewer.
func firstLetters(word string, n int) (string, bool) {
	for i := range word {
		if n == 0 {
			return word[:i], true
		}
		n--
	}
	return word, n == 0
}

// isSymbol reports whether r is an emoji or a similar symbol.
func isSymbol(r rune) bool { return r >= 0x2000 && unicode.Is(unicode.So, r) }

func propertyKey(p property) uint64 { return key(keyProperty, string(rune(p))) }

func keys(kind uint64, texts []string) (all []uint64) {
	for _, text := range texts {
		all = append(all, key(kind, text))
	}
	return all
}

// key hashes a text with FNV-1a and mixes the bits, which FNV spreads poorly. It is never 0.
func key(kind uint64, text string) uint64 {
	const offset, prime, odd = 14695981039346656037, 1099511628211, 0x9e3779b97f4a7c15
	h := (offset ^ kind) * prime
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * prime
	}
	high, low := bits.Mul64(h^h>>32, odd)
	return high ^ low | 1
}

package fulltext

import (
	"math/bits"
	"slices"
	"unicode"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

const (
	// bitsPerKey and probes give about one false positive in 120 tests.
	bitsPerKey = 10
	probes     = 7
	// MaxFilterBytes limits one filter. A block with more keys gets more false positives.
	MaxFilterBytes = 16 << 10
	// longPrefix is the length of the second prefix that is stored for a word, after MinPrefix.
	longPrefix = 5
)

// The kinds of keys. Equal texts of different kinds have different keys.
const (
	keyToken = iota + 1
	keyPrefix
	keySymbol
	keySender
	keyMention
	keyProperty
)

// Filter is a Bloom filter of the keys of some messages. The nil Filter is that of no messages.
type Filter []byte

// A Builder collects the keys for a Filter. The zero Builder is ready to use.
type Builder struct {
	// table is a hash set of keys with linear probing. Its length is a power of two, and 0 is a free slot.
	table []uint64
	keys  int
}

const (
	minTable = 2 << 10
	// maxKeptTable limits the table that a Builder keeps for the next filter.
	maxKeptTable = 8 << 10
)

// Add adds the keys of a message.
func (b *Builder) Add(m *Message) {
	b.add(key(keySender, m.Sender))
	for _, user := range m.Mentions {
		b.add(key(keyMention, user))
	}
	passages := appendPassages(make([]passage, 0, 2), m)
	for rest := m.properties(^property(0), passages); rest != 0; rest &= rest - 1 {
		b.add(propertyKey(rest & -rest))
	}
	for _, p := range passages {
		for t := range textindex.Tokens(p.text) {
			if number := majorVersion(p.text, t); number != "" {
				b.add(key(keyToken, number))
				b.addPrefixes(number)
			}
			b.add(key(keyToken, t.Text))
			if t.Kind == textindex.Word || t.Kind == textindex.Bare {
				b.addPrefixes(t.Text)
			}
		}
		for _, r := range p.text {
			if isSymbol(r) {
				b.add(key(keySymbol, string(r)))
			}
		}
	}
}

// addPrefixes adds the proper prefixes of a word. A query also tests for its prefix as a whole word.
func (b *Builder) addPrefixes(word string) {
	for _, n := range [...]int{MinPrefix, longPrefix} {
		if prefix, _ := firstLetters(word, n); len(prefix) < len(word) {
			b.add(key(keyPrefix, prefix))
		}
	}
}

func (b *Builder) add(k uint64) {
	if 2*b.keys >= len(b.table) {
		old := b.table
		b.table, b.keys = make([]uint64, max(minTable, 2*len(old))), 0
		for _, k := range old {
			if k != 0 {
				b.add(k)
			}
		}
	}
	for i, mask := k>>32, uint64(len(b.table)-1); b.table[i&mask] != k; i++ {
		if b.table[i&mask] == 0 {
			b.table[i&mask] = k
			b.keys++
			return
		}
	}
}

// Finish returns the filter of the messages that were added, and empties the Builder.
func (b *Builder) Finish() Filter {
	if b.keys == 0 {
		return nil
	}
	f := slices.Grow(Filter(nil), min((b.keys*bitsPerKey+7)/8, MaxFilterBytes))
	f = f[:cap(f)] // the allocator has rounded the size up anyway
	for _, k := range b.table {
		for i := 0; k != 0 && i < probes; i++ {
			bit := f.bit(k, i)
			f[bit/8] |= 1 << (bit % 8)
		}
	}
	if b.keys = 0; len(b.table) > maxKeptTable {
		b.table = nil
	}
	clear(b.table)
	return f
}

// bit returns the position of a key's ith probe.
func (f Filter) bit(k uint64, i int) uint64 {
	position, _ := bits.Mul64(k+uint64(i)*bits.RotateLeft64(k, 32), uint64(len(f))*8)
	return position
}

func (f Filter) has(k uint64) bool {
	for i := range probes {
		if bit := f.bit(k, i); f[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}

// MayMatch returns false only if none of a filter's messages matches the query.
func (q *Query) MayMatch(f Filter) bool {
	if len(f) == 0 {
		return false
	}
	for _, anyOf := range q.needs {
		if !slices.ContainsFunc(anyOf, f.has) {
			return false
		}
	}
	return true
}

// filterNeeds returns the keys that the filter of a matching message must have.
func (q *Query) filterNeeds() (needs [][]uint64) {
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
	for rest := q.with &^ isDirect; rest != 0; rest &= rest - 1 {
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

package wordfilter

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// AnyLink, as a domain, stands for all links.
	AnyLink = "*"
	// Except before a word or domain exempts it from the other entries.
	Except = "!"
)

// Filter is a compiled list of words and domains. It is safe for concurrent use.
type Filter struct {
	words, withSymbols wordSet
	links              linkSet
}

// wordSet holds the entries that match the same reading of a text.
type wordSet struct{ listed, exempt automaton }

// New compiles a filter. It skips entries that cannot match; [Check] reports them.
func New(words, domains []string) *Filter {
	f, x := &Filter{links: newLinkSet(domains)}, new(reader)
	for _, entry := range words {
		p, set := compile(x, entry), &f.words
		if p.symbols {
			set = &f.withSymbols
		}
		switch {
		case len(p.letters) == 0:
		case p.exception:
			set.exempt.add(p)
		default:
			set.listed.add(p)
		}
	}
	for _, set := range []*wordSet{&f.words, &f.withSymbols} {
		set.listed.link()
		set.exempt.link()
	}
	return f
}

// Mask replaces each character of a listed word or link with a star, and
// reports whether there were any.
func (f *Filter) Mask(text string) (masked string, found bool) {
	listed, exempt := f.findWords(text)
	spans := append(without(listed, exempt), f.links.find(text)...)
	if len(spans) == 0 {
		return text, false
	}
	slices.SortFunc(spans, byStart)
	var b strings.Builder
	at := 0
	for _, s := range spans {
		if s.to <= at {
			continue
		}
		s.from = max(s.from, at)
		b.WriteString(text[at:s.from])
		b.WriteString(strings.Repeat("*", utf8.RuneCountInString(text[s.from:s.to])))
		at = s.to
	}
	return b.String() + text[at:], true
}

func byStart(a, b span) int { return cmp.Compare(a.from, b.from) }

// findWords matches every reading of a text.
func (f *Filter) findWords(text string) (listed, exempt []span) {
	x := readers.Get().(*reader)
	defer x.release()
	search := func(set *wordSet, units []unit) {
		listed, exempt = set.listed.find(listed, units), set.exempt.find(exempt, units)
	}
	for _, text := range slices.Compact([]string{text, blankSigils(text)}) {
		if f.words.listed.nodes != nil || f.words.exempt.nodes != nil {
			units := x.read(text, false)
			search(&f.words, units)
			if joined, ok := joinSpelled(units); ok {
				search(&f.words, joined)
			}
		}
		if f.withSymbols.listed.nodes != nil || f.withSymbols.exempt.nodes != nil {
			search(&f.withSymbols, x.read(text, true))
		}
	}
	return listed, exempt
}

// without removes the spans that lie inside an exempt one.
func without(spans, exempt []span) []span {
	slices.SortFunc(exempt, byStart)
	for i := 1; i < len(exempt); i++ {
		exempt[i].to = max(exempt[i].to, exempt[i-1].to)
	}
	return slices.DeleteFunc(spans, func(s span) bool {
		n := sort.Search(len(exempt), func(i int) bool { return exempt[i].from > s.from })
		return n > 0 && exempt[n-1].to >= s.to
	})
}

// blankSigils replaces @ and $ with spaces unless they stand between letters.
// They can be letters, as in "a$$", or not, as in "@darn".
func blankSigils(text string) string {
	const sigils = "@$"
	if !strings.ContainsAny(text, sigils) {
		return text
	}
	b := []byte(text)
	for i := 0; i < len(text); i++ {
		end := len(text) - len(strings.TrimLeft(text[i:], sigils))
		if end == i {
			continue
		}
		before, _ := utf8.DecodeLastRuneInString(text[:i])
		after, _ := utf8.DecodeRuneInString(text[end:])
		if !isSpacedLetter(before) || !isSpacedLetter(after) {
			copy(b[i:end], strings.Repeat(" ", end-i))
		}
		i = end
	}
	return string(b)
}

func isSpacedLetter(r rune) bool { return unicode.IsLetter(r) && classOf(r) == spaced }

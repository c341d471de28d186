package hook

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/directory"
)

// Filter finds words and links that an app does not want, in time linear in the text. It
// reads words as people do: whatever their case, accents, width and look-alikes, with letters
// that are drawn out, apart, or written as digits.
type Filter struct {
	words   automaton
	domains map[string]bool
	// links: every link but those to domains in except.
	links  bool
	except map[string]bool
	mask   bool
}

// AnyLink is a domain that stands for all, and Except comes before one that may be linked to
// nevertheless.
const (
	AnyLink = "*"
	Except  = "!"
)

// NewFilter returns the Filter that a hook describes.
func NewFilter(h directory.Hook) *Filter {
	f := &Filter{domains: map[string]bool{}, except: map[string]bool{}, mask: h.Mask}
	for _, w := range h.Words {
		f.words.add(w)
	}
	f.words.link()
	for _, d := range h.Domains {
		if d == AnyLink {
			f.links = true
		} else if name, ok := strings.CutPrefix(d, Except); ok {
			f.except[hostOf(name)] = true
		} else {
			f.domains[hostOf(d)] = true
		}
	}
	return f
}

// span is a part of a text, in bytes.
type span struct{ from, to int }

// Apply returns a text as it may be sent; ok is false if it may not.
func (f *Filter) Apply(text string) (clean string, ok bool) {
	x := readers.Get().(*reader)
	defer x.release()
	found := append(f.words.find(x.letters(text)), f.findLinks(text)...)
	if bare := signless(text); bare != text {
		found = append(found, f.words.find(x.letters(bare))...)
	}
	switch {
	case len(found) == 0:
		return text, true
	case !f.mask:
		return "", false
	}
	slices.SortFunc(found, func(a, b span) int { return a.from - b.from })
	var b strings.Builder
	at := 0
	for _, s := range found {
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

// signs stand for letters, or beside a word for themselves, as in "@darn".
var signs = regexp.MustCompile(`[@$]+`)

// signless returns a text of the same length without the signs that do not stand between letters.
func signless(text string) string {
	if !strings.ContainsAny(text, "@$") {
		return text
	}
	b := []byte(text)
	for _, m := range signs.FindAllStringIndex(text, -1) {
		before, _ := utf8.DecodeLastRuneInString(text[:m[0]])
		after, _ := utf8.DecodeRuneInString(text[m[1]:])
		if !unicode.IsLetter(before) || !unicode.IsLetter(after) {
			copy(b[m[0]:m[1]], strings.Repeat(" ", m[1]-m[0]))
		}
	}
	return string(b)
}

const (
	// dots are what browsers take for one.
	dots = ".。．｡"
	// lead is what stands before the host of a link, also in Markdown.
	lead = `(?i:\bhttps?:|://|\]\(\s*[/\\]{2})`
	// host is a host's name.
	host = `[\p{L}\p{N}_-]+(?:[` + dots + `][\p{L}\p{N}_-]+)+`
)

var (
	// links have whatever a browser may take for where they lead: also a number, and a name behind
	// others, or in signs that stand for it.
	links = regexp.MustCompile(lead + `[/\\]*([^\s/?#]*[^\s/?#\\"'*_,.;)\x60][^\s/?#]*)`)
	// wholeLinks may have others in them.
	wholeLinks = regexp.MustCompile(lead + `\S+`)
	// plain is a host's name there and nothing else, but for a port, and what ends a sentence.
	plain = regexp.MustCompile(`^(` + host + `)(?::[0-9]+)?[.,;:!*'")\]}>]*$`)
)

func hostOf(name string) string {
	return strings.ToLower(norm.NFKC.String(strings.ReplaceAll(strings.ReplaceAll(name, "。", "."), "｡", ".")))
}

// hosts returns where names of hosts are.
func hosts(text string) (found []span) {
	is, labels, dot := span{}, 0, false // what may be one so far, and whether a dot is behind it
	end := func() {
		if labels > 1 {
			found = append(found, is)
		}
		labels, dot = 0, false
	}
	for i, r := range text {
		switch {
		case r < utf8.RuneSelf && plainLetters[r] != 0 && r != '@' && r != '$', r == '_', r == '-', r >= utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsNumber(r)):
			if labels == 0 {
				is.from = i
			}
			if labels == 0 || dot {
				labels++
			}
			is.to, dot = i+utf8.RuneLen(r), false
		case labels == 0:
		case !dot && (r == '.' || r >= utf8.RuneSelf && strings.ContainsRune(dots, r)):
			dot = true
		default:
			end()
		}
	}
	end()
	return found
}

func (f *Filter) findLinks(text string) (found []span) {
	if !f.links && len(f.domains) == 0 {
		return nil
	}
	for _, m := range hosts(text) {
		host := hostOf(text[m.from:m.to])
		if within(f.domains, host) || f.links && strings.HasPrefix(host, "www.") && !within(f.except, host) {
			found = append(found, m)
		}
	}
	if !strings.ContainsAny(text, ":]") { // as most texts
		return found
	}
	if !f.links {
		return append(found, f.disguised(text)...)
	}
	for _, m := range links.FindAllStringSubmatchIndex(text, -1) {
		if is := plain.FindStringSubmatch(text[m[2]:m[3]]); is == nil || !within(f.except, hostOf(is[1])) {
			found = append(found, span{m[2], m[3]})
		}
	}
	return found
}

// disguised returns the links that lead to one of the domains, though that does not stand there plainly.
func (f *Filter) disguised(text string) (found []span) {
	if !strings.ContainsFunc(text, func(r rune) bool { return r == '%' || r >= utf8.RuneSelf }) {
		return nil
	}
	for _, m := range wholeLinks.FindAllStringIndex(text, -1) {
		if link := text[m[0]:m[1]]; f.named(undisguised(link)) > f.named(link) {
			found = append(found, span{m[0], m[1]})
		}
	}
	return found
}

// named counts how often a text names one of the domains.
func (f *Filter) named(text string) int {
	return len(slices.DeleteFunc(hosts(text), func(m span) bool { return !within(f.domains, hostOf(text[m.from:m.to])) }))
}

var (
	escaped = regexp.MustCompile(`%[[:xdigit:]]{2}`)
	unseen  = regexp.MustCompile(`[\p{Cf}\x{34F}\x{180B}-\x{180F}\x{FE00}-\x{FE0F}\x{E0100}-\x{E01EF}]`)
)

// undisguised returns a link with its host as browsers read that (WHATWG URL, host parsing; UTS 46).
func undisguised(name string) string {
	name = escaped.ReplaceAllStringFunc(name, func(code string) string {
		sign, _ := url.PathUnescape(code)
		return sign
	})
	return hostOf(unseen.ReplaceAllString(name, ""))
}

// within reports whether a host is one of the domains, or below one.
func within(domains map[string]bool, host string) bool {
	for ok := len(domains) > 0; ok; _, host, ok = strings.Cut(host, ".") {
		if domains[host] {
			return true
		}
	}
	return false
}

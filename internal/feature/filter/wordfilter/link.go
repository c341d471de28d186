package wordfilter

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/publicsuffix"
)

// linkSet is the compiled list of domains.
type linkSet struct {
	// suffixes has each domain, and each of its suffixes at a piece.
	suffixes map[string]verdict
	all      bool // every link is listed unless its domain is exempt
}

type verdict uint8

const (
	partial verdict = iota + 1 // only the end of an entry
	listedDomain
	exemptDomain
)

func newLinkSet(entries []string) linkSet {
	set := linkSet{suffixes: map[string]verdict{}}
	for _, entry := range entries {
		domain, exception, err := parseDomain(entry)
		switch {
		case err != nil:
		case domain == AnyLink:
			set.all = true
		case exception:
			set.add(domain, exemptDomain)
		default:
			set.add(domain, listedDomain)
		}
	}
	return set
}

func (set *linkSet) add(domain string, v verdict) {
	for _, name := range spellings(domain) {
		previous := noPiece
		for i, r := range name {
			kind := kindOf(r)
			if (kind != labelPiece || previous != labelPiece) && set.suffixes[name[i:]] == 0 {
				set.suffixes[name[i:]] = partial
			}
			previous = kind
		}
		if set.suffixes[name] != listedDomain {
			set.suffixes[name] = v
		}
	}
}

// lookup returns the verdict of the most specific entry for a decoded host, or 0.
func (set *linkSet) lookup(host string) verdict {
	for more := true; more; _, host, more = strings.Cut(host, ".") {
		if v := set.suffixes[host]; v > partial {
			return v
		}
	}
	return 0
}

// scheme is what stands before the host of a link, also in Markdown.
const scheme = `(?i:\bhttps?:|://|\]\(\s*[/\\]{2})`

var (
	// authorities matches all that a browser may take for the destination of a link.
	authorities = regexp.MustCompile(scheme + `[/\\]*([^\s\pZ/?#]*[^\s\pZ/?#\\"'*_,.;)\x60][^\s\pZ/?#]*)`)
	// wholeLinks matches links with their paths, which may hold other links.
	wholeLinks = regexp.MustCompile(scheme + `[^\s\pZ]+`)
	// plainHost matches a host name with nothing but a port and closing punctuation.
	plainHost = regexp.MustCompile(`^([\pL\pM\pN_-]+(?:\.[\pL\pM\pN_-]+)+)(?::[0-9]+)?[.,;:!?*'"\p{Pe}\p{Pf}\p{Pi}>、।]*$`)
)

func (set *linkSet) find(text string) (found []span) {
	if !set.all && len(set.suffixes) == 0 {
		return nil
	}
	found = set.findHosts(text)
	switch {
	case !strings.ContainsAny(text, ":]"): // no scheme, as in most texts
	case set.all:
		for _, m := range authorities.FindAllStringSubmatchIndex(text, -1) {
			if !set.exempts(text[m[2]:m[3]]) {
				found = append(found, span{m[2], m[3]})
			}
		}
	default:
		for _, m := range wholeLinks.FindAllStringIndex(text, -1) {
			link := text[m[0]:m[1]]
			if decoded := decodeHost(link); decoded != link && len(set.findHosts(decoded)) > len(set.findHosts(link)) {
				found = append(found, span{m[0], m[1]})
			}
		}
	}
	return found
}

// findHosts finds listed host names, with or without a scheme.
func (set *linkSet) findHosts(text string) (found []span) {
	if !mayHaveHost(text) {
		return nil
	}
	for run := range hostRuns(text) {
		start := 0 // of the labels before the current piece, back to a letter piece
		for i, p := range run {
			if p.kind == letterPiece {
				start = i + 1
			}
			if !endsHost(text, run, i) {
				continue
			}
			first, v := set.longestEntry(run[:i+1])
			if start <= i && run[start].kind == dotPiece {
				start++
			}
			switch {
			case v == listedDomain:
				found = append(found, span{run[min(start, first)].from, p.to})
			case v == 0 && set.all && start < i && run[start].name == "www":
				found = append(found, span{run[start].from, p.to})
			}
		}
		found = append(found, set.findUnspacedWWW(text, run)...)
	}
	return found
}

// findUnspacedWWW finds "www." before a name in a script without spaces, if all links are listed.
func (set *linkSet) findUnspacedWWW(text string, run []piece) []span {
	for i := 0; set.all && i+2 < len(run); i++ {
		if run[i].name == "www" && text[run[i+1].from] == '.' && run[i+2].kind == letterPiece {
			if s := (span{run[i].from, run[len(run)-1].to}); !set.exempts(text[s.from:s.to]) {
				return []span{s}
			}
			break
		}
	}
	return nil
}

// endsHost reports whether a host name can end with run[i]. Before a wide dot it
// can, because that dot also ends a sentence.
func endsHost(text string, run []piece, i int) bool {
	return run[i].kind != dotPiece && (i == len(run)-1 || text[run[i+1].from] != '.')
}

// longestEntry returns the most specific entry that the pieces end with, and its first piece.
func (set *linkSet) longestEntry(run []piece) (first int, v verdict) {
	suffix := ""
	for i := len(run) - 1; i >= 0; i-- {
		suffix = run[i].name + suffix
		found := set.suffixes[suffix]
		if found == 0 {
			break
		}
		// An entry of one label is a top-level domain, which needs a dot before it.
		if found > partial && (strings.Contains(suffix, ".") || i > 0 && run[i-1].kind == dotPiece) {
			first, v = i, found
		}
	}
	return first, v
}

// exempts reports whether the authority of a link can only lead to an exempt domain.
func (set *linkSet) exempts(authority string) bool {
	if strings.ContainsAny(normalizeHost(authority), `%@\`) {
		return false
	}
	name := decodeHost(authority)
	if m := plainHost.FindStringSubmatch(name); m != nil && set.lookup(m[1]) == exemptDomain {
		return true
	}
	// In a script without spaces, the sentence continues right after the host. That
	// is safe unless the whole is another host, which needs a top-level domain.
	end := strings.IndexFunc(name, func(r rune) bool { return r >= utf8.RuneSelf && kindOf(r) != labelPiece })
	if end < 0 {
		return false
	}
	m := plainHost.FindStringSubmatch(name[:end])
	return m != nil && set.lookup(m[1]) == exemptDomain && !endsWithTopLevelDomain(name)
}

// endsWithTopLevelDomain reports whether the last label of a name is, or may be, a top-level domain.
func endsWithTopLevelDomain(name string) bool {
	name = strings.TrimRightFunc(name, unicode.IsPunct)
	label, _, _ := strings.Cut(name[strings.LastIndexByte(name, '.')+1:], ":")
	return len(spellings(label)) == 1 || isTopLevelDomain(label) // any ASCII label may be one in a private network
}

func isTopLevelDomain(label string) bool {
	forms := spellings(label)
	_, known := publicsuffix.PublicSuffix("a." + forms[len(forms)-1])
	return known
}

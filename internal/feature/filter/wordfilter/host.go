package wordfilter

import (
	"iter"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// dots are the characters that browsers read as a dot in a host name.
const dots = ".。．｡"

// piece is a dot, a label, or a part of a label. In a script without spaces a
// host name can start or end at any letter, so each such letter is a piece.
type piece struct {
	span
	name string // normalized
	kind pieceKind
}

type pieceKind uint8

const (
	noPiece pieceKind = iota
	labelPiece
	letterPiece
	dotPiece
)

func kindOf(r rune) pieceKind {
	switch {
	case r == '.', r >= utf8.RuneSelf && strings.ContainsRune(dots, r):
		return dotPiece
	case r == '-', r == '_':
		return labelPiece
	case !unicode.IsLetter(r) && !unicode.IsNumber(r):
		return noPiece
	case classOf(r) != spaced:
		return letterPiece
	}
	return labelPiece
}

// mayHaveHost is a quick test for a dot with more than a space after it.
func mayHaveHost(text string) bool {
	for i, r := range text {
		if r == '.' && i+1 < len(text) && text[i+1] > ' ' || r >= '。' && strings.ContainsRune(dots, r) {
			return true
		}
	}
	return false
}

// hostRuns yields each run of pieces that has a dot inside. The slice is reused.
func hostRuns(text string) iter.Seq[[]piece] {
	return func(yield func([]piece) bool) {
		var run []piece
		flush := func() bool {
			host := finishRun(text, run)
			run = run[:0]
			return host == nil || yield(host)
		}
		for i, r := range text {
			kind, at, n := kindOf(r), span{i, i + utf8.RuneLen(r)}, len(run)-1
			attaches := r >= utf8.RuneSelf && (unicode.IsMark(r) || isInvisible(r))
			switch {
			case n >= 0 && (attaches || kind == labelPiece && run[n].kind == labelPiece):
				run[n].to = at.to
			case kind == noPiece, kind == dotPiece && (n < 0 || run[n].kind == dotPiece):
				if !flush() {
					return
				}
			default:
				run = append(run, piece{span: at, kind: kind})
			}
		}
		flush()
	}
}

// finishRun trims a run and normalizes its pieces. It returns nil if the run is no host name.
func finishRun(text string, run []piece) []piece {
	const emphasis = "_-" // as in Markdown
	for n := len(run) - 1; n >= 0; n-- {
		run[n].to = run[n].from + len(strings.TrimRight(text[run[n].from:run[n].to], emphasis))
		if run[n].kind != dotPiece && run[n].to > run[n].from {
			break
		}
		run = run[:n]
	}
	hasDot := false
	for _, p := range run {
		hasDot = hasDot || p.kind == dotPiece
	}
	if !hasDot {
		return nil
	}
	run[0].from = run[0].to - len(strings.TrimLeft(text[run[0].from:run[0].to], emphasis))
	for i, p := range run {
		run[i].name = normalizeHost(text[p.from:p.to])
	}
	return run
}

// normalizeHost maps a name as browsers do (UTS 46), but does not validate it.
func normalizeHost(name string) string {
	return strings.ToLower(norm.NFKC.String(strings.Map(func(r rune) rune {
		switch {
		case r < utf8.RuneSelf:
			return r
		case strings.ContainsRune(dots, r):
			return '.'
		case unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point):
			return -1
		}
		return r
	}, name)))
}

var (
	percentEscape = regexp.MustCompile(`%[[:xdigit:]]{2}`)
	punycodeLabel = regexp.MustCompile(`\bxn--[a-z0-9-]{1,59}`)
)

// decodeHost is normalizeHost for a link, which may use percent escapes and Punycode.
func decodeHost(link string) string {
	link = percentEscape.ReplaceAllStringFunc(link, func(escape string) string {
		char, _ := url.PathUnescape(escape)
		return char
	})
	return punycodeLabel.ReplaceAllStringFunc(normalizeHost(link), func(label string) string {
		if decoded, err := idna.Punycode.ToUnicode(label); err == nil {
			return decoded
		}
		return label
	})
}

// spellings returns the Unicode and the Punycode form of a decoded domain.
func spellings(domain string) []string {
	if ascii, err := idna.Punycode.ToASCII(domain); err == nil && ascii != domain {
		return []string{domain, ascii}
	}
	return []string{domain}
}

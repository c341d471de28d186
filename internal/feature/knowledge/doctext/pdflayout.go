package doctext

import (
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

// Distances, in units of the font size.
const (
	wordGap      = 0.12 // along the line
	maxTracking  = 0.15 // the character spacing that still belongs to a word
	lineGap      = 0.6  // across it
	paragraphGap = 1.9
)

// glyph is a shown character, in the coordinates of the page.
type glyph struct {
	text             string // empty if unknown, or if replaced by the text of an earlier glyph
	replaced         bool
	x, y, endX, endY float64
	dirX, dirY       float64 // the direction of the line, with length 1
	size             float64
	estimated        bool // its width is a guess
}

// layout turns glyphs into text, in the order in which they are drawn. A PDF
// need not contain spaces or line ends, so it derives them from the positions.
type layout struct {
	done           []byte
	line           []placed // the current line
	previous       glyph    // its size is 0 at the start of a page
	wrapped        bool     // the current line continues a paragraph
	known, unknown int
}

// placed is the text of a glyph, and its distance from the glyph before.
type placed struct {
	text string
	gap  float64
}

func (l *layout) add(g glyph) {
	if g.text == "\x00" || g.text == "\uFFFD" {
		g.text = ""
	}
	if g.text == "" && !g.replaced {
		l.unknown++
	} else if strings.TrimSpace(g.text) != "" {
		l.known++
	}
	p := l.previous
	size := max(g.size, p.size)
	along := ((g.x-p.endX)*p.dirX + (g.y-p.endY)*p.dirY) / size
	across := math.Abs((g.y-p.endY)*p.dirX-(g.x-p.endX)*p.dirY) / size
	gap := 0.0
	switch {
	case p.size == 0:
	case g.text == p.text && math.Hypot(g.x-p.x, g.y-p.y) < 0.08*size && math.Hypot(p.endX-p.x, p.endY-p.y) > 0.1*size:
		return // drawn twice to look bold
	case across > lineGap:
		l.endLine(across < paragraphGap && min(g.size, p.size) > 0.85*size)
	case bothUnspaced(p.text, g.text) && math.Abs(along) < 0.8:
	case along < -1.5, p.estimated && along < -2*wordGap:
		gap = 1
	default:
		gap = along
	}
	l.previous, l.line = g, append(l.line, placed{plainLetters(g.text), gap})
}

// withSpaces returns the glyphs of a line with spaces at the gaps. If most gaps are wide, the line is letter-spaced.
func withSpaces(line []placed) (glyphs []string) {
	var gaps []float64
	limit := 1.5 * maxTracking
	for _, g := range line {
		if gaps = append(gaps, g.gap); g.text == " " {
			limit = 4 * maxTracking // the producer writes its spaces
		}
	}
	slices.Sort(gaps)
	tracking := 0.0
	if n := len(gaps); n > 3 && gaps[n/2] < limit {
		tracking = max(0, gaps[n/2])
	}
	for _, g := range line {
		blank := strings.TrimSpace(g.text) == ""
		if n := len(glyphs); n > 0 && glyphs[n-1] != " " && (g.gap > wordGap+tracking || blank && g.text != "") {
			glyphs = append(glyphs, " ")
		}
		if !blank {
			glyphs = append(glyphs, g.text)
		}
	}
	return glyphs
}

// endLine joins the current line to the text. wrapped says whether the next line is of the same paragraph.
func (l *layout) endLine(wrapped bool) {
	glyphs := withSpaces(l.line)
	toReadingOrder(glyphs)
	text := strings.TrimSpace(strings.Join(glyphs, ""))
	if l.line = l.line[:0]; text == "" {
		l.wrapped = l.wrapped && wrapped
		return
	}
	last, n := utf8.DecodeLastRune(l.done)
	beforeLast, _ := utf8.DecodeLastRune(l.done[:len(l.done)-n])
	first, _ := utf8.DecodeRuneInString(text)
	switch {
	case !l.wrapped:
		l.done = append(l.done, paragraph...)
	case strings.ContainsRune("-\u00ad\u2010", last) && unicode.IsLetter(beforeLast) && unicode.IsLower(first):
		l.done = l.done[:len(l.done)-n]
	case !bothUnspaced(string(last), text):
		l.done = append(l.done, line...)
	}
	l.done, l.wrapped = append(l.done, text...), wrapped
}

func (l *layout) endPage() {
	l.endLine(false)
	l.previous = glyph{}
}

// String returns the text so far.
func (l *layout) String() string {
	l.endPage()
	return string(l.done)
}

// bothUnspaced reports whether two texts meet in Chinese or Japanese, where a gap or a line end divides no words.
func bothUnspaced(before, after string) bool {
	unspaced := func(r rune) bool {
		return textindex.Unspaced(r) && !unicode.Is(unicode.Hangul, r) || isRadical(r) || r >= 0x3001 && r <= 0x301F || r >= 0xFF01 && r <= 0xFF20
	}
	last, _ := utf8.DecodeLastRuneInString(before)
	first, _ := utf8.DecodeRuneInString(after)
	return unspaced(last) && unspaced(first)
}

// isRadical reports whether r is a Kangxi radical. Fonts share a glyph between it and a character, and some producers name the radical.
func isRadical(r rune) bool { return r >= 0x2F00 && r <= 0x2FDF }

// plainLetters replaces ligatures, presentation forms and radicals with the characters that they show.
func plainLetters(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return isRadical(r) || r >= 0xFB00 && r <= 0xFDFF || r >= 0xFE70 && r <= 0xFEFC }) {
		return norm.NFKC.String(text)
	}
	return text
}

// toReadingOrder reverses the runs of Arabic and Hebrew in a line, since glyphs are drawn from left to right.
func toReadingOrder(glyphs []string) {
	rightToLeft := func(text string) bool {
		r, _ := utf8.DecodeRuneInString(text)
		return r >= 0x0590 && unicode.In(r, unicode.Arabic, unicode.Hebrew) && !unicode.IsDigit(r)
	}
	for start := 0; start < len(glyphs); start++ {
		if !rightToLeft(glyphs[start]) {
			continue
		}
		end := start
		for i := start; i < len(glyphs); i++ {
			if rightToLeft(glyphs[i]) {
				end = i
			} else if strings.ContainsFunc(glyphs[i], func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
				break
			}
		}
		slices.Reverse(glyphs[start : end+1])
		start = end
	}
}

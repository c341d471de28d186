// Package textindex splits text into tokens and passages, and ranks passages for a
// query: by BM25 and, where there are embeddings, by cosine similarity too.
//
// The tokenizer needs no dictionary and no language setting. The package uses no
// clock, lock or I/O, so equal input gives equal results on every node.
package textindex

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Kind says how a token was derived from the text.
type Kind uint8

// The kinds of tokens.
const (
	Word Kind = iota // a run of letters and digits
	Bare             // the preceding Arabic word without its article and attached prefix
	Char             // one character of a script without spaces
	Pair             // two adjacent characters of such a script
)

// Token is a normalized search term.
type Token struct {
	Text string
	Kind Kind
	// Start and End are its byte range in the original text.
	Start, End int
}

// Tokens returns the tokens of a text, in the order of their ends.
//
// Text is normalized to NFKC and case-folded. Latin and Greek accents and Arabic and
// Hebrew vowel marks are removed; the marks of other scripts stay. Han, kana, Hangul,
// Thai, Lao, Khmer and Myanmar yield single characters and pairs instead of words.
func Tokens(text string) iter.Seq[Token] {
	return func(yield func(Token) bool) {
		t := tokenizer{yield: yield}
		for c := range foldedChars(text) {
			if t.add(c); t.stopped {
				return
			}
		}
		t.endWord()
	}
}

type tokenizer struct {
	yield      func(Token) bool
	stopped    bool
	word       []byte
	start, end int   // of word
	previous   Token // the Char before the current character, if its Text is not empty
}

func (t *tokenizer) emit(token Token) { t.stopped = t.stopped || !t.yield(token) }

func (t *tokenizer) add(c char) {
	switch {
	case c.r == dropped:
		t.end = c.end
	case Unspaced(c.r):
		t.endWord()
		current := Token{string(c.r), Char, c.start, c.end}
		if t.previous.Text != "" {
			t.emit(Token{t.previous.Text + current.Text, Pair, t.previous.Start, c.end})
		}
		t.emit(current)
		t.previous = current
	case unicode.IsLetter(c.r) || unicode.IsNumber(c.r) || len(t.word) > 0 && unicode.IsMark(c.r):
		if len(t.word) == 0 {
			t.start = c.start
		}
		t.word, t.end, t.previous = utf8.AppendRune(t.word, c.r), c.end, Token{}
	default:
		t.endWord()
		t.previous = Token{}
	}
}

// arabicArticles are the article, alone and after the prefixes "and", "with", "like", "so" and "for".
var arabicArticles = []string{"ال", "وال", "بال", "كال", "فال", "لل"}

func (t *tokenizer) endWord() {
	if len(t.word) == 0 {
		return
	}
	word := string(t.word)
	t.word = t.word[:0]
	t.emit(Token{word, Word, t.start, t.end})
	if word[0] < utf8.RuneSelf {
		return
	}
	for _, article := range arabicArticles {
		if rest, ok := strings.CutPrefix(word, article); ok && utf8.RuneCountInString(rest) >= 2 {
			t.emit(Token{rest, Bare, t.start, t.end})
			return
		}
	}
}

// Unspaced reports whether r is a letter or mark of a script in which spaces do not delimit words.
func Unspaced(r rune) bool {
	switch {
	case r < 0x0E00:
		return false
	case isCommonHan(r), r == 'ー', r == '〇':
		return true
	}
	return (unicode.IsLetter(r) || unicode.IsMark(r)) &&
		unicode.In(r, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Han, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
}

func isCommonHan(r rune) bool { return r >= 0x4E00 && r <= 0x9FFF }

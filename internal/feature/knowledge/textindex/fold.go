package textindex

import (
	"iter"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// dropped stands for a character that neither belongs to a token nor ends one.
const dropped = -1

// char is a folded character, with the byte range that it came from.
type char struct {
	r          rune
	start, end int
}

// replacements unify letters that Unicode does not decompose.
var replacements = map[rune]string{
	'ß': "ss", 'æ': "ae", 'œ': "oe", 'ø': "o", 'ł': "l", 'đ': "d", 'ħ': "h", 'ё': "е",
	'أ': "ا", 'إ': "ا", 'آ': "ا", 'ٱ': "ا", 'ى': "ي", 'ی': "ي", 'ک': "ك", 'ة': "ه",
}

// foldedChars normalizes a text one combining sequence at a time, which keeps the original positions.
func foldedChars(text string) iter.Seq[char] {
	return func(yield func(char) bool) {
		var folded []rune
		for start, end := 0, 0; start < len(text); start = end {
			if end = start + 1; text[start] < utf8.RuneSelf && (end == len(text) || text[end] < utf8.RuneSelf) {
				folded = append(folded[:0], unicode.ToLower(rune(text[start])))
			} else {
				end = start + max(1, norm.NFKC.NextBoundaryInString(text[start:], true))
				folded = folded[:0]
				for _, r := range norm.NFKC.String(text[start:end]) {
					folded = appendFolded(folded, r)
				}
			}
			for _, r := range folded {
				if !yield(char{r, start, end}) {
					return
				}
			}
		}
	}
}

func appendFolded(folded []rune, r rune) []rune {
	switch {
	case isCommonHan(r):
		return append(folded, r)
	case isIgnorable(r):
		return append(folded, dropped)
	case r >= '٠' && r <= '٩', r >= '۰' && r <= '۹':
		return append(folded, '0'+r&0xF)
	case r >= utf8.RuneSelf && unicode.In(r, unicode.Latin, unicode.Greek):
		r, _ = utf8.DecodeRuneInString(norm.NFD.String(string(r)))
	}
	r = unicode.ToLower(unicode.ToUpper(r)) // through the capital, so that ς equals σ
	if replacement, ok := replacements[r]; ok {
		return append(folded, []rune(replacement)...)
	}
	return append(folded, r)
}

// isIgnorable reports whether r is an accent, an optional vowel mark or an invisible character.
func isIgnorable(r rune) bool {
	const tatweel, zeroWidthSpace = 0x0640, 0x200B
	switch {
	case r >= 0x0300 && r <= 0x036F, r == tatweel:
		return true
	case r >= 0x0591 && r <= 0x06FF && unicode.Is(unicode.Mn, r): // Hebrew and Arabic
		return true
	}
	return r != zeroWidthSpace && unicode.In(r, unicode.Cf, unicode.Variation_Selector)
}

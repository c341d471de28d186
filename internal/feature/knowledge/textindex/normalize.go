package textindex

import "strings"

// Normalize returns text without the differences that a search ignores, such as case, accents
// and character width.
func Normalize(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for c := range foldedChars(text) {
		if c.r != dropped {
			b.WriteRune(c.r)
		}
	}
	return b.String()
}

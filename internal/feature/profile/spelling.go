package profile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
)

// People type a name with other punctuation than its owner. A query therefore loses its punctuation,
// and a name is also indexed as it is written without any.

var apostrophes = strings.NewReplacer("’", "'", "‘", "'", "ʼ", "'", "ʻ", "'", "´", "'", "`", "'", "′", "'", "׳", "'")

func normalize(text string) string { return textindex.Normalize(apostrophes.Replace(text)) }

// separates reports whether r can stand between the parts of a name. The exceptions belong to IDs and
// to the terms of a message search.
func separates(r rune) bool {
	return unicode.IsSpace(r) || unicode.IsPunct(r) && !strings.ContainsRune("@#%*_", r)
}

// queryWords returns the normalized words of a query. Punctuation counts only if there is nothing else.
func queryWords(query string) (words []string) {
	fields := strings.Fields(normalize(query))
	for _, field := range fields {
		if partOfUUID(field) && strings.ContainsFunc(field, unicode.IsDigit) {
			words = append(words, field)
			continue
		}
		words = append(words, strings.FieldsFunc(strings.ReplaceAll(field, "'", ""), separates)...)
	}
	if len(words) == 0 {
		return fields
	}
	return words
}

// joinedSpellings returns the words of a normalized name without their inner punctuation, as in
// "jeanluc", and its parts in scripts without spaces as one word, in both orders.
func joinedSpellings(name string) (spellings []string) {
	var unspaced []string
	for field := range strings.FieldsSeq(name) {
		parts := strings.FieldsFunc(field, separates)
		if len(parts) > 1 {
			spellings = append(spellings, strings.Join(parts, ""))
		}
		for _, part := range parts {
			if strings.ContainsFunc(part, textindex.Unspaced) {
				unspaced = append(unspaced, part)
			}
		}
	}
	if len(unspaced) < 2 {
		return spellings
	}
	forward := strings.Join(unspaced, "")
	slices.Reverse(unspaced)
	return append(spellings, forward, strings.Join(unspaced, ""))
}

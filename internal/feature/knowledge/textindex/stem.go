package textindex

import "strings"

// stem removes the English plural, past and -ing endings from a word, so that
// "shipped" finds "shipping". The result is only a key, and need not be a word.
func stem(word string) string {
	if len(word) < 4 || strings.ContainsFunc(word, func(r rune) bool { return r < 'a' || r > 'z' }) {
		return word
	}
	if !strings.HasSuffix(word, "ss") && !strings.HasSuffix(word, "us") && !strings.HasSuffix(word, "is") {
		word = strings.TrimSuffix(word, "s")
	}
	for _, ending := range [...]string{"ing", "ed"} {
		rest, ok := strings.CutSuffix(word, ending)
		if n := len(rest); ok && n >= 3 && strings.ContainsAny(rest, "aeiouy") && !strings.HasSuffix(word, "eed") {
			if n > 3 && rest[n-1] == rest[n-2] && !strings.Contains("flsz", rest[n-1:]) {
				rest = rest[:n-1]
			}
			word = rest
			break
		}
	}
	switch n := len(word); {
	case n > 3 && word[n-1] == 'e':
		return word[:n-1]
	case n > 3 && word[n-1] == 'y':
		return word[:n-1] + "i"
	}
	return word
}

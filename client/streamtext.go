package client

import "unicode/utf8"

// streamText collects written bytes as valid UTF-8 of a limited length.
type streamText struct {
	text    []byte
	partial []byte // the start of a character whose rest was not written yet
	limit   int
	full    bool // a character did not fit, and nothing is added any more
}

// write adds p and returns how many of its bytes were used. Each invalid byte becomes U+FFFD.
func (t *streamText) write(p []byte) int {
	rest := p
	if len(t.partial) > 0 {
		rest, t.partial = append(t.partial, p...), nil
	}
	for len(rest) > 0 && !t.full {
		if !utf8.FullRune(rest) {
			t.partial = append([]byte(nil), rest...)
			return len(p)
		}
		r, size := utf8.DecodeRune(rest)
		if t.add(r) {
			rest = rest[size:]
		}
	}
	return max(0, len(p)-len(rest))
}

func (t *streamText) add(r rune) bool {
	if t.full = t.full || len(t.text)+utf8.RuneLen(r) > t.limit; !t.full {
		t.text = utf8.AppendRune(t.text, r)
	}
	return !t.full
}

// flush replaces a character that will never be completed with U+FFFD.
func (t *streamText) flush() {
	if len(t.partial) > 0 {
		t.partial = nil
		t.add(utf8.RuneError)
	}
}

// from returns the text from the character at offset on, and where that character starts.
func (t *streamText) from(offset uint32) (uint32, string) {
	at := runeBoundary(t.text, int(min(offset, uint32(len(t.text)))))
	return uint32(at), string(t.text[at:])
}

// runeBoundary returns the last position up to at that is not inside a character.
func runeBoundary(text []byte, at int) int {
	at = max(0, min(at, len(text)))
	for at > 0 && at < len(text) && !utf8.RuneStart(text[at]) {
		at--
	}
	return at
}

package client

import (
	"testing"
	"unicode/utf8"
)

// However the input is cut, the text is its first characters, with U+FFFD for invalid bytes.
func FuzzStreamText(f *testing.F) {
	f.Add([]byte("aé你😀"), uint8(0), uint8(99))
	f.Add([]byte("a\xff\xe4\xbdb\xc0"), uint8(1), uint8(99))
	f.Add([]byte("你好a"), uint8(3), uint8(5))
	f.Fuzz(func(t *testing.T, input []byte, step, limit uint8) {
		text := streamText{limit: int(limit)}
		for rest := input; len(rest) > 0; {
			piece := rest[:min(len(rest), int(step)+1)]
			if n := text.write(piece); n != len(piece) && !text.full || !utf8.Valid(text.text) {
				t.Fatalf("wrote %d bytes of %q, and the text is %q", n, piece, text.text)
			}
			rest = rest[len(piece):]
		}
		if len(text.partial) > 0 {
			input = append(input[:len(input)-len(text.partial):len(input)-len(text.partial)], 0xff)
		}
		text.flush()
		whole := []byte(string([]rune(string(input))))
		if want := whole[:runeBoundary(whole, int(limit))]; string(text.text) != string(want) || text.full != (len(want) < len(whole)) {
			t.Errorf("got %q (full: %v), want %q", text.text, text.full, want)
		}
	})
}

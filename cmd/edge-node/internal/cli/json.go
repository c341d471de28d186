package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// newJSONEncoder returns an encoder whose output is safe in a terminal.
func newJSONEncoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(controlEscaper{w})
	e.SetEscapeHTML(false)
	return e
}

// WriteJSONLine writes a value as one line of JSON.
func WriteJSONLine(w io.Writer, value any) error { return newJSONEncoder(w).Encode(value) }

// controlEscaper escapes the control characters that JSON allows in strings. Each write must be
// whole JSON values, as those of a json.Encoder are.
type controlEscaper struct{ w io.Writer }

func (c controlEscaper) Write(p []byte) (int, error) {
	var safe []byte
	rest := p
	for i := bytes.IndexFunc(rest, isHiddenControl); i >= 0; i = bytes.IndexFunc(rest, isHiddenControl) {
		r, size := utf8.DecodeRune(rest[i:])
		safe, rest = fmt.Appendf(append(safe, rest[:i]...), `\u%04x`, r), rest[i+size:]
	}
	if safe != nil {
		rest = append(safe, rest...)
	}
	if _, err := c.w.Write(rest); err != nil {
		return 0, err
	}
	return len(p), nil
}

func isHiddenControl(r rune) bool {
	return r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Bidi_Control)
}

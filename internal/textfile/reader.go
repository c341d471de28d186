package textfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// An EncodingError reports a file that is not text in a supported encoding. It never quotes the
// file, which can contain secrets.
type EncodingError struct {
	File   string
	Line   int    // counted from 1
	Found  string // the encoding or file format
	Advice string
}

func (e *EncodingError) Error() string {
	return fmt.Sprintf("%s, line %d: found %s; %s", e.File, e.Line, e.Found, e.Advice)
}

const (
	saveAsUTF8 = "save the file as plain text in UTF-8"
	unpack     = "unpack the file first"

	foundLegacy = "text that is not UTF-8, probably Windows-1252 (ANSI, Latin-1) or another legacy encoding such as Windows-1251, Shift JIS or GBK"
	foundNUL    = "a NUL byte, as in binary data or in UTF-16 without a byte order mark"

	bom = '\uFEFF'
)

// otherFormats are the formats that users mistake for text files, by their first bytes.
var otherFormats = []struct{ magic, name, advice string }{
	{"\xff\xfe\x00\x00", "UTF-32", saveAsUTF8},
	{"\x00\x00\xfe\xff", "UTF-32", saveAsUTF8},
	{`{\rtf`, "rich text (RTF)", saveAsUTF8},
	{"%PDF-", "a PDF document", saveAsUTF8},
	{"\xd0\xcf\x11\xe0", "a Word or Excel document", saveAsUTF8},
	{"PK\x03\x04", "a ZIP archive or an Office document", "unpack the archive, or save the document as plain text in UTF-8"},
	{"\x28\xb5\x2f\xfd", "zstd compression", unpack},
	{"\xfd7zXZ\x00", "xz compression", unpack},
	{"BZh91AY", "bzip2 compression", unpack},
	{"7z\xbc\xaf", "a 7-Zip archive", unpack},
}

// hasPrefix reports whether in starts with prefix. It stops at the first byte that differs, so
// that it does not wait for more input from a terminal.
func hasPrefix(in *bufio.Reader, prefix string) bool {
	for i := range len(prefix) {
		if b, err := in.Peek(i + 1); err != nil || b[i] != prefix[i] {
			return false
		}
	}
	return true
}

// reader validates UTF-8 and normalizes line endings.
type reader struct {
	name    string
	in      *bufio.Reader
	line    int
	midLine bool   // the current line has text
	afterCR bool   // the previous character was "\r"
	out     []byte // validated text that the caller has not read
	buf     []byte // the memory of out
	err     error  // returned after out
}

func (r *reader) Read(p []byte) (int, error) {
	for len(r.out) == 0 && r.err == nil {
		r.buf = r.buf[:0]
		r.err = r.fill()
		r.out = r.buf
	}
	if len(r.out) == 0 {
		return 0, r.err
	}
	n := copy(p, r.out)
	r.out = r.out[n:]
	return n, nil
}

// fill appends the input that is available to buf. It waits only for the first character.
func (r *reader) fill() error {
	for len(r.buf) == 0 || len(r.buf) < bufferBytes && r.in.Buffered() > 0 {
		if r.copyASCII() {
			continue
		}
		c, size, err := r.in.ReadRune()
		afterCR := r.afterCR
		r.afterCR = c == '\r'
		switch {
		case errors.Is(err, errUTF16):
			return r.reject("damaged UTF-16")
		case err != nil:
			return err
		case c == utf8.RuneError && size == 1:
			// A damaged gzip stream can end inside a character.
			if _, err := r.in.Peek(utf8.UTFMax - 1); err != nil && err != io.EOF && !errors.Is(err, errUTF16) {
				return err
			}
			return r.reject(foundLegacy)
		case c == 0:
			return r.reject(foundNUL)
		case c == '\n' && afterCR:
		case c == '\n', c == '\r':
			r.buf = append(r.buf, '\n')
			r.line++
			r.midLine = false
		case c == bom && !r.midLine: // concatenated files have a BOM each
		default:
			r.buf = utf8.AppendRune(r.buf, c)
			r.midLine = true
		}
	}
	return nil
}

// copyASCII appends the buffered input up to the first byte that fill must look at, and reports whether there
// was any. Reading rune by rune would take a tenth of an import's CPU time.
func (r *reader) copyASCII() bool {
	text, _ := r.in.Peek(r.in.Buffered())
	n := 0
	for n < len(text) && text[n] >= ' ' && text[n] < utf8.RuneSelf {
		n++
	}
	if n == 0 {
		return false
	}
	r.buf, r.midLine, r.afterCR = append(r.buf, text[:n]...), true, false
	_, _ = r.in.Discard(n) // they are buffered
	return true
}

func (r *reader) reject(found string) error {
	return &EncodingError{File: r.name, Line: r.line, Found: found, Advice: saveAsUTF8}
}

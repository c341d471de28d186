// Package jsonl reads files of JSON objects for the import and replay commands.
//
// A file has one object per line, indented objects, or an array of objects. The package also
// converts the spellings of IDs, numbers and times that exporters use. Its errors name the line
// and the cause in the user's terms, never in those of the JSON parser.
package jsonl

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/starling-im/starling/internal/textfile"
)

// MaxObjectBytes limits one object. The largest message content fits, with every byte escaped.
const MaxObjectBytes = 256 << 10

// A Position locates an object in its file.
type Position struct {
	Line int // where the object starts, counted from 1
	Item int // index in the array, counted from 1; 0 outside an array
}

func (p Position) String() string {
	if p.Item > 0 {
		return fmt.Sprintf("line %d, item %d", p.Line, p.Item)
	}
	return fmt.Sprintf("line %d", p.Line)
}

// An Error reports an invalid line. The reader can continue after it.
type Error struct {
	File string
	Position
	Err error
}

func (e *Error) Error() string { return fmt.Sprintf("%s, %v: %v", e.File, e.Position, e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// Reader reads the objects of a file in order.
type Reader struct {
	name    string
	in      *bufio.Reader
	line    int      // of the next byte
	pos     Position // of the current object
	inArray bool
	items   int
	buf     []byte
}

// NewReader returns a reader of r, which has any encoding that package textfile accepts.
func NewReader(name string, r io.Reader) (*Reader, error) {
	text, err := textfile.NewReader(name, r)
	if err != nil {
		return nil, err
	}
	return &Reader{name: name, in: bufio.NewReader(text), line: 1}, nil
}

// Position returns the position of the object that was read last.
func (r *Reader) Position() Position { return r.pos }

// Wrap returns err as an error of the object that was read last.
func (r *Reader) Wrap(err error) *Error { return &Error{r.name, r.pos, err} }

// Next returns the next object, or io.EOF after the last. Errors other than [*Error] are final.
func (r *Reader) Next() (Object, error) {
	if err := r.seekObject(); err != nil {
		return nil, err
	}
	if err := r.scanObject(); err != nil {
		return nil, err
	}
	if !json.Valid(r.buf) {
		return nil, r.syntaxError()
	}
	object, err := splitObject(bytes.Clone(r.buf))
	if err != nil {
		return nil, r.Wrap(err)
	}
	return object, nil
}

// seekObject consumes the input up to and including the opening brace of the next object.
func (r *Reader) seekObject() error {
	for {
		c, err := r.in.ReadByte()
		r.pos = Position{Line: r.line}
		switch {
		case err == io.EOF && r.inArray:
			r.inArray = false
			return r.Wrap(errors.New(`the file ends before the closing "]" of the array`))
		case err != nil:
			return err
		case c == '\n':
			r.line++
		case c == ' ', c == '\t', c == ',':
		case c == '[' && !r.inArray:
			r.inArray = true
		case c == ']' && r.inArray:
			r.inArray = false
		case c == '{':
			if r.inArray {
				r.items++
				r.pos.Item = r.items
			}
			return nil
		default:
			_ = r.in.UnreadByte() // cannot fail after ReadByte
			start, _ := r.in.Peek(min(r.in.Buffered(), excerptBytes+1))
			start, _, _ = bytes.Cut(start, []byte("\n"))
			r.inArray = r.inArray && r.items > 0 // a log line such as "[12:00] hi" starts no array
			return r.skipLine(fmt.Errorf(`expected a JSON object such as {"room":"team",...}, found %q`, excerpt(start)))
		}
	}
}

// maxSkippedBytes limits the search for the end of an invalid line.
const maxSkippedBytes = 4 * MaxObjectBytes

// skipLine consumes the rest of the line, and reports cause for the current object. The error is
// final if the line does not end within maxSkippedBytes.
func (r *Reader) skipLine(cause error) error {
	for range maxSkippedBytes / r.in.Size() {
		switch _, err := r.in.ReadSlice('\n'); err {
		case bufio.ErrBufferFull:
		case nil, io.EOF:
			r.line++
			return r.Wrap(cause)
		default:
			return err
		}
	}
	return errors.New(r.Wrap(cause).Error())
}

// scanObject copies an object into buf, by matching its brackets.
func (r *Reader) scanObject() error {
	r.buf = append(r.buf[:0], '{')
	depth, last := 1, byte('{') // last is the latest byte outside strings that is not white space
	inString, escaped := false, false
	for depth > 0 {
		if inString && !escaped {
			r.copyText()
		}
		if len(r.buf) >= MaxObjectBytes {
			return r.skipLine(fmt.Errorf("the line is longer than %d KiB", MaxObjectBytes>>10))
		}
		c, err := r.in.ReadByte()
		if err == io.EOF {
			return r.Wrap(errors.New("the file ends in the middle of an object"))
		} else if err != nil {
			return err
		}
		r.buf = append(r.buf, c)
		switch {
		case c == '\n':
			r.line++
			if inString {
				return r.Wrap(errors.New(`a string has no closing quote; write a line break in a string as \n, and a quote as \"`))
			}
			canNest := last == ':' || last == '[' || last == ',' && depth > 1
			if next, _ := r.in.Peek(1); !canNest && string(next) == "{" {
				return r.Wrap(errors.New(`the object has no closing "}"`))
			}
		case escaped:
			escaped = false
		case inString:
			inString, escaped = c != '"', c == '\\'
		case c != ' ' && c != '\t':
			last, inString = c, c == '"'
			if c == '{' || c == '[' {
				depth++
			} else if c == '}' || c == ']' {
				depth--
			}
		}
	}
	return nil
}

// copyText copies the buffered text of a string up to the first byte that scanObject must look at.
func (r *Reader) copyText() {
	text, _ := r.in.Peek(min(r.in.Buffered(), MaxObjectBytes-len(r.buf)))
	n := 0
	for n < len(text) && !endsText(text[n]) {
		n++
	}
	r.buf = append(r.buf, text[:n]...)
	_, _ = r.in.Discard(n) // they are buffered
}

func endsText(c byte) bool { return c == '"' || c == '\\' || c == '\n' }

// syntaxError explains why buf is not valid JSON.
func (r *Reader) syntaxError() error {
	at := 0
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(r.buf, new(any))); ok {
		at = max(0, int(syntax.Offset)-1)
	}
	before, rest := r.buf[:at], r.buf[at:]
	r.pos.Line += bytes.Count(before, []byte("\n"))
	rest, _, _ = bytes.Cut(rest, []byte("\n"))
	advice := "check the quotes, commas and colons"
	switch text, previous := string(rest), string(bytes.TrimSpace(before)); {
	case strings.HasPrefix(text, "'"), strings.HasPrefix(text, "“"), strings.HasPrefix(text, "„"), strings.HasSuffix(previous, "{"):
		advice = "put keys and strings in straight double quotes"
	case bytes.HasSuffix(before, []byte(`\`)):
		advice = `write a backslash as \\`
	case text != "" && text[0] < ' ':
		advice = `write a tab as \t, and other control characters as \u escapes`
	case strings.HasSuffix(previous, ",") && strings.IndexAny(text, "}]") == 0:
		advice = "remove the comma before the closing bracket"
	case strings.HasPrefix(text, "NaN"), strings.HasPrefix(text, "None"), strings.HasPrefix(text, "True"), strings.HasPrefix(text, "False"):
		advice = "write null, true or false"
	}
	return r.Wrap(fmt.Errorf("the JSON is not valid at %q: %s", excerpt(rest), advice))
}

// excerptBytes limits the input that an error quotes.
const excerptBytes = 40

func excerpt(text []byte) string {
	if len(text) <= excerptBytes {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:excerptBytes]), "") + "..."
}

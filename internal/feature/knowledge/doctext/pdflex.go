package doctext

import (
	"bytes"
	"encoding/hex"
	"iter"
	"regexp"
	"strconv"
	"strings"
)

// maxOperands limits the values that wait for an operator.
const maxOperands = 1 << 18

// operand is a number, a string, a name, or the items of an array or a dictionary.
type operand struct {
	kind   byte // '0', '(', '/' or '['
	number float64
	text   string
	items  []operand
}

// inlineImageEnd matches the operator EI, if text rather than more image data follows it.
var inlineImageEnd = regexp.MustCompile(`[\s>]EI(\s[\s!-~]{8}|\s[\s!-~]*$|$)`)

// operations parses a content stream or a CMap into operators with their operands, which are valid until the next one.
func operations(data []byte) iter.Seq2[string, []operand] {
	return func(yield func(string, []operand) bool) {
		var stack []operand
		var open []int // where the unfinished arrays start in stack
		for count := 0; len(data) > 0; {
			if len(open) > maxNesting || count > maxOperands {
				panic("too many operands")
			}
			c, n, value := data[0], 1, operand{}
			switch {
			case c <= ' ':
			case c == '%':
				if n = bytes.IndexAny(data, "\r\n"); n < 0 {
					return
				}
			case c == '(':
				value, n = literalString(data)
			case c == '[', bytes.HasPrefix(data, []byte("<<")):
				if open = append(open, len(stack)); c == '<' {
					n = 2
				}
			case (c == ']' || bytes.HasPrefix(data, []byte(">>"))) && len(open) > 0:
				start := open[len(open)-1]
				value = operand{kind: '[', items: append([]operand(nil), stack[start:]...)}
				if stack, open = stack[:start], open[:len(open)-1]; c == '>' {
					n = 2
				}
			case c == '<':
				value, n = hexString(data)
			default:
				if value, n = word(data); value.kind != 0 || len(open) > 0 {
					break
				}
				if value.text == "ID" {
					end := inlineImageEnd.FindIndex(data)
					if end == nil {
						return
					}
					n = end[0] + len(" EI")
				}
				if !yield(value.text, stack) {
					return
				}
				stack, count = stack[:0], 0
			}
			if data = data[n:]; value.kind != 0 {
				stack, count = append(stack, value), count+1
			}
		}
	}
}

// word reads a name, a number, or an operator, which has no kind.
func word(data []byte) (operand, int) {
	n := 1
	for n < len(data) && data[n] > ' ' && strings.IndexByte("()<>[]{}/%", data[n]) < 0 {
		n++
	}
	switch text := string(data[:n]); {
	case text[0] == '/':
		return operand{kind: '/', text: unescapeName(text[1:])}, n
	case strings.IndexByte("+-.0123456789", text[0]) >= 0:
		number, _ := strconv.ParseFloat(text, 64) // viewers read a malformed number as 0 too
		return operand{kind: '0', number: number}, n
	default:
		return operand{text: text}, n
	}
}

func unescapeName(name string) string {
	if !strings.Contains(name, "#") {
		return name
	}
	parts := strings.Split(name, "#")
	for i, part := range parts[1:] {
		if c, err := hex.DecodeString(part[:min(2, len(part))]); err == nil && len(c) == 1 {
			parts[i+1] = string(c) + part[2:]
		}
	}
	return strings.Join(parts, "")
}

func hexString(data []byte) (operand, int) {
	digits, _, _ := bytes.Cut(data[1:], []byte(">"))
	text, _ := hex.DecodeString(string(bytes.Join(bytes.Fields(digits), nil)) + "0") // an odd last digit is padded
	return operand{kind: '(', text: string(text)}, min(len(data), len(digits)+2)
}

func literalString(data []byte) (operand, int) {
	var text []byte
	n := 1
	for depth := 1; n < len(data); {
		c := data[n]
		switch n++; {
		case c == '(':
			depth++
		case c == ')':
			if depth--; depth == 0 {
				return operand{kind: '(', text: string(text)}, n
			}
		case c == '\\' && n < len(data):
			var length int
			text, length = appendEscape(text, data[n:])
			n += length
			continue
		}
		text = append(text, c)
	}
	return operand{kind: '(', text: string(text)}, n
}

// appendEscape appends what follows a backslash, and returns its length.
func appendEscape(text, data []byte) (_ []byte, n int) {
	var code byte
	for ; n < min(3, len(data)) && data[n] >= '0' && data[n] <= '7'; n++ {
		code = code<<3 | (data[n] - '0')
	}
	switch i := strings.IndexByte("nrtbf", data[0]); {
	case n > 0:
		return append(text, code), n
	case i >= 0:
		return append(text, "\n\r\t\b\f"[i]), 1
	case bytes.HasPrefix(data, []byte("\r\n")):
		return text, 2
	case data[0] == '\r', data[0] == '\n':
		return text, 1
	}
	return append(text, data[0]), 1
}

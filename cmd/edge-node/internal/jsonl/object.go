package jsonl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Object maps keys, in lower case, to valid JSON values.
type Object map[string][]byte

// splitObject splits a valid JSON object. Unlike encoding/json, it rejects a repeated key.
func splitObject(data []byte) (Object, error) {
	object := Object{}
	for rest := bytes.TrimSpace(data[1:]); len(rest) > 0 && rest[0] != '}'; {
		var rawKey, value []byte
		rawKey, rest = cutValue(rest)
		value, rest = cutValue(rest)
		key := strings.ToLower(strings.TrimSpace(unquote(rawKey)))
		if old, repeated := object[key]; repeated && !bytes.Equal(old, value) {
			return nil, fmt.Errorf("the key %q appears twice with different values", key)
		}
		object[key] = value
	}
	return object, nil
}

// cutValue cuts the first key or value, and the separator after it, from a valid object or array.
func cutValue(data []byte) (value, rest []byte) {
	depth, inString := 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case inString && c == '\\':
			i++
		case inString, c == '"':
			inString = inString != (c == '"')
		case c == '{', c == '[':
			depth++
		case depth == 0 && (c == ':' || c == ',' || c == '}' || c == ']'):
			return bytes.TrimSpace(data[:i]), bytes.TrimSpace(data[i+1:])
		case c == '}', c == ']':
			depth--
		}
	}
	return data, nil
}

// unquote decodes a valid JSON string.
func unquote(raw []byte) (text string) {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1])
	}
	_ = json.Unmarshal(raw, &text) // raw is valid
	return text
}

// hasLoneSurrogate reports whether a valid JSON string escapes half of a UTF-16 pair.
// encoding/json would replace that half with U+FFFD, and different names would become equal.
func hasLoneSurrogate(raw []byte) bool {
	escapeAt := func(i int) rune {
		if !bytes.HasPrefix(raw[i:], []byte(`\u`)) {
			return 0
		}
		n, _ := strconv.ParseUint(string(raw[i+2:i+6]), 16, 16)
		return rune(n)
	}
	for i := 0; i < len(raw); i++ {
		if raw[i] != '\\' {
			continue
		}
		if c := escapeAt(i); utf16.IsSurrogate(c) {
			if i += 6; utf16.DecodeRune(c, escapeAt(i)) == utf8.RuneError {
				return true
			}
		}
		i++
	}
	return false
}

// Fields converts the values of an object. Each method consumes its key, and returns the zero
// value if the key is missing or null. Err reports the first value that could not be converted.
type Fields struct {
	object Object
	prefix string // of keys in errors, such as "detail."
	err    *error // shared with nested objects
}

// NewFields returns the fields of an object, which it modifies.
func NewFields(object Object) Fields { return Fields{object: object, err: new(error)} }

// Err returns the first error of these fields and of nested fields.
func (f Fields) Err() error { return *f.err }

// Fail records that the value of a key is invalid.
func (f Fields) Fail(key string, value []byte, problem string) {
	if *f.err == nil {
		*f.err = fmt.Errorf("%q is %s: %s", f.prefix+key, excerpt(bytes.Join(bytes.Fields(value), []byte(" "))), problem)
	}
}

// Has reports whether a key is unconsumed and not null.
func (f Fields) Has(key string) bool { return f.object[key] != nil && string(f.object[key]) != "null" }

// Unused returns the keys that were not consumed, sorted.
func (f Fields) Unused() (keys []string) {
	for key := range f.object {
		keys = append(keys, f.prefix+key)
	}
	slices.Sort(keys)
	return keys
}

// Take consumes a key and returns its JSON value, or nil.
func (f Fields) Take(key string) []byte {
	value, found := f.object[key]
	if !found { // most keys are absent, and a deletion would search again
		return nil
	}
	delete(f.object, key)
	if string(value) == "null" {
		return nil
	}
	return value
}

// Text returns a string. A number or a boolean is returned as it is written.
func (f Fields) Text(key string) string { return f.text(key, f.Take(key)) }

func (f Fields) text(key string, value []byte) string {
	switch {
	case value == nil:
	case value[0] == '{', value[0] == '[':
		f.Fail(key, value, "must be a string")
	case value[0] != '"':
		return string(value)
	case hasLoneSurrogate(value):
		f.Fail(key, value, `it has an unpaired \uD800-\uDFFF escape, which is half of a character; remove the escape`)
	default:
		return unquote(value)
	}
	return ""
}

// ID returns a string, or a number of any size. The values 7, 7.0 and "7" are the same ID.
// A string is converted to Unicode normal form C, which rooms require and macOS does not always write.
func (f Fields) ID(key string) string { return f.id(key, f.Take(key)) }

func (f Fields) id(key string, value []byte) string {
	value = unwrap(value)
	if value != nil && strings.IndexByte("{[tf", value[0]) >= 0 {
		f.Fail(key, value, "must be a string or a number")
		return ""
	}
	text := f.text(key, value)
	if value != nil && value[0] != '"' && strings.ContainsAny(text, ".eE") {
		if n, ok := parseNumber(text); ok && n.IsInt() {
			return n.Num().String()
		}
	}
	return norm.NFC.String(text)
}

// unwrap returns the value inside MongoDB's extended JSON, such as {"$oid":"..."} or {"$date":...}.
func unwrap(value []byte) []byte {
	if value == nil || value[0] != '{' {
		return value
	}
	if object, err := splitObject(value); err == nil && len(object) == 1 {
		for _, key := range []string{"$oid", "$date", "$numberlong", "$numberint"} {
			if inner := object[key]; inner != nil && string(inner) != "null" {
				return unwrap(inner)
			}
		}
	}
	return value
}

// IDs returns an array of IDs.
func (f Fields) IDs(key string) (ids []string) {
	value := f.Take(key)
	if value == nil {
		return nil
	}
	if value[0] != '[' {
		f.Fail(key, value, `must be an array such as ["ann"]`)
		return nil
	}
	for rest := bytes.TrimSpace(value[1:]); len(rest) > 0 && rest[0] != ']'; {
		var item []byte
		if item, rest = cutValue(rest); string(item) == "null" {
			f.Fail(key, value, "must not contain null")
		}
		ids = append(ids, f.id(key, item))
	}
	return ids
}

// Count returns a whole number from 0 to limit.
func (f Fields) Count(key string, limit int64) int64 {
	value := f.Take(key)
	text := strings.TrimSpace(f.text(key, value))
	if text == "" {
		return 0
	}
	n, ok := parseNumber(text)
	if !ok || !n.IsInt() || n.Sign() < 0 || n.Num().Cmp(big.NewInt(limit)) > 0 {
		f.Fail(key, value, fmt.Sprintf("must be a whole number from 0 to %d, without separators", limit))
		return 0
	}
	return n.Num().Int64()
}

// Bool returns a boolean. Databases also export booleans as 0 and 1, or as strings.
func (f Fields) Bool(key string) bool {
	value := f.Take(key)
	switch strings.ToLower(strings.TrimSpace(f.text(key, value))) {
	case "true", "1", "t", "yes":
		return true
	case "false", "0", "f", "no", "":
	default:
		f.Fail(key, value, "must be true or false")
	}
	return false
}

// Nested returns the fields of an object.
func (f Fields) Nested(key string) Fields {
	nested := Fields{prefix: f.prefix + key + ".", err: f.err}
	var err error
	switch value := f.Take(key); {
	case value == nil:
	case value[0] != '{':
		f.Fail(key, value, "must be an object")
	default:
		if nested.object, err = splitObject(value); err != nil {
			f.Fail(key, value, err.Error())
		}
	}
	return nested
}

// decimal matches a number. The bounds keep exact arithmetic cheap.
var decimal = regexp.MustCompile(`^[-+]?\d{1,64}(\.\d{0,64})?([eE][-+]?\d{1,2})?$`)

// parseNumber parses a decimal number without rounding.
func parseNumber(text string) (*big.Rat, bool) {
	if !decimal.MatchString(text) {
		return nil, false
	}
	return new(big.Rat).SetString(text)
}

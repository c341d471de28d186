package quickjs

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
)

const (
	sourceMapPrefix = "\n//# sourceMappingURL=data:application/json;base64,"
	base64Digits    = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
)

// sourceMap is a source map (ECMA-426) in base64, or empty. It is decoded for each error and
// not kept, so that an instance needs no memory for it.
type sourceMap []byte

// splitSourceMap separates code from the inline source map on its last line.
func splitSourceMap(code []byte) ([]byte, sourceMap) {
	trimmed := bytes.TrimRight(code, "\r\n")
	if start := bytes.LastIndexByte(trimmed, '\n'); start >= 0 {
		if encoded, ok := bytes.CutPrefix(trimmed[start:], []byte(sourceMapPrefix)); ok {
			return code[:start], encoded
		}
	}
	return code, nil
}

// translate moves frames to their original positions, and drops those that have none, such as
// the bundler's helpers. Without a valid map, it returns them unchanged.
func (m sourceMap) translate(frames []frame) []frame {
	if len(m) == 0 || len(frames) == 0 {
		return frames
	}
	var decoded struct {
		Sources, SourcesContent []string
		Mappings                string
	}
	data, err := base64.StdEncoding.AppendDecode(nil, m)
	if err != nil || json.Unmarshal(data, &decoded) != nil {
		return frames
	}
	found := make([]*mapping, len(frames))
	eachMapping(decoded.Mappings, func(at mapping) {
		for i, f := range frames {
			// The last mapping that starts at or before the column, or else the first of the line.
			if at.line == f.line-1 && (found[i] == nil || at.column < f.column) {
				found[i] = new(at)
			}
		}
	})
	var original []frame
	for i, at := range found {
		if at == nil || at.source < 0 || at.source >= len(decoded.Sources) {
			continue
		}
		f := frame{function: frames[i].function, file: decoded.Sources[at.source], line: at.sourceLine + 1, column: at.sourceColumn + 1}
		if at.source < len(decoded.SourcesContent) {
			f.source = decoded.SourcesContent[at.source]
		}
		original = append(original, f)
	}
	return original
}

// A mapping ties a position in generated code to one in a source. All fields start at 0.
type mapping struct{ line, column, source, sourceLine, sourceColumn int }

// eachMapping decodes the "mappings" of a source map, up to the first invalid character.
// Lines end with ";" and segments with ",". A segment is a list of differences to the previous
// one, each a variable-length number with five bits per digit and the sign in its lowest bit.
func eachMapping(mappings string, visit func(mapping)) {
	var at mapping
	fields := [...]*int{&at.column, &at.source, &at.sourceLine, &at.sourceColumn}
	var field, value, shift int
	for _, c := range []byte(mappings + ";") {
		if c == ',' || c == ';' {
			if field >= len(fields) {
				visit(at)
			}
			if field, value, shift = 0, 0, 0; c == ';' {
				at.line, at.column = at.line+1, 0
			}
			continue
		}
		digit := strings.IndexByte(base64Digits, c)
		if digit < 0 || shift > 30 {
			return
		}
		value |= (digit & 31) << shift
		if shift += 5; digit&32 != 0 {
			continue
		}
		if field < len(fields) {
			*fields[field] += (value >> 1) * (1 - 2*(value&1))
		}
		field, value, shift = field+1, 0, 0
	}
}

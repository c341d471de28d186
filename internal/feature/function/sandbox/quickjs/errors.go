package quickjs

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// ErrorKind classifies an Error.
type ErrorKind int

// The kinds of errors.
const (
	Exception ErrorKind = iota // the guest threw, or waits for ever
	OutOfMemory
	StackOverflow
)

// Error is a failure of the guest's code.
type Error struct {
	Kind ErrorKind
	// Message starts with "FILE:LINE:COLUMN: " if the position is known. The source line and
	// the callers then follow on further lines. It contains the guest's text.
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Limits of an error's message.
const (
	maxFrames      = 6
	maxMessageText = 1000 // bytes of the exception's own message
	maxSourceText  = 160  // bytes of the source line, and of a file or function name
)

func (v *VM) outOfMemory() *Error {
	return &Error{OutOfMemory, fmt.Sprintf("out of memory: JavaScript values may use %d MiB", v.heapBytes>>20)}
}

// thrown returns the error for a thrown value, and frees the value.
func (v *VM) thrown(value handle, note string) error {
	h := v.apply(v.explain, value)
	explanation := v.readString(h)
	v.free(h)
	if v.trap != nil {
		return v.trap
	}
	return v.exception(explanation, note)
}

// exception returns the error for a result of the prelude's explain.
func (v *VM) exception(explanation []byte, note string) error {
	var thrown struct{ Text, Stack string }
	if json.Unmarshal(explanation, &thrown) != nil {
		thrown.Text = "an exception that cannot be shown"
	}
	e := &Error{Exception, shorten(thrown.Text, maxMessageText) + note}
	switch {
	case strings.HasPrefix(thrown.Text, "InternalError: out of memory"):
		e, v.unsafe = v.outOfMemory(), true
	case thrown.Text == "RangeError: Maximum call stack size exceeded":
		e.Kind, v.unsafe = StackOverflow, true
	}
	frames := v.frames(thrown.Stack)
	if len(frames) == 0 {
		return e
	}
	e.Message = frames[0].position() + ": " + e.Message
	if line := frames[0].excerpt(); line != "" {
		e.Message += fmt.Sprintf("\n  %d | %s", frames[0].line, line)
	}
	for i, f := range frames {
		if len(frames) > 1 && (i == 0 || f != frames[i-1]) {
			e.Message += fmt.Sprintf("\n  at %s (%s)", shorten(f.function, maxSourceText), f.position())
		}
	}
	return e
}

// A frame is a position in the guest's code. Lines and columns start at 1.
type frame struct {
	function, file string
	line, column   int
	source         string // the text of the file
}

func (f frame) position() string {
	return fmt.Sprintf("%s:%d:%d", shorten(f.file, maxSourceText), f.line, f.column)
}

// excerpt returns the frame's source line, or the part of a long line around the column.
func (f frame) excerpt() string {
	number := 0
	for line := range strings.Lines(f.source) {
		if number++; number < f.line {
			continue
		}
		if start := f.column - maxSourceText/2; len(line) > maxSourceText && start > 0 && start < len(line) {
			line = "…" + strings.ToValidUTF8(line[start:], "")
		}
		return shorten(strings.TrimSpace(line), maxSourceText)
	}
	return ""
}

var framePattern = regexp.MustCompile(`(?m)^ +at (?:(.*) \()?` + regexp.QuoteMeta(moduleName) + `:(\d{1,8}):(\d{1,8})\)?$`)

// frames returns the guest's frames in a stack trace, innermost first, at their original positions.
func (v *VM) frames(stack string) []frame {
	var frames []frame
	for _, m := range framePattern.FindAllStringSubmatch(stack, maxFrames) {
		f := frame{function: m[1], file: moduleName}
		f.line, _ = strconv.Atoi(m[2])
		f.column, _ = strconv.Atoi(m[3])
		frames = append(frames, f)
	}
	if len(frames) == 0 || v.Meter != nil && !v.Meter(len(v.sourceMap)) {
		return frames
	}
	return v.sourceMap.translate(frames)
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

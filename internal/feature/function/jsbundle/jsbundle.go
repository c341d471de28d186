// Package jsbundle turns the JavaScript or TypeScript of a function into one ES module without
// imports. The module ends with an inline source map that includes the sources, under names that
// are relative to the function's file. Types are removed, not checked.
package jsbundle

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"
)

// target is the newest syntax that the engine runs in full. Newer syntax is rewritten.
const target = api.ES2024

// Limits of an error's message.
const (
	maxErrors    = 5
	maxLineBytes = 160
	maxTextBytes = 400
)

// loaders maps the extensions of source files to their languages.
var loaders = map[string]api.Loader{
	".js": api.LoaderJS, ".mjs": api.LoaderJS, ".cjs": api.LoaderJS,
	".ts": api.LoaderTS, ".mts": api.LoaderTS, ".cts": api.LoaderTS,
}

// IsSource reports whether a file name has the extension of JavaScript or TypeScript.
func IsSource(filename string) bool {
	_, ok := loaders[strings.ToLower(path.Ext(filename))]
	return ok
}

// failure joins esbuild's errors. Each is "FILE:LINE:COLUMN: text", followed by the source line.
func failure(messages []api.Message) error {
	var lines []string
	for _, m := range messages[:min(len(messages), maxErrors)] {
		text := shorten(m.Text, maxTextBytes)
		at := m.Location
		if at == nil {
			lines = append(lines, text)
			continue
		}
		offset := min(max(at.Column, 0), len(at.LineText))
		lines = append(lines, fmt.Sprintf("%s:%d:%d: %s", at.File, at.Line, utf8.RuneCountInString(at.LineText[:offset])+1, text))
		line, _, _ := strings.Cut(at.LineText, "\n")
		if len(line) > maxLineBytes && offset > maxLineBytes/2 && offset <= len(line) {
			line = "…" + strings.ToValidUTF8(line[offset-maxLineBytes/2:], "")
		}
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, fmt.Sprintf("  %d | %s", at.Line, shorten(line, maxLineBytes)))
		}
	}
	if len(messages) > maxErrors {
		lines = append(lines, fmt.Sprintf("and %d more errors", len(messages)-maxErrors))
	}
	return errors.New(strings.Join(lines, "\n"))
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

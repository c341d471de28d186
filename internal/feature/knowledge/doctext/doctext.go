// Package doctext extracts the text of Markdown, plain text, HTML, PDF and DOCX files.
// The result is Markdown as far as headings go, with blank lines between paragraphs.
//
// It bounds the time and the decompressed size of a file, but the PDF library has no
// bound on memory. So a node's own process passes it only files for which IsPlain is true.
package doctext

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/internal/textfile"
)

const (
	// MaxFileBytes limits a file.
	MaxFileBytes = 128 << 20
	// maxExpandedBytes limits the data that is decompressed from one file.
	maxExpandedBytes = 256 << 20
)

var errExpanded = fmt.Errorf("its content expands to more than %d MiB: split the document", maxExpandedBytes>>20)

var (
	htmlExtensions = []string{".html", ".htm", ".xhtml"}
	extensions     = append([]string{".md", ".markdown", ".mdx", ".txt", ".text", ".rst", ".pdf", ".docx", ".doc"}, htmlExtensions...)
	htmlStart      = regexp.MustCompile(`(?i)^\x{FEFF}?\s*(<\?xml[^>]*>\s*)?<(!doctype html|html[\s>])`)
)

// IsDocument reports whether a file name has the extension of a document, which includes the unsupported .doc.
func IsDocument(name string) bool { return slices.Contains(extensions, extensionOf(name)) }

func extensionOf(name string) string { return strings.ToLower(filepath.Ext(name)) }

// Read returns the text of a file. An error names the file and the cause.
func Read(path string) (string, error) {
	f, err := textfile.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var data []byte
	info, err := f.Stat()
	if err == nil && info.Size() <= MaxFileBytes {
		data, err = io.ReadAll(io.LimitReader(f, MaxFileBytes+1))
	}
	if err != nil {
		return "", err
	}
	if info.Size() > MaxFileBytes || len(data) > MaxFileBytes {
		return "", fmt.Errorf("%s is larger than %d MiB: split the document", path, MaxFileBytes>>20)
	}
	return Extract(path, data)
}

// Extract returns the text of a file's content, which is never blank. The first
// bytes decide the format; where they do not, the extension of name does.
func Extract(name string, data []byte) (string, error) { return extract(name, data, false) }

func extract(name string, data []byte, comments bool) (text string, err error) {
	head, extension := data[:min(len(data), 1024)], extensionOf(name)
	switch {
	case len(data) == 0:
		err = errors.New("the file is empty")
	case bytes.HasPrefix(head, []byte("%PDF-")), extension == ".pdf" && bytes.Contains(head, []byte("%PDF-")):
		text, err = pdfText(data[bytes.Index(head, []byte("%PDF-")):], comments, time.Now().Add(pdfTimeout))
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		text, err = docxText(data)
	case bytes.HasPrefix(head, []byte("\xd0\xcf\x11\xe0")):
		err = errors.New("this is an old Office format such as .doc, or a password-protected Office file: save it as DOCX or PDF without a password")
	case extension == ".pdf", extension == ".docx":
		err = fmt.Errorf("the content is not %s, despite the file's name", strings.ToUpper(extension[1:]))
	case isBinary(head):
		err = errors.New("this is a binary file, or UTF-16 without a byte order mark: use PDF, DOCX, or Markdown, text or HTML in UTF-8")
	default:
		isPage := isHTML(name, head)
		if isPage {
			data = fromDeclaredCharset(data)
		}
		if data, err = textfile.Decode(name, data); err != nil {
			return "", err // it has the name
		}
		if text = string(data); isPage {
			text, err = htmlText(text)
		}
	}
	if text = clean(text); err == nil && text == "" {
		err = errors.New("the file has no text")
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// IsPlain reports whether Extract and ExtractAttached need no parser for a file.
func IsPlain(name string, data []byte) bool {
	data, _ = recode(name, data) // another encoding may hide the start of a format
	head := data[:min(len(data), 1024)]
	return !isPacked(head) && !isHTML(name, head) && !IsMail(name)
}

// isPacked reports whether a file may be a PDF or compressed.
func isPacked(head []byte) bool {
	return bytes.Contains(head, []byte("%PDF-")) || startsWith(head, "PK\x03\x04", "\x1f\x8b")
}

func isHTML(name string, head []byte) bool {
	return slices.Contains(htmlExtensions, extensionOf(name)) || htmlStart.Match(head)
}

// isBinary reports whether data has a NUL byte, and is nothing that package textfile reads or explains.
func isBinary(head []byte) bool {
	return bytes.IndexByte(head, 0) >= 0 && !startsWith(head, "\xff\xfe", "\xfe\xff", "\x00\x00\xfe\xff", "\x1f\x8b")
}

// terminalEscape matches the codes for colors and cursor movement, as in saved program output.
var terminalEscape = regexp.MustCompile("\x1b\\[[0-9;?]*[A-Za-z]")

// clean removes terminal escapes, replaces other control characters with spaces, and trims the text.
func clean(text string) string {
	text = terminalEscape.ReplaceAllString(text, "")
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case r == '\f':
			return '\n'
		case r != '\n' && r != '\t' && unicode.IsControl(r):
			return ' '
		}
		return r
	}, text))
}

// writer builds text in which separators are written only between words.
type writer struct {
	text      strings.Builder
	separator string // the strongest one since the last word
	prefix    string // precedes the next word, such as the marks of a heading
}

// The separators, from the weakest.
const (
	space     = " "
	cell      = " | "
	line      = "\n"
	paragraph = "\n\n"
)

func (w *writer) separate(separator string) {
	order := []string{"", space, cell, line, paragraph}
	if slices.Index(order, separator) > slices.Index(order, w.separator) {
		w.separator = separator
	}
}

// verbatim writes text with its white space.
func (w *writer) verbatim(text string) {
	if w.text.Len() > 0 {
		w.text.WriteString(w.separator)
	}
	w.text.WriteString(w.prefix)
	w.text.WriteString(text)
	w.separator, w.prefix = "", ""
}

// words writes text with each run of white space as one space.
func (w *writer) words(text string) {
	for text != "" {
		if rest := strings.TrimLeftFunc(text, unicode.IsSpace); len(rest) < len(text) {
			w.separate(space)
			text = rest
			continue
		}
		end := strings.IndexFunc(text, unicode.IsSpace)
		if end < 0 {
			end = len(text)
		}
		w.verbatim(text[:end])
		text = text[end:]
	}
}

func headingMarks(level int) string { return strings.Repeat("#", min(level, 6)) + " " }

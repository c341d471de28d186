package doctext

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/text/encoding/htmlindex"
)

var (
	declaredCharset = regexp.MustCompile(`(?i)<(?:meta\s[^>]*charset|\?xml\s[^>]*encoding)\s*=\s*["']?\s*([\w:.-]+)`)
	hiddenStyle     = regexp.MustCompile(`(?i)display\s*:\s*none`)

	skippedElements   = strings.Fields("script style noscript template svg nav iframe noframes noembed select button rt rp")
	paragraphElements = strings.Fields("title p pre blockquote table ul ol dl section article header footer main aside figure hr form details address fieldset")
	lineElements      = strings.Fields("div br li tr dt dd caption figcaption summary legend center")
)

// fromDeclaredCharset converts a page to UTF-8. A page that is UTF-8 already stays, whatever
// it declares, because editors change the encoding and leave the declaration.
func fromDeclaredCharset(data []byte) []byte {
	match := declaredCharset.FindSubmatch(data[:min(len(data), 16<<10)])
	if match == nil || utf8.Valid(data) && !bytes.Contains(data, []byte("\x1b$B")) { // ISO-2022-JP is valid UTF-8
		return data
	}
	encoding, err := htmlindex.Get(string(match[1]))
	if err != nil {
		return data
	}
	if name, _ := htmlindex.Name(encoding); strings.HasPrefix(name, "utf-") || name == "replacement" {
		return data
	}
	if converted, err := encoding.NewDecoder().Bytes(data); err == nil {
		return converted
	}
	return data
}

// selfClosed matches XHTML's empty elements that would swallow the rest of a page in HTML.
var selfClosed = regexp.MustCompile(`(?i)<(script|style|title|iframe|textarea)(\s[^<>]*)?/>`)

func htmlText(page string) (string, error) {
	root, err := html.Parse(strings.NewReader(selfClosed.ReplaceAllString(page, "")))
	if err != nil {
		return "", fmt.Errorf("invalid HTML: %w", err)
	}
	var w writer
	writeNode(&w, root, false)
	return w.text.String(), nil
}

// writeNode writes what a reader sees of a node. In a table cell or heading, inline keeps it on one line.
func writeNode(w *writer, n *html.Node, inline bool) {
	separator := ""
	switch name := n.Data; {
	case n.Type == html.TextNode:
		w.words(n.Data)
	case n.Type != html.ElementNode:
	case slices.Contains(skippedElements, name), slices.ContainsFunc(n.Attr, hides):
		return
	case name == "pre":
		writeCode(w, n)
		return
	case name == "img":
		if i := slices.IndexFunc(n.Attr, func(a html.Attribute) bool { return a.Key == "alt" }); i >= 0 {
			w.words(" " + n.Attr[i].Val + " ")
		}
	case name == "td", name == "th":
		w.separate(cell)
		inline = !isLayoutCell(n)
	case len(name) == 2 && name[0] == 'h' && name[1] >= '1' && name[1] <= '6':
		w.separate(paragraph)
		w.prefix, inline = headingMarks(int(name[1]-'0')), true
		defer func() { w.prefix, w.separator = "", paragraph }()
	case slices.Contains(paragraphElements, name):
		separator = paragraph
	case slices.Contains(lineElements, name):
		if separator = line; name == "li" && !inline {
			w.prefix = "- "
			defer func() { w.prefix = "" }()
		}
	}
	if inline && separator != "" {
		separator = space
	}
	w.separate(separator)
	for child := range n.ChildNodes() {
		writeNode(w, child, inline)
	}
	w.separate(separator)
}

func hides(a html.Attribute) bool {
	return a.Key == "hidden" && a.Val != "until-found" || a.Key == "style" && hiddenStyle.MatchString(a.Val)
}

// isLayoutCell reports whether a table cell holds a part of the page rather than a value.
func isLayoutCell(n *html.Node) bool {
	for d := range n.Descendants() {
		if d.Type == html.ElementNode && slices.Contains([]string{"table", "h1", "h2", "h3"}, d.Data) {
			return true
		}
	}
	return false
}

// writeCode writes preformatted text as a fenced block, in which no line counts as a heading.
func writeCode(w *writer, n *html.Node) {
	var code strings.Builder
	for d := range n.Descendants() {
		if d.Type == html.TextNode && !slices.Contains(skippedElements, d.Parent.Data) {
			code.WriteString(d.Data)
		} else if d.Type == html.ElementNode && d.Data == "br" {
			code.WriteByte('\n')
		}
	}
	if w.separate(paragraph); strings.TrimSpace(code.String()) != "" {
		w.prefix = ""
		w.verbatim("```\n" + strings.Trim(code.String(), "\n") + "\n```")
		w.separate(paragraph)
	}
}

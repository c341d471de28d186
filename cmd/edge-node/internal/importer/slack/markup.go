package slack

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

// hole stands for code or a reference while emphasis is converted around it.
const hole = "\x00"

var (
	reference = regexp.MustCompile(`<[^<>\n]+>`)
	verbatim  = regexp.MustCompile("(?s:```.+?```)|`[^`\n]+`|" + reference.String())
	unescape  = strings.NewReplacer("&lt;", "<", "&gt;", ">", "&amp;", "&").Replace
	linkLabel = strings.NewReplacer("[", "(", "]", ")").Replace
	linkURL   = strings.NewReplacer("(", "%28", ")", "%29", " ", "%20").Replace
)

// markdown converts Slack's markup. channels has channel names by ID.
func markdown(text string, channels map[string]string, mention func(string) string) string {
	if !strings.ContainsAny(text, "<&*~`:") {
		return text
	}
	var held []string
	text = verbatim.ReplaceAllStringFunc(strings.ReplaceAll(text, hole, ""), func(s string) string {
		held = append(held, s)
		return hole
	})
	parts := strings.Split(convertLines(workspace.ReplaceEmoji(text)), hole)
	var out strings.Builder
	for i, s := range held {
		out.WriteString(parts[i])
		inCode := s[0] == '`'
		isBlock := strings.HasPrefix(s, "```")
		s = reference.ReplaceAllStringFunc(s, func(ref string) string { return convertReference(ref, inCode, channels, mention) })
		if isBlock { // a fence needs a line of its own
			s = "```\n" + strings.Trim(s[3:len(s)-3], "\n") + "\n```"
			if out.Len() > 0 && !strings.HasSuffix(parts[i], "\n") {
				s = "\n" + s
			}
			if next := parts[i+1]; !strings.HasPrefix(next, "\n") && (next != "" || i+1 < len(held)) {
				s += "\n"
			}
		}
		out.WriteString(s)
	}
	return unescape(out.String() + parts[len(held)])
}

func convertReference(ref string, inCode bool, channels map[string]string, mention func(string) string) string {
	target, label, _ := strings.Cut(ref[1:len(ref)-1], "|")
	switch {
	case len(target) < 2:
		return ref
	case target[0] == '@':
		return mention(target[1:])
	case target[0] == '#':
		return "#" + cmp.Or(channels[target[1:]], label, "private-channel")
	case target[0] == '!' && strings.Contains(target, "^"): // a user group or a date
		return cmp.Or(label, target[1:])
	case target[0] == '!':
		return "@" + target[1:]
	case !strings.Contains(target, ":"):
		return ref
	case inCode, label == "", label == target:
		return cmp.Or(label, target)
	}
	return "[" + linkLabel(label) + "](" + linkURL(target) + ")"
}

// convertLines converts quotes, bold and strikethrough. Italics are the same in Markdown.
func convertLines(text string) string {
	lines := strings.Split(text, "\n")
	var quoteRest, inQuote bool
	for i, line := range lines {
		line, all := strings.CutPrefix(line, "&gt;&gt;&gt;")
		line, one := strings.CutPrefix(line, "&gt;")
		line = double(double(line, '*'), '~')
		if quoteRest = quoteRest || all; quoteRest || one {
			line = "> " + strings.TrimPrefix(line, " ")
		} else if inQuote && line != "" { // Markdown would continue the quote
			line = "\n" + line
		}
		lines[i], inQuote = line, one
	}
	return strings.Join(lines, "\n")
}

// double doubles each pair of marks that encloses a phrase.
func double(line string, mark rune) string {
	inWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	var out strings.Builder
	start, copied := -1, 0
	for i, r := range line {
		if r != mark {
			continue
		}
		before, _ := utf8.DecodeLastRuneInString(line[:i])
		after, _ := utf8.DecodeRuneInString(line[i+1:])
		switch {
		case before == mark || after == mark || before == '/':
		case start >= 0 && !unicode.IsSpace(before) && !inWord(after):
			out.WriteString(line[copied:start+1] + line[start:i+1])
			start, copied = -1, i
		case !inWord(before) && !unicode.IsSpace(after):
			start = i
		}
	}
	return out.String() + line[copied:]
}
